// WorkSchedule: decides when repeated, asynchronous work may begin.
//
// At most one run is in progress. The next one is due after a pause, or after a
// growing delay if the run has failed. It is not thread-safe.
//
//   if (schedule.TryBegin()) Work([](Status s) { schedule.End(s); });
#ifndef BARNABAS_BROKER_REMOTE_WORK_SCHEDULE_H_
#define BARNABAS_BROKER_REMOTE_WORK_SCHEDULE_H_

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "proto/types/backoff.h"
#include "storage/env/clock.h"

namespace barnabas::broker {

class WorkSchedule {
 public:
  // The first run is due at once. `clock` must outlive this object.
  explicit WorkSchedule(const env::Clock& clock, BackoffRange backoff = {},
                        absl::Duration pause = absl::ZeroDuration())
      : backoff_(backoff), pause_(pause), clock_(&clock) {}

  // Returns true if no run is in progress, and the delay has passed.
  bool IsDue() const { return !running_ && clock_->Monotonic() >= due_at_; }
  // Begins a run and returns true if one is due. End must follow exactly once.
  [[nodiscard]] bool TryBegin();
  void End(const absl::Status& status);
  // Ends the run with `delay` instead of the pause or the back-off.
  void End(const absl::Status& status, absl::Duration delay);
  // Forgets the failures and the delay. No run may be in progress.
  void Reset();

  bool running() const { return running_; }
  // Returns the age of the run in progress, or zero.
  absl::Duration RunningFor() const;
  // The number of failed runs since the last success.
  int failures() const { return failures_; }

 private:
  const BackoffRange backoff_;
  const absl::Duration pause_;
  const env::Clock* const clock_;

  bool running_ = false;
  absl::Duration began_at_;
  absl::Duration due_at_;
  int failures_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_WORK_SCHEDULE_H_
