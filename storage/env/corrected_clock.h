// CorrectedClock: a clock whose wall time can be shifted.
//
// A broker whose machine has the wrong time uses the time of the other nodes
// for the timestamps that it writes. Monotonic time is not changed. A shifted
// wall time advances with it, and so does not jump when the clock of the
// machine is set. Thread-safe.
#ifndef BARNABAS_STORAGE_ENV_CORRECTED_CLOCK_H_
#define BARNABAS_STORAGE_ENV_CORRECTED_CLOCK_H_

#include <atomic>
#include <cstdint>
#include <limits>

#include "absl/time/time.h"
#include "storage/env/clock.h"

namespace barnabas::env {

class CorrectedClock final : public Clock {
 public:
  // `machine` must outlive this object.
  explicit CorrectedClock(const Clock* machine) : machine_(machine) {}

  absl::Time Wall() const override {
    const int64_t origin_ms = origin_ms_.load(std::memory_order_relaxed);
    return origin_ms == kUnshifted
               ? machine_->Wall()
               : absl::FromUnixMillis(origin_ms) + Monotonic();
  }
  absl::Duration Monotonic() const override { return machine_->Monotonic(); }
  int64_t WallMs() const override {
    return IsShifted() ? absl::ToUnixMillis(Wall()) : machine_->WallMs();
  }

  const Clock& machine() const { return *machine_; }
  // How far the clock of the machine is ahead; negative if it is behind.
  int64_t ahead_ms() const {
    return IsShifted() ? machine_->WallMs() - WallMs() : 0;
  }
  // With 0, the wall time is that of the machine again.
  void SetAheadMs(int64_t ahead_ms) {
    origin_ms_.store(
        ahead_ms == 0
            ? kUnshifted
            : absl::ToUnixMillis(machine_->Wall() - Monotonic()) - ahead_ms,
        std::memory_order_relaxed);
  }

 private:
  static constexpr int64_t kUnshifted = std::numeric_limits<int64_t>::min();

  bool IsShifted() const {
    return origin_ms_.load(std::memory_order_relaxed) != kUnshifted;
  }

  const Clock* const machine_;
  // The shifted wall time at which the monotonic time was zero.
  std::atomic<int64_t> origin_ms_{kUnshifted};
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_CORRECTED_CLOCK_H_
