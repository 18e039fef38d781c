// ClockWatch: decides whether this broker may delete and expire data by age.
//
// If the clock is ahead, all records look old. Two checks detect that:
//
// * Only a step changes the difference between wall-clock and monotonic time;
//   time synchronization that adjusts the clock gradually changes both. After a
//   step of at least kStepMin, deletion by age is suspended for kSuspension, so
//   that an operator can correct the clock.
// * The active controller compares the clocks of all nodes. Nothing is deleted
//   by age before its first result, nor while the clock differs. The last
//   result holds while no controller answers.
//
// While the clock differs from a majority, the broker uses the time of that
// majority. Without a majority, it uses the later time. Thread-safe.
#ifndef BARNABAS_BROKER_PARTITION_CLOCK_WATCH_H_
#define BARNABAS_BROKER_PARTITION_CLOCK_WATCH_H_

#include <cstdint>
#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "storage/env/corrected_clock.h"

namespace barnabas::broker {

class ClockWatch {
 public:
  static constexpr absl::Duration kStepMin = env::CorrectedClock::kStepMin;
  static constexpr absl::Duration kSuspension = absl::Hours(24);

  struct Suspension {
    // Positive if the clock was set ahead.
    absl::Duration step;
    absl::Duration left;

    bool operator==(const Suspension&) const = default;
  };

  // `clock` must outlive this object.
  explicit ClockWatch(env::CorrectedClock* clock);

  // The uncorrected time, for the controller.
  int64_t MachineMs() const { return clock_->machine().WallMs(); }
  int64_t SteadyWallMs() const { return clock_->SteadyWallMs(); }
  absl::Duration Monotonic() const { return clock_->Monotonic(); }
  void OnCompared(const internal::v1::ClockComparison& comparison)
      ABSL_LOCKS_EXCLUDED(mutex_);

  // Returns the suspension after a step, if there is one.
  std::optional<Suspension> Check() ABSL_LOCKS_EXCLUDED(mutex_);
  // Whether the clock is known to agree with those of the other nodes.
  bool Agrees() const ABSL_LOCKS_EXCLUDED(mutex_);
  // Whether it is known to differ from another one.
  bool Differs() const ABSL_LOCKS_EXCLUDED(mutex_);
  bool MayDeleteByAge() { return !Check().has_value() && Agrees(); }

 private:
  using Result = internal::v1::ClockComparison::Result;

  absl::Duration Difference() const;

  env::CorrectedClock* const clock_;

  mutable absl::Mutex mutex_;
  absl::Duration difference_ ABSL_GUARDED_BY(mutex_);
  // The last step, its monotonic time, and that until which it suspends
  // deletion.
  absl::Duration step_ ABSL_GUARDED_BY(mutex_);
  std::optional<absl::Duration> stepped_ ABSL_GUARDED_BY(mutex_);
  std::optional<absl::Duration> until_ ABSL_GUARDED_BY(mutex_);
  Result result_ ABSL_GUARDED_BY(mutex_) =
      internal::v1::ClockComparison::RESULT_UNSPECIFIED;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_CLOCK_WATCH_H_
