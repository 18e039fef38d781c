#include "storage/env/pending_writes.h"

#include <algorithm>
#include <ctime>
#include <functional>
#include <thread>

namespace barnabas::env {
namespace {

// The coarse clock needs no processor instruction that is slow in virtual
// machines. It is precise to a few milliseconds.
int64_t CoarseNanoseconds() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
  return absl::ToInt64Nanoseconds(absl::DurationFromTimespec(now));
}

}  // namespace

PendingWrites::Guard::Guard(PendingWrites* writes) {
  thread_local const size_t first =
      std::hash<std::thread::id>()(std::this_thread::get_id());
  const int64_t now = CoarseNanoseconds();
  for (size_t i = 0; i < kSlots; ++i) {
    std::atomic<int64_t>& slot = writes->slots_[(first + i) % kSlots].begun;
    int64_t unused = 0;
    if (slot.compare_exchange_strong(unused, now, std::memory_order_relaxed)) {
      slot_ = &slot;
      return;
    }
  }
}

PendingWrites::Guard::~Guard() {
  if (slot_ != nullptr) slot_->store(0, std::memory_order_relaxed);
}

absl::Duration PendingWrites::LongestWait() const {
  const int64_t now = CoarseNanoseconds();
  int64_t oldest = now;
  for (const Slot& slot : slots_) {
    const int64_t begun = slot.begun.load(std::memory_order_relaxed);
    if (begun != 0) oldest = std::min(oldest, begun);
  }
  return absl::Nanoseconds(now - oldest);
}

}  // namespace barnabas::env
