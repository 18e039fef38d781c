#include "broker/remote/work_schedule.h"

#include <gmock/gmock.h>

#include "proto/types/error.h"
#include "tests/support/fake_clock.h"

namespace barnabas::broker {
namespace {

TEST(WorkSchedule, RunsOnceAtATimeAndBacksOffUntilASuccess) {
  support::FakeClock clock;
  WorkSchedule schedule(clock, {absl::Seconds(1), absl::Seconds(3)});
  for (const int seconds : {1, 2, 3, 3}) {
    ASSERT_TRUE(schedule.TryBegin());
    EXPECT_FALSE(schedule.TryBegin());
    schedule.End(MakeError(ErrorCode::kRemoteUnavailable, "away"));
    clock.Advance(absl::Seconds(seconds - 1));
    EXPECT_FALSE(schedule.IsDue());
    clock.Advance(absl::Seconds(1));
  }
  ASSERT_TRUE(schedule.TryBegin());
  schedule.End(absl::OkStatus());
  EXPECT_TRUE(schedule.IsDue());
  EXPECT_EQ(schedule.failures(), 0);
}

}  // namespace
}  // namespace barnabas::broker
