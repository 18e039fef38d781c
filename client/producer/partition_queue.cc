#include "client/producer/partition_queue.h"

#include <algorithm>
#include <utility>

#include "proto/types/units.h"

// The std::mutex of libstdc++ has no annotations, so Clang sees no lock here.
#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wthread-safety"

namespace barnabas::client {
namespace {

// So much unsent data keeps the sender busy until a waiting Send continues.
constexpr int64_t kBacklogBytes = 768 * kKiB;

}  // namespace

PartitionQueue::PartitionQueue(const Options& options)
    : options_(options), accumulator_(options.accumulator) {}

PartitionQueue::Appended PartitionQueue::Append(const RecordRun& run,
                                                int64_t grant) {
  const std::lock_guard lock(mutex_);
  if (shut_) return Appended::kShut;
  granted_ += grant;
  if (granted_ < run.bytes) return Appended::kNoMemory;
  granted_ -= run.bytes;
  queued_bytes_ += run.bytes;
  accepted_ += std::ssize(run.records);
  if (accumulator_.TryAppend(run)) return Appended::kTaken;
  bool changed = false;
  for (size_t i = 0; i < run.records.size(); ++i) {
    const ProducerRecord& record = run.records[i];
    const int64_t bytes = MemoryFor(record);
    absl::Duration now;
    uint64_t generation = 0;
    if (!accumulator_.Fits(bytes)) {
      now = options_.clock->Monotonic();
      generation = options_.ledger->Open();
    }
    const Accumulator::Outcome outcome = accumulator_.Append(
        {record.key, record.value, record.headers,
         record.timestamp_ms.value_or(run.now_ms), bytes},
        now, generation,
        run.callbacks == nullptr ? nullptr : std::move(run.callbacks[i]));
    changed |= outcome.opened || outcome.has_sealed;
  }
  if (changed && !std::exchange(announced_, true))
    return Appended::kTakenNotify;
  return IsBehind() ? Appended::kTakenBehind : Appended::kTaken;
}

bool PartitionQueue::IsBehind() const {
  return taken_ != stalled_at_ && accumulator_.HasSealed() &&
         queued_bytes_ >
             std::max(kBacklogBytes, 2 * options_.accumulator.batch_bytes);
}

void PartitionQueue::AwaitSender(absl::Duration timeout) {
  std::unique_lock lock(mutex_);
  const int64_t before = taken_;
  if (!caught_up_.wait_for(lock, absl::ToChronoNanoseconds(timeout),
                           [this] { return !IsBehind(); })) {
    stalled_at_ = std::max(stalled_at_, before);
  }
}

PartitionQueue::Appended PartitionQueue::AppendEncodedBatch(
    PendingBatchPtr batch) {
  const std::lock_guard lock(mutex_);
  if (shut_) return Appended::kShut;
  accepted_ += batch->records;
  queued_bytes_ += batch->reserved_bytes;
  batch->opened = options_.clock->Monotonic();
  batch->generation = options_.ledger->Open();
  accumulator_.AppendEncodedBatch(std::move(batch));
  return std::exchange(announced_, true) ? Appended::kTaken
                                         : Appended::kTakenNotify;
}

void PartitionQueue::LimitBatchBytes(int64_t bytes) {
  const std::lock_guard lock(mutex_);
  accumulator_.LimitBatchBytes(bytes);
}

void PartitionQueue::Shut() {
  const std::lock_guard lock(mutex_);
  shut_ = true;
}

PartitionQueue::Taken PartitionQueue::TakeFirst(absl::Duration linger,
                                                int64_t bytes_max) {
  Taken taken;
  const std::lock_guard lock(mutex_);
  const std::optional<absl::Duration> opened = accumulator_.FirstOpened();
  if (!opened.has_value()) {
    announced_ = false;
    return taken;
  }
  const absl::Duration old_at = *opened + linger;
  const bool open_too =
      linger <= absl::ZeroDuration() || options_.clock->Monotonic() >= old_at;
  if (!open_too && !accumulator_.HasSealed()) {
    announced_ = false;
    taken.due = old_at;
    return taken;
  }
  taken.no_room = accumulator_.FirstBytesMax() > bytes_max;
  if (!taken.no_room) taken.batch = TakeBatch(open_too);
  return taken;
}

GatheredBatch PartitionQueue::TakeBatch(bool open_too) {
  GatheredBatch taken = *accumulator_.TakeFirst(open_too);
  ++taken_;
  queued_bytes_ -= taken.batch->reserved_bytes;
  if (!IsBehind()) caught_up_.notify_all();
  if (accumulator_.Empty()) {
    taken.batch->reserved_bytes += std::exchange(granted_, 0);
  }
  return taken;
}

void PartitionQueue::GiveBack(record::BatchBuilder builder) {
  const std::lock_guard lock(mutex_);
  accumulator_.GiveBack(std::move(builder));
}

std::vector<GatheredBatch> PartitionQueue::Expire(absl::Duration moment) {
  std::vector<GatheredBatch> expired;
  const std::lock_guard lock(mutex_);
  while (accumulator_.FirstOpened().value_or(moment) < moment) {
    expired.push_back(TakeBatch(/*open_too=*/true));
  }
  return expired;
}

int64_t PartitionQueue::accepted() const {
  const std::lock_guard lock(mutex_);
  return accepted_;
}

}  // namespace barnabas::client

#pragma clang diagnostic pop
