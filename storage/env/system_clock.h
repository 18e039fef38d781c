// SystemClock: the real clock of the machine.
//
// The only code that reads the time from the system. Monotonic time counts from
// the creation of the object. WallMs may be late by a tenth of a millisecond,
// because it reads the system's time less often than it is called.
#ifndef BARNABAS_STORAGE_ENV_SYSTEM_CLOCK_H_
#define BARNABAS_STORAGE_ENV_SYSTEM_CLOCK_H_

#include <chrono>

#include "absl/time/time.h"
#include "storage/env/clock.h"

namespace barnabas::env {

class SystemClock final : public Clock {
 public:
  SystemClock();

  absl::Time Wall() const override;
  absl::Duration Monotonic() const override;
  int64_t WallMs() const override;

 private:
  const std::chrono::steady_clock::time_point begin_;
};

// Returns the processor time that the calling thread has used.
absl::Duration ThreadTime();

// Makes the timed waits of the calling thread end on time. By default, Linux
// extends each by up to 50 microseconds.
void DisableTimerSlack();

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_SYSTEM_CLOCK_H_
