// The format of the file "journal" (journal.h). All numbers are big-endian.
//
//   0 header | 4096 the same header | 8192 ring of rounds
//
// Header:                               Round, at a multiple of the block size:
//    0 u32 "BJH1"                          0 u32 "BJR1"
//    4 u32 CRC-32C of [8,64)               4 u32 CRC-32C from 8 to the end
//    8 i64 generation                      8 u64 salt of the header
//   16 u64 salt                           16 i64 number
//   24 i64 bytes of the ring              24 i32 bytes of the entries
//   32 i32 bytes of a block               28 i32 synced size of the file
//   36 i32 most bytes of a round          32 entries
//   40 i64 position of the first round
//   48 i64 its number                   Entry:
//   56 u64 previous salt                   0 topic id, 16 i32 partition
//                                         20 i64 round of the durable point
//                                         28 i64 base of the segment
//                                         36 i32 position in the segment
//                                         40 the batch
//
// The valid header with the highest generation counts. The salt changes with
// each start, and the numbers of rounds rise by one, so earlier contents of the
// file are never taken for a round. A round may reach past the end of the ring;
// the next one then begins at its start.
//
// The file "journal-salt" has the line salt=<number> and a checksum. It tells
// the present journal from one of an earlier start or of another broker. It is
// written after the headers and before the first round, and equals the previous
// salt until then.
#ifndef BARNABAS_STORAGE_LOG_JOURNAL_FORMAT_H_
#define BARNABAS_STORAGE_LOG_JOURNAL_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"
#include "proto/types/units.h"

namespace barnabas::log {

inline constexpr std::string_view kJournalFileName = "journal";
inline constexpr std::string_view kJournalSaltFileName = "journal-salt";
inline constexpr int64_t kJournalSlotDistance = 4 * kKiB;
inline constexpr size_t kJournalHeaderBytes = 64;
inline constexpr size_t kRoundHeaderBytes = 32;
inline constexpr size_t kJournalEntryBytes = 40;

// A round: its position, which keeps rising when the ring wraps, and its
// number.
struct JournalPlace {
  int64_t position = 0;
  int64_t round = 1;
};

struct JournalShape {
  int64_t ring_bytes = 0;
  // Rounds fill whole blocks, so a torn write damages no earlier round, and the
  // kernel need not read a page before it is written.
  int64_t block_bytes = 0;
  int64_t round_bytes_max = 0;

  // The shape for a disk of this size.
  static JournalShape ForDisk(int64_t total_bytes);
  bool IsValid() const;
  int64_t Padded(int64_t bytes) const {
    return (bytes + block_bytes - 1) / block_bytes * block_bytes;
  }
  int64_t InFile(int64_t position) const {
    return 2 * kJournalSlotDistance + position % ring_bytes;
  }
  int64_t FileBytesMax() const {
    return 2 * kJournalSlotDistance + ring_bytes + round_bytes_max;
  }
  // The position after a round of `bytes`.
  int64_t After(int64_t position, int64_t bytes) const;
};

struct JournalHeader {
  int64_t generation = 0;
  uint64_t salt = 0;
  JournalShape shape;
  JournalPlace first;
  uint64_t previous_salt = 0;

  std::string Encode() const;
  static std::optional<JournalHeader> Decode(std::string_view bytes);
};

struct RoundHeader {
  uint64_t salt = 0;
  int64_t number = 0;
  int64_t entry_bytes = 0;
  // Before this round. A shorter file was cut.
  int64_t file_bytes = 0;

  // Fills the first kRoundHeaderBytes of `round`, which has the entries.
  void Seal(char* round) const;
  // Does not check the checksum.
  static std::optional<RoundHeader> Decode(std::string_view bytes);
  static bool IsIntact(std::string_view round);
};

// The place of a batch in its log.
struct JournalEntry {
  TopicPartition key;
  // See durable_point.h.
  int64_t point_round = 0;
  Offset segment_base;
  int64_t position = 0;

  void Encode(char* to) const;
  static JournalEntry Decode(const char* from);
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_JOURNAL_FORMAT_H_
