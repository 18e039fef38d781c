#include "broker/partition/clock_watch.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "glog/logging.h"

namespace barnabas::broker {

using internal::v1::ClockComparison;

// The longest time from a heartbeat to its reply.
constexpr absl::Duration kAnswerTimeMax = absl::Seconds(3);

ClockWatch::ClockWatch(env::CorrectedClock* clock)
    : clock_(clock), difference_(Difference()) {}

absl::Duration ClockWatch::Difference() const {
  // Retention compares timestamps with this wall-clock time, so a step shows
  // here first.
  return absl::Milliseconds(MachineMs()) - clock_->Monotonic();
}

std::optional<ClockWatch::Suspension> ClockWatch::Check() {
  const absl::Duration difference = Difference();
  const absl::Duration now = clock_->Monotonic();
  absl::MutexLock lock(&mutex_);
  const absl::Duration step = difference - difference_;
  if (absl::AbsDuration(step) >= kStepMin) {
    difference_ = difference;
    step_ = step;
    until_ = now + kSuspension;
    stepped_ = now;
    LOG(WARNING) << "The clock of this machine was set "
                 << (step > absl::ZeroDuration() ? "ahead" : "back") << " by "
                 << absl::AbsDuration(step) << ". No records are deleted by "
                 << "age for " << kSuspension;
  }
  if (until_.has_value() && now >= *until_) until_.reset();
  if (!until_.has_value()) return std::nullopt;
  return Suspension{step_, *until_ - now};
}

void ClockWatch::OnCompared(const ClockComparison& comparison) {
  const Result result = comparison.result();
  if (result == ClockComparison::RESULT_UNSPECIFIED) return;
  Check();
  absl::MutexLock lock(&mutex_);
  // The comparison may refer to the clock before the step.
  if (stepped_.has_value() && Monotonic() - *stepped_ < kAnswerTimeMax &&
      result_ == result)
    return;
  int64_t ahead_ms =
      result == ClockComparison::RESULT_AGREES ? 0 : comparison.ahead_ms();
  // Records with too early a time would be deleted too early.
  if (result == ClockComparison::RESULT_DISPUTED)
    ahead_ms = std::min<int64_t>(ahead_ms, 0);
  // The comparison varies with the delay of heartbeats, and timestamps should
  // not.
  if (ahead_ms == 0 || std::abs(ahead_ms - clock_->ahead_ms()) > 5000) {
    clock_->SetAheadMs(ahead_ms);
  }
  const Result before = std::exchange(result_, result);
  if (result == before) return;
  if (result != ClockComparison::RESULT_AGREES) {
    LOG(WARNING) << "The clock of this machine differs from those of other "
                    "nodes by "
                 << absl::Milliseconds(comparison.ahead_ms())
                 << ". Nothing is deleted by age until they agree";
  } else if (before != ClockComparison::RESULT_UNSPECIFIED) {
    LOG(INFO) << "The clock of this machine agrees with the other nodes again";
    // The step was the correction.
    if (before == ClockComparison::RESULT_DIFFERS) until_.reset();
  }
}

bool ClockWatch::Differs() const {
  absl::MutexLock lock(&mutex_);
  return result_ == ClockComparison::RESULT_DIFFERS ||
         result_ == ClockComparison::RESULT_DISPUTED;
}

bool ClockWatch::Agrees() const {
  absl::MutexLock lock(&mutex_);
  return result_ == ClockComparison::RESULT_AGREES;
}

}  // namespace barnabas::broker
