#include "storage/remote/chunk.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/allocator.h"
#include "storage/record/crc32c.h"
#include "storage/remote/fields.h"
#include "storage/remote/object_ref.h"

namespace barnabas::remote {
namespace {

constexpr std::string_view kChunkMagic = "BCH1";

// Whether the batch lies at or above `begin`, and its offsets do not overflow.
bool Follows(const record::BatchHeader& header, Offset begin) {
  return header.base_offset >= begin && header.last_offset_delta >= 0 &&
         header.base_offset.value() <
             std::numeric_limits<int64_t>::max() - header.last_offset_delta;
}

}  // namespace

void ChunkBuilder::NoteAborted(const log::AbortedList& aborted) {
  for (const log::AbortedTransaction& each : aborted)
    aborted_[{each.producer, each.marker}] = each.first;
}

absl::Status ChunkBuilder::Add(const record::BatchView& batch) {
  const record::BatchHeader& header = batch.header;
  if (record::BatchCrc({&batch.bytes, 1}) != header.crc ||
      !Follows(header, end_)) {
    return MakeError(
        ErrorCode::kCorruptRecord,
        absl::StrCat("the batch at offset ", header.base_offset.value(),
                     " of the local log is damaged"),
        "barnabas storage verify");
  }
  if (header.InTransaction() && !header.IsControl()) {
    const auto next =
        aborted_.lower_bound({header.producer_id, header.base_offset});
    if (next != aborted_.end() && next->first.first == header.producer_id &&
        next->second <= header.base_offset) {
      const Offset marker = next->first.second;
      block_aborts_.insert(
          {marker,
           {header.producer_id, header.base_offset, marker, Offset(0)}});
    }
  }
  // Doubling would copy a large chunk several times.
  const size_t expected = sizes_.chunk_bytes + 2 * sizes_.block_bytes;
  if (block_position_ > 0 && bytes_.capacity() < expected)
    env::ReserveLarge(&bytes_, expected);
  bytes_.append(batch.bytes);
  end_ = header.NextOffset();
  block_newest_ms_ = std::max(block_newest_ms_, header.max_timestamp_ms);
  if (bytes_.size() - block_position_ >= sizes_.block_bytes) CloseBlock();
  return absl::OkStatus();
}

void ChunkBuilder::CloseBlock() {
  const auto batch_bytes =
      static_cast<int32_t>(bytes_.size() - block_position_);
  for (const auto& [marker, each] : std::exchange(block_aborts_, {}))
    PutFields(&bytes_, each.producer.value(), each.first.value(),
              marker.value());
  const auto block = std::string_view(bytes_).substr(block_position_);
  PutFields(&index_, end_.value(), block_newest_ms_, batch_bytes,
            static_cast<int32_t>(block.size()), record::Crc32c(block));
  newest_ms_ = std::max(newest_ms_, std::exchange(block_newest_ms_, kAnyTime));
  block_position_ = bytes_.size();
}

ChunkBuilder::Built ChunkBuilder::Finish() && {
  CHECK(!IsEmpty()) << "a chunk has at least one batch";
  if (bytes_.size() > block_position_) CloseBlock();
  bytes_.append(kChunkMagic).append(index_);
  return {std::move(bytes_), block_position_, end_, newest_ms_};
}

absl::StatusOr<std::vector<BlockEntry>> DecodeChunkIndex(
    std::string_view index) {
  FieldReader reader(index);
  reader.Require(reader.TakeBytes(kChunkMagic.size()) == kChunkMagic);
  std::vector<BlockEntry> blocks;
  for (BlockEntry before; reader.HasMore(); before = blocks.back()) {
    BlockEntry& block = blocks.emplace_back();
    block.end = Offset(reader.Take<int64_t>());
    block.newest_ms = reader.Take<int64_t>();
    block.batch_bytes = reader.Take<int32_t>();
    block.range = {before.range.position + before.range.size,
                   reader.Take<int32_t>()};
    block.crc = reader.Take<uint32_t>();
    reader.Require(block.end > before.end && block.batch_bytes > 0 &&
                   block.batch_bytes <= block.range.size &&
                   block.range.position + block.range.size <= kObjectBytesMax);
  }
  if (!reader.IsComplete() || blocks.empty())
    return DamagedObject("the index of a chunk is invalid");
  return blocks;
}

absl::StatusOr<BlockSlice> SliceBlock(const BlockEntry& entry,
                                      std::string_view block, Offset from,
                                      int64_t bytes_max) {
  FieldReader reader(block);
  record::BatchReader batches(reader.TakeBytes(entry.batch_bytes));
  BlockSlice slice;
  while (true) {
    ASSIGN_OR_RETURN(const auto batch, batches.Next());
    if (!batch.has_value()) break;
    if (!Follows(batch->header, slice.next_offset) ||
        batch->header.NextOffset() > entry.end)
      return DamagedObject("a block has wrong offsets");
    const int64_t size = std::ssize(slice.bytes) + std::ssize(batch->bytes);
    if (!slice.bytes.empty() && size > bytes_max) break;
    slice.next_offset = batch->header.NextOffset();
    if (slice.next_offset > from)
      slice.bytes =
          std::string_view(batch->bytes.data() - slice.bytes.size(), size);
  }
  while (reader.HasMore()) {
    const log::AbortedTransaction each{
        ProducerId(reader.Take<int64_t>()), Offset(reader.Take<int64_t>()),
        Offset(reader.Take<int64_t>()), Offset(0)};
    if (each.marker >= from && each.first < slice.next_offset)
      slice.aborted.push_back(each);
  }
  if (!reader.IsComplete() || slice.bytes.empty())
    return DamagedObject("a block is incomplete");
  return slice;
}

}  // namespace barnabas::remote
