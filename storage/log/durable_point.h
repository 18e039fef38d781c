// DurablePoint: the position up to which a log is known to be durable.
//
// It is stored in the file "durable-point". Each flush round also writes the
// point of the round before or, beside a journal, its own. Damage at or below
// the point makes the log fail; above it, recovery removes the invalid end of
// the log (S3). The point also contains the state of the active segment's
// indexes, and recovery uses them only if they match.
//
// The file has two slots, at 0 and 512, which are written in turn, so a torn
// write leaves the previous one. A slot, big-endian:
//
//    0 u32 "BDP1"             36 i32 entries of .index, u32 their CRC-32C
//    4 u32 CRC-32C of [8,68)  44 i32 entries of .timeindex, u32 CRC-32C
//    8 i64 round              52 i64 largest timestamp of the segment, ms
//   16 i64 durable end        60 i64 offset where it was reached
//   24 i64 base of the segment that contains it
//   32 i32 position in that segment
//
// The slot with the highest valid round counts. Without the file, the complete
// log is checked. Errors: those of env::File; CORRUPT_LOG if neither slot is
// valid.
//
// The high bits of the round are the era. A log gets a new one when it is
// created, and before it removes batches that the journal has. An entry of the
// journal names the round that was on disk when it was added. It is replayed
// only into a folder with the same era and at least this round, so never after
// a truncation, into another log, or into an older copy.
#ifndef BARNABAS_STORAGE_LOG_DURABLE_POINT_H_
#define BARNABAS_STORAGE_LOG_DURABLE_POINT_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "storage/env/file.h"
#include "storage/log/segment_index.h"

namespace barnabas::log {

inline constexpr int kRoundBits = 40;
inline constexpr int64_t kEras = int64_t{1} << 22;
inline int64_t EraOf(int64_t round) { return round >> kRoundBits; }

struct DurablePoint {
  int64_t round = 0;
  Offset end;
  Offset segment_base;
  int64_t position = 0;
  IndexMark index;

  bool operator==(const DurablePoint&) const = default;
};

class DurablePointFile {
 public:
  // Returns the point in `directory`, or nullopt if there is no file.
  // `slot_lost` tells whether the other slot is invalid, and may have been
  // newer.
  static absl::StatusOr<std::optional<DurablePoint>> Read(
      env::FileSystem* files, const std::string& directory,
      bool* slot_lost = nullptr);

  // Returns the bytes of a file with `point` in both slots.
  static std::string Contents(const DurablePoint& point);
  // Creates such a file atomically (S9).
  static absl::Status Create(env::FileSystem* files,
                             const std::string& directory,
                             const DurablePoint& point);

  // Writes to the file made by Create. `round` is the last round.
  DurablePointFile(env::FileSystem* files, const std::string& directory,
                   int64_t round);

  // Writes `point` durably with the next round. The file is open only during
  // the call, because each log has one and file descriptors are limited.
  absl::Status Write(DurablePoint point);
  // Writes it to both slots, so that damage cannot bring an older one back.
  absl::Status WriteBoth(const DurablePoint& point);
  // The next write begins `era`.
  void SetEra(int64_t era);
  int64_t round() const { return round_; }

 private:
  env::FileSystem* const files_;
  const std::string path_;
  int64_t round_;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_DURABLE_POINT_H_
