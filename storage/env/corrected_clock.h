// CorrectedClock: a clock whose wall time can be shifted.
//
// A broker whose machine has the wrong time uses the time of the other nodes
// for the timestamps that it writes. Monotonic time is not changed. A shifted
// wall time advances with it, and so does not jump when the clock of the
// machine is set.
//
// The other nodes need a moment to judge a step of the machine's clock. What
// gets too early a timestamp in that moment would expire too early on them. An
// unshifted wall time therefore follows a step back only after the next
// SetAheadMs. Thread-safe.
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
  // Smaller changes of the machine's clock take effect at once.
  static constexpr absl::Duration kStepMin = absl::Minutes(1);

  // `machine` must outlive this object.
  explicit CorrectedClock(const Clock* machine) : machine_(machine) {}

  absl::Time Wall() const override {
    const absl::Time machine = machine_->Wall();
    return Corrects(absl::ToUnixMillis(machine)) ? Continued() : machine;
  }
  absl::Duration Monotonic() const override { return machine_->Monotonic(); }
  int64_t WallMs() const override {
    const int64_t machine_ms = machine_->WallMs();
    return Corrects(machine_ms) ? absl::ToUnixMillis(Continued()) : machine_ms;
  }
  // Returns WallMs, but also ignores a step ahead until the next SetAheadMs.
  // Such a step may be right: monotonic time stops while a machine sleeps.
  int64_t SteadyWallMs() const {
    const int64_t wall_ms = WallMs();
    const int64_t step_ms = StepMs(wall_ms);
    return absl::Milliseconds(step_ms) >= kStepMin ? wall_ms - step_ms
                                                   : wall_ms;
  }

  const Clock& machine() const { return *machine_; }
  // How far the clock of the machine is ahead; negative if it is behind.
  int64_t ahead_ms() const {
    return shifted_ ? machine_->WallMs() - WallMs() : 0;
  }
  // With 0, the wall time is that of the machine again.
  void SetAheadMs(int64_t ahead_ms) {
    origin_ms_ = absl::ToUnixMillis(machine_->Wall() - Monotonic()) - ahead_ms;
    shifted_ = ahead_ms != 0;
  }

 private:
  static constexpr int64_t kNoOrigin = std::numeric_limits<int64_t>::min();

  // The wall time of the last SetAheadMs, plus the monotonic time since then.
  absl::Time Continued() const {
    return absl::FromUnixMillis(origin_ms_) + Monotonic();
  }
  // How far `wall_ms` is ahead of the continued time.
  int64_t StepMs(int64_t wall_ms) const {
    return origin_ms_ == kNoOrigin ? 0
                                   : wall_ms - absl::ToUnixMillis(Continued());
  }
  // Whether the continued time replaces this time of the machine.
  bool Corrects(int64_t machine_ms) const {
    return shifted_ || absl::Milliseconds(StepMs(machine_ms)) <= -kStepMin;
  }

  const Clock* const machine_;
  // The continued time at which the monotonic time was zero.
  std::atomic<int64_t> origin_ms_ = kNoOrigin;
  std::atomic<bool> shifted_ = false;
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_CORRECTED_CLOCK_H_
