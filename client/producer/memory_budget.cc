#include "client/producer/memory_budget.h"

#include <algorithm>

// The std::mutex of libstdc++ has no annotations, so Clang sees no lock here.
#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wthread-safety"

namespace barnabas::client {

bool MemoryBudget::TryTake(int64_t bytes) {
  if (taken_bytes_.fetch_add(bytes) + bytes <= limit_bytes_) return true;
  taken_bytes_.fetch_sub(bytes);
  return false;
}

bool MemoryBudget::Take(int64_t bytes, absl::Duration timeout) {
  if (TryTake(bytes)) return true;
  if (timeout <= absl::ZeroDuration() || bytes > limit_bytes_) return false;
  std::unique_lock lock(mutex_);
  waiting_.fetch_add(1);
  bool taken = false;
  // An infinite timeout would overflow the deadline.
  constexpr absl::Duration kCentury = absl::Hours(100 * 365 * 24);
  freed_.wait_for(lock, absl::ToChronoNanoseconds(std::min(timeout, kCentury)),
                  [&] { return shut_ || (taken = TryTake(bytes)); });
  waiting_.fetch_sub(1);
  return taken;
}

void MemoryBudget::GiveBack(int64_t bytes) {
  taken_bytes_.fetch_sub(bytes);
  if (waiting_.load() == 0) return;
  const std::lock_guard lock(mutex_);
  freed_.notify_all();
}

void MemoryBudget::Shut() {
  const std::lock_guard lock(mutex_);
  shut_ = true;
  freed_.notify_all();
}

}  // namespace barnabas::client

#pragma clang diagnostic pop
