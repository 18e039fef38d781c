// OffsetIndex: finds the position of an offset in a segment.
//
// It has Kafka's .index format: sparse entries of relative offset (i32) and
// position (i32). An entry means that the batch at `position` ends with offset
// `base + relative offset`. Without entries, start at position 0.
//
// One writer; Find and count are thread-safe. The file has no checksum, so
// Segment compares the result of Find with the batch at that position (S5). In
// an active index, offsets and positions strictly increase.
#ifndef BARNABAS_STORAGE_LOG_OFFSET_INDEX_H_
#define BARNABAS_STORAGE_LOG_OFFSET_INDEX_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "storage/env/file.h"
#include "storage/log/entry_file.h"

namespace barnabas::log {

struct OffsetEntry {
  Offset offset;
  int64_t position = 0;

  bool operator==(const OffsetEntry&) const = default;
};

class OffsetIndex {
 public:
  OffsetIndex(env::FileSystem* files, std::string path, Offset base)
      : base_(base), entries_(files, std::move(path), kEntryBytes) {}

  static constexpr size_t kEntryBytes = 8;
  static OffsetEntry Decode(const char* entry, Offset base);

  void Append(const OffsetEntry& entry);
  // Removes the entries at or above `position`.
  void CutTo(int64_t position);

  // Returns the last entry with an offset up to `offset`, and a position up to
  // `position`.
  absl::StatusOr<std::optional<OffsetEntry>> Find(
      Offset offset, int64_t position = INT64_MAX) const;
  // Returns the last entry.
  absl::StatusOr<std::optional<OffsetEntry>> Last() const;
  // Whether offsets and positions of all entries in an active index increase
  // and stay below `size`.
  bool IsConsistent(int64_t size) const;

  EntryFile& file() { return entries_; }
  const EntryFile& file() const { return entries_; }

 private:
  const Offset base_;
  EntryFile entries_;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_OFFSET_INDEX_H_
