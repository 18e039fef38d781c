#include "broker/access/batch_reads.h"

#include <algorithm>
#include <limits>

#include "broker/partition/batch_verification.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/file.h"

namespace barnabas::broker {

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
  std::string few_bytes;
  std::unique_ptr<BufferPool::Buffer> buffer;
  int64_t copied = 0;
  const auto allocate = [&](size_t size) {
    copied = static_cast<int64_t>(size);
    if (copied < kRangeBytesMin) {
      few_bytes.resize(size);
      return few_bytes.data();
    }
    buffer = context_->buffers->Take(size);
    return buffer->bytes();
  };
  log::ReadCursor cursor = read.cursor;
  ASSIGN_OR_RETURN(
      log::RangeOutcome outcome,
      read.partition->ReadRange(
          read.from,
          {.bytes_max = std::max<int64_t>(bytes_max, 1),
           .copied_bytes_max = copies_left_,
           .range_bytes_min =
               ranges_ ? kRangeBytesMin : std::numeric_limits<int64_t>::max()},
          &cursor, allocate, read.source));
  copies_left_ -= copied;
  const int64_t size = outcome.size();
  if (size == 0 || (bytes_ > 0 && size > bytes_max)) return absl::OkStatus();
  bytes_ += size;
  bytes_left_ -= size;
  read.cursor = cursor;
  read.next = outcome.next_offset;
  if (few_bytes.empty()) {
    read.records = {std::move(outcome.range), std::move(buffer), size};
  } else {
    few_bytes.resize(size);
    read.few_bytes = std::move(few_bytes);
  }
  return absl::OkStatus();
}

}  // namespace barnabas::broker
