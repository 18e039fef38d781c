#include "broker/remote/work_schedule.h"

#include <glog/logging.h>

namespace barnabas::broker {

bool WorkSchedule::TryBegin() {
  if (!IsDue()) return false;
  running_ = true;
  began_at_ = clock_->Monotonic();
  return true;
}

void WorkSchedule::End(const absl::Status& status) {
  End(status, status.ok() ? pause_ : DoubledDelay(backoff_, failures_));
}

void WorkSchedule::End(const absl::Status& status, absl::Duration delay) {
  CHECK(running_) << "each run ends once";
  running_ = false;
  failures_ = status.ok() ? 0 : failures_ + 1;
  due_at_ = clock_->Monotonic() + delay;
}

void WorkSchedule::Reset() {
  CHECK(!running_) << "a schedule is reset only between runs";
  failures_ = 0;
  due_at_ = absl::ZeroDuration();
}

absl::Duration WorkSchedule::RunningFor() const {
  return running_ ? clock_->Monotonic() - began_at_ : absl::ZeroDuration();
}

}  // namespace barnabas::broker
