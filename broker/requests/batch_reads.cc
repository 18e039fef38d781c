#include "broker/requests/batch_reads.h"

#include <algorithm>
#include <cstring>
#include <limits>

#include "broker/partition/batch_verification.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/file.h"
#include "storage/record/batch_header.h"
#include "storage/record/marker.h"

namespace barnabas::broker {
namespace {

// Returns the size of the remaining batches. If all are empty, the last
// remains.
int64_t RemoveEmptyBatches(char* batches, size_t size) {
  size_t kept = 0;
  for (size_t at = 0; at < size;) {
    // The log has checked the headers.
    const record::BatchHeader header =
        *record::BatchHeader::Parse({batches + at, size - at});
    const auto bytes = static_cast<size_t>(header.SizeBytes());
    if (header.record_count > 0 || (kept == 0 && at + bytes == size)) {
      if (kept != at) std::memmove(batches + kept, batches + at, bytes);
      kept += bytes;
    }
    at += bytes;
  }
  return static_cast<int64_t>(kept);
}

bool MayHaveEmptyBatches(const Partition& partition, Offset from) {
  const PartitionSettings settings = partition.settings();
  if (settings.log.compaction.enabled) return true;
  if (settings.mirror == nullptr) return false;
  const auto& ends = settings.mirror->final_ends();
  const int32_t index = partition.key().partition.value();
  return ends.empty() || (index < ends.size() && from.value() < ends[index]);
}

// A batch without records is only a header.
bool HasNoRecords(const BatchRead& read) {
  return read.size() <= int64_t{record::kBatchHeaderBytes};
}

// Replaces a result that is one empty batch. After such a response, kafka-go
// reads the partition again from its beginning.
void ReplaceWithMarker(BatchRead& read) {
  const record::BatchHeader empty = *record::BatchHeader::Parse(
      {read.few_bytes.empty() ? read.records.buffer->bytes()
                              : read.few_bytes.data(),
       record::kBatchHeaderBytes});
  read.records = {};
  read.few_bytes = record::BuildMarker(
      {kNoProducer, kNoProducerEpoch, TransactionNumber(0), /*commit=*/true},
      empty.max_timestamp_ms);
  const std::string_view marker = read.few_bytes;
  record::BatchHeader header = *record::BatchHeader::Parse(marker);
  header.leader_epoch = empty.leader_epoch;
  header.base_offset =
      read.shows_markers ? read.from.Plus(-1) : empty.LastOffset();
  header.last_offset_delta = static_cast<int32_t>(
      std::min<int64_t>(empty.LastOffset().value() - header.base_offset.value(),
                        std::numeric_limits<int32_t>::max()));
  header.Write(read.few_bytes.data());
  header.crc = record::BatchCrc({&marker, 1});
  header.Write(read.few_bytes.data());
}

}  // namespace

bool BatchReads::IsDone() const {
  return done_ == reads_.size() || (bytes_ > 0 && bytes_left_ <= 0) ||
         copies_left_ <= 0;
}

bool BatchReads::ReadCached() {
  const env::CachedReadsOnly cached_only;
  // Confirming an error reads from the disk as well.
  while (!IsDone() && Read(reads_[done_]).ok()) ++done_;
  return IsDone();
}

void BatchReads::ReadFromDisk() {
  for (; !IsDone(); ++done_) {
    BatchRead& read = reads_[done_];
    const absl::Status status = Read(read);
    if (status.ok()) continue;
    read.status = context_->fallback->ForReader(
        read.partition, ConfirmDamage(*read.partition, status, read.from));
  }
}

absl::Status BatchReads::Read(BatchRead& read) {
  const int64_t bytes_max = std::min(read.bytes_max, bytes_left_);
  if (bytes_ > 0 && bytes_max <= 0) return absl::OkStatus();
  BatchRead result{read.partition,    read.source, read.from,
                   read.bytes_max,    read.cursor, read.isolation,
                   read.shows_markers};
  for (Offset before = kNoOffset;
       result.next > before && copies_left_ > 0 && HasNoRecords(result);) {
    before = result.next;
    RETURN_IF_ERROR(ReadOnce(result, std::max<int64_t>(bytes_max, 1)));
  }
  if (result.size() > 0 && HasNoRecords(result)) ReplaceWithMarker(result);
  if (bytes_ > 0 && result.size() > bytes_max) return absl::OkStatus();
  bytes_ += result.size();
  bytes_left_ -= result.size();
  read = std::move(result);
  return absl::OkStatus();
}

absl::Status BatchReads::ReadOnce(BatchRead& read, int64_t bytes_max) {
  std::string few_bytes;
  std::unique_ptr<BufferPool::Buffer> buffer;
  char* memory = nullptr;
  const auto allocate = [&](size_t size) {
    copies_left_ -= static_cast<int64_t>(size);
    if (static_cast<int64_t>(size) < kRangeBytesMin) {
      few_bytes.resize(size);
      return memory = few_bytes.data();
    }
    buffer = context_->buffers->Take(size);
    return memory = buffer->bytes();
  };
  const bool ranges =
      ranges_ && !MayHaveEmptyBatches(*read.partition, read.next);
  const log::RangeLimits limits{
      .bytes_max = bytes_max,
      .copied_bytes_max = copies_left_,
      .range_bytes_min =
          ranges ? kRangeBytesMin : std::numeric_limits<int64_t>::max()};
  ASSIGN_OR_RETURN(
      log::RangeOutcome outcome,
      read.partition->ReadRange(read.next, limits, &read.cursor, allocate,
                                read.source, read.isolation));
  if (outcome.size() == 0) return absl::OkStatus();
  const int64_t size = outcome.range.has_value()
                           ? outcome.size()
                           : RemoveEmptyBatches(memory, outcome.bytes.size());
  read.next = outcome.next_offset;
  read.aborted = std::move(outcome.aborted);
  if (!few_bytes.empty()) few_bytes.resize(size);
  read.records = {std::move(outcome.range), std::move(buffer),
                  few_bytes.empty() ? size : 0};
  read.few_bytes = std::move(few_bytes);
  return absl::OkStatus();
}

}  // namespace barnabas::broker
