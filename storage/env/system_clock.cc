#include "storage/env/system_clock.h"

#include <glog/logging.h>
#include <sys/prctl.h>

#if defined(__x86_64__)
#include <x86intrin.h>
#endif

#include <ctime>

#include "absl/time/clock.h"

namespace barnabas::env {
namespace {

int64_t AskForMs() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::floor<std::chrono::milliseconds>(now).count();
}

}  // namespace

SystemClock::SystemClock() : begin_(std::chrono::steady_clock::now()) {}

// absl::Now extrapolates, and misses a step of the clock for up to 2 s. Wall
// and WallMs would then differ by the whole step.
absl::Time SystemClock::Wall() const {
  return absl::FromChrono(std::chrono::system_clock::now());
}

absl::Duration SystemClock::Monotonic() const {
  return absl::FromChrono(std::chrono::steady_clock::now() - begin_);
}

// A fast producer reads the time for every record, several times per
// microsecond. Counting processor cycles takes a third of the time of reading
// the system clock.
int64_t SystemClock::WallMs() const {
#if defined(__x86_64__)
  // Less than 0.1 ms on any existing processor.
  constexpr uint64_t kCyclesMax = 100'000;
  struct LastReading {
    uint64_t at = 0;
    int64_t ms = 0;
  };
  thread_local LastReading last;
  const uint64_t now = __rdtsc();
  // Also handles a counter that went back.
  if (now - last.at >= kCyclesMax) last = {now, AskForMs()};
  return last.ms;
#else
  return AskForMs();
#endif
}

absl::Duration ThreadTime() {
  timespec used{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return absl::DurationFromTimespec(used);
}

void DisableTimerSlack() {
  // In nanoseconds. Zero would select the default.
  PLOG_IF(WARNING, prctl(PR_SET_TIMERSLACK, 1) != 0)
      << "Timed waits may end late";
}

}  // namespace barnabas::env
