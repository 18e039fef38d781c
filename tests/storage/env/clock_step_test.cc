// This test replaces clock_gettime, so it has a binary of its own.
#include <sys/syscall.h>
#include <unistd.h>

#include <ctime>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "storage/env/system_clock.h"

namespace barnabas::env {
namespace {

time_t ahead_s = 0;

TEST(ClockStepTest, TheWallTimeShowsAStepAtOnce) {
  const SystemClock clock;
  // A clock that extrapolates begins to do so after it was used for 0.5 s.
  absl::Time before = clock.Wall();
  while (clock.Monotonic() < absl::Milliseconds(600)) before = clock.Wall();
  ahead_s = 3600;
  const absl::Time after = clock.Wall();
  ahead_s = 0;
  EXPECT_GT(after - before, absl::Minutes(59));
}

}  // namespace

}  // namespace barnabas::env

extern "C" int clock_gettime(clockid_t clock_id, timespec* tp) noexcept {
  const int result = static_cast<int>(syscall(SYS_clock_gettime, clock_id, tp));
  if (clock_id == CLOCK_REALTIME) tp->tv_sec += barnabas::env::ahead_s;
  return result;
}
