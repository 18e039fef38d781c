#include "broker/partition/high_watermark_waiters.h"

#include <utility>
#include <vector>

#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

// Maximum number of records that a reader may read on the partition's loop.
// This takes some microseconds.
constexpr int64_t kFewRecords = 64;

}  // namespace

absl::Status HighWatermarkWaiters::Await(uint64_t id, Offset offset, Wake wake,
                                         Isolation isolation) {
  {
    absl::MutexLock lock(&mutex_);
    awaited_ = true;
    Queue& queue = isolation == Isolation::kCommitted ? stable_ : all_;
    if (const auto held = held_.find(offset);
        held != held_.end() && queue.end.has_value()) {
      held->second[id] = std::move(wake);
      return absl::OkStatus();
    }
    if (queue.end.has_value() && *queue.end <= offset) {
      if (queue.readers.Add(id, offset, {offset, std::move(wake)}))
        return absl::OkStatus();
      return MakeError(ErrorCode::kOverloaded,
                       "too many readers wait at this partition",
                       "try again later");
    }
  }
  wake(/*may_read_here=*/false);
  return absl::OkStatus();
}

void HighWatermarkWaiters::Cancel(uint64_t id) {
  absl::MutexLock lock(&mutex_);
  all_.readers.Remove(id);
  stable_.readers.Remove(id);
  for (auto& [offset, readers] : held_) readers.erase(id);
}

void HighWatermarkWaiters::Hold(Offset offset) {
  absl::MutexLock lock(&mutex_);
  held_.try_emplace(offset);
}

void HighWatermarkWaiters::Release(Offset offset) {
  absl::ReleasableMutexLock lock(&mutex_);
  const auto held = held_.extract(offset);
  lock.Release();
  if (held.empty()) return;
  for (auto& [id, wake] : held.mapped()) wake(/*may_read_here=*/false);
}

void HighWatermarkWaiters::Advance(Offset high_watermark, Offset stable_end) {
  std::vector<Reader> woken;
  {
    absl::MutexLock lock(&mutex_);
    all_.end = high_watermark;
    stable_.end = stable_end;
    for (Queue* const queue : {&all_, &stable_}) {
      queue->readers.Wake(*queue->end, [&woken](Reader reader) {
        woken.push_back(std::move(reader));
      });
    }
  }
  for (Reader& reader : woken) {
    reader.wake(woken.size() == 1 &&
                Distance(reader.offset, high_watermark) <= kFewRecords);
  }
}

void HighWatermarkWaiters::Close() {
  {
    absl::MutexLock lock(&mutex_);
    all_.end = stable_.end = std::nullopt;
  }
  WakeAll();
}

bool HighWatermarkWaiters::TakeAwaited() {
  absl::MutexLock lock(&mutex_);
  return std::exchange(awaited_,
                       all_.readers.size() + stable_.readers.size() > 0);
}

void HighWatermarkWaiters::WakeAll() {
  std::vector<Reader> woken;
  {
    absl::MutexLock lock(&mutex_);
    for (auto& [offset, readers] : held_) {
      for (auto& [id, wake] : std::exchange(readers, {}))
        woken.push_back({offset, std::move(wake)});
    }
    for (Queue* const queue : {&all_, &stable_}) {
      queue->readers.WakeAll(
          [&woken](Reader reader) { woken.push_back(std::move(reader)); });
    }
  }
  for (Reader& reader : woken) reader.wake(/*may_read_here=*/false);
}

}  // namespace barnabas::broker
