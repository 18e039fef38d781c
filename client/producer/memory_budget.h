// MemoryBudget: limits the memory of records that wait or are in flight.
//
// Send takes memory before it accepts a record, and the sender returns it when
// the record has a result. Without contention this costs one atomic addition.
// Take returns false if the memory does not become free in time, if the request
// is above the limit, or after Shut. Thread-safe.
#ifndef BARNABAS_CLIENT_PRODUCER_MEMORY_BUDGET_H_
#define BARNABAS_CLIENT_PRODUCER_MEMORY_BUDGET_H_

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"

namespace barnabas::client {

class MemoryBudget {
 public:
  explicit MemoryBudget(int64_t limit_bytes) : limit_bytes_(limit_bytes) {}

  [[nodiscard]] bool Take(int64_t bytes, absl::Duration timeout);
  void GiveBack(int64_t bytes);

  // Makes waiting calls, and later ones that would have to wait, return false.
  void Shut();

  int64_t taken_bytes() const {
    return taken_bytes_.load(std::memory_order_relaxed);
  }
  int64_t limit_bytes() const { return limit_bytes_; }

 private:
  bool TryTake(int64_t bytes);

  const int64_t limit_bytes_;
  std::atomic<int64_t> taken_bytes_ = 0;
  // Number of waiting calls, which GiveBack checks.
  std::atomic<int> waiting_ = 0;

  // Unlike absl::CondVar, this keeps one deadline over several wake-ups.
  std::mutex mutex_;
  std::condition_variable freed_;
  bool shut_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_PRODUCER_MEMORY_BUDGET_H_
