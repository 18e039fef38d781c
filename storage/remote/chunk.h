// Chunk: an object with consecutive, unchanged batches of one partition.
//
//   chunk  |block|block|...|index|
//   block  |batch|batch|...|abort|abort|...|
//   abort  i64 producer id, i64 offset of its first batch in this block,
//          i64 offset of its marker
//   index  "BCH1", then for each block: i64 end offset, i64 largest timestamp,
//          i32 size of the batches, i32 size of the block, u32 its CRC-32C
//
// A block names the aborted transactions that have records in it, so a read
// needs no other block. Replicas build equal chunks, wherever their segments
// and their logs begin. Invalid input is CORRUPT_RECORD.
#ifndef BARNABAS_STORAGE_REMOTE_CHUNK_H_
#define BARNABAS_STORAGE_REMOTE_CHUNK_H_

#include <cstdint>
#include <limits>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "proto/types/units.h"
#include "storage/log/aborted_index.h"
#include "storage/object/object_store.h"
#include "storage/record/batch_reader.h"

namespace barnabas::remote {

// It is below all timestamps.
inline constexpr int64_t kAnyTime = std::numeric_limits<int64_t>::min();

// A chunk or block ends with the batch that reaches its size. Leader and
// witness need equal values; only tests change them.
struct ChunkSizes {
  int64_t chunk_bytes = 64 * kMiB;
  int64_t block_bytes = kMiB;
  size_t page_chunks = 256;
};

struct BlockEntry {
  Offset end;
  int64_t newest_ms = kAnyTime;
  int32_t batch_bytes = 0;
  object::ByteRange range;
  uint32_t crc = 0;
};

class ChunkBuilder {
 public:
  explicit ChunkBuilder(const ChunkSizes& sizes) : sizes_(sizes) {}

  // Call it before the batches of these transactions are added. It ignores
  // repetitions.
  void NoteAborted(const log::AbortedList& aborted);
  // Checks the batch and appends it.
  absl::Status Add(const record::BatchView& batch);
  bool IsEmpty() const { return bytes_.empty(); }
  bool IsFull() const { return std::ssize(bytes_) >= sizes_.chunk_bytes; }

  struct Built {
    std::string bytes;
    size_t index_position = 0;
    Offset end;
    int64_t newest_ms = kAnyTime;
  };
  // The builder must not be empty.
  Built Finish() &&;

 private:
  void CloseBlock();

  const ChunkSizes sizes_;

  std::string bytes_;
  std::string index_;
  Offset end_;
  int64_t newest_ms_ = kAnyTime;
  // The first offsets of the aborted transactions, by producer and marker.
  std::map<std::pair<ProducerId, Offset>, Offset> aborted_;

  // The open block. Its aborts are ordered by marker.
  size_t block_position_ = 0;
  int64_t block_newest_ms_ = kAnyTime;
  std::map<Offset, log::AbortedTransaction> block_aborts_;
};

absl::StatusOr<std::vector<BlockEntry>> DecodeChunkIndex(
    std::string_view index);

struct BlockSlice {
  // Complete batches. The first one may begin below the requested offset.
  std::string_view bytes;
  Offset next_offset;
  // The aborted transactions that may have batches in `bytes`.
  log::AbortedList aborted = {};
};

// Returns the batches from offset `from` on: at least one, and otherwise at
// most `bytes_max`. The caller has compared the block with its checksum.
absl::StatusOr<BlockSlice> SliceBlock(const BlockEntry& entry,
                                      std::string_view block, Offset from,
                                      int64_t bytes_max);

}  // namespace barnabas::remote

#endif  // BARNABAS_STORAGE_REMOTE_CHUNK_H_
