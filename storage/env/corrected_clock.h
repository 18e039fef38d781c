// CorrectedClock: a clock whose wall time can be shifted.
//
// A broker whose machine has the wrong time uses the time of the other nodes
// for the timestamps that it writes. Monotonic time is not changed.
// Thread-safe.
#ifndef BARNABAS_STORAGE_ENV_CORRECTED_CLOCK_H_
#define BARNABAS_STORAGE_ENV_CORRECTED_CLOCK_H_

#include <atomic>
#include <cstdint>

#include "absl/time/time.h"
#include "storage/env/clock.h"

namespace barnabas::env {

class CorrectedClock final : public Clock {
 public:
  // `machine` must outlive this object.
  explicit CorrectedClock(const Clock* machine) : machine_(machine) {}

  absl::Time Wall() const override {
    return machine_->Wall() - absl::Milliseconds(ahead_ms());
  }
  absl::Duration Monotonic() const override { return machine_->Monotonic(); }
  int64_t WallMs() const override { return machine_->WallMs() - ahead_ms(); }

  const Clock& machine() const { return *machine_; }
  // How far the clock of the machine is ahead; negative if it is behind.
  int64_t ahead_ms() const { return ahead_ms_.load(std::memory_order_relaxed); }
  void SetAheadMs(int64_t ahead_ms) {
    ahead_ms_.store(ahead_ms, std::memory_order_relaxed);
  }

 private:
  const Clock* const machine_;
  std::atomic<int64_t> ahead_ms_{0};
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_CORRECTED_CLOCK_H_
