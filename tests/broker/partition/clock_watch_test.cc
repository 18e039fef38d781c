#include "broker/partition/clock_watch.h"

#include <optional>

#include "gtest/gtest.h"
#include "tests/support/fake_clock.h"

namespace barnabas::broker {
namespace {

using internal::v1::ClockComparison;

ClockComparison Compared(ClockComparison::Result result, int64_t ahead_ms = 0) {
  ClockComparison comparison;
  comparison.set_result(result);
  comparison.set_ahead_ms(ahead_ms);
  return comparison;
}

TEST(ClockWatchTest, AStepOfTheClockSuspendsDeletionByAgeForADay) {
  support::FakeClock clock;
  env::CorrectedClock corrected(&clock);
  ClockWatch watch(&corrected);
  EXPECT_EQ(watch.Check(), std::nullopt);
  clock.Advance(absl::Hours(100));
  EXPECT_EQ(watch.Check(), std::nullopt) << "time passes";
  clock.JumpWall(absl::Seconds(59));
  EXPECT_EQ(watch.Check(), std::nullopt);
  clock.JumpWall(absl::Hours(1000));
  ASSERT_NE(watch.Check(), std::nullopt);
  EXPECT_EQ(watch.Check()->step, absl::Hours(1000) + absl::Seconds(59));
  EXPECT_EQ(watch.Check()->left, absl::Hours(24));
  clock.Advance(absl::Hours(23));
  EXPECT_EQ(watch.Check()->left, absl::Hours(1));
  clock.JumpWall(-absl::Hours(1000));
  EXPECT_EQ(watch.Check()->left, absl::Hours(24)) << "another step";
  clock.Advance(absl::Hours(24));
  EXPECT_EQ(watch.Check(), std::nullopt);
}

TEST(ClockWatchTest, NothingIsDeletedByAgeUnlessTheClockIsKnownToAgree) {
  support::FakeClock clock;
  env::CorrectedClock corrected(&clock);
  ClockWatch watch(&corrected);
  EXPECT_FALSE(watch.MayDeleteByAge());
  watch.OnCompared(Compared(ClockComparison::RESULT_AGREES));
  EXPECT_TRUE(watch.MayDeleteByAge());
  watch.OnCompared(Compared(ClockComparison::RESULT_UNSPECIFIED));
  EXPECT_TRUE(watch.MayDeleteByAge()) << "the last result holds";
  watch.OnCompared(Compared(ClockComparison::RESULT_DISPUTED, 90'000));
  EXPECT_FALSE(watch.MayDeleteByAge());
  EXPECT_EQ(corrected.WallMs(), clock.WallMs()) << "no majority has the time";
  watch.OnCompared(Compared(ClockComparison::RESULT_DISPUTED, -90'000));
  EXPECT_EQ(corrected.WallMs(), clock.WallMs() + 90'000) << "the later time";
}

TEST(ClockWatchTest, AWrongClockUsesTheTimeOfTheMajorityUntilItIsCorrected) {
  support::FakeClock clock;
  const int64_t right_ms = clock.WallMs();
  clock.JumpWall(-absl::Hours(1));
  env::CorrectedClock corrected(&clock);
  ClockWatch watch(&corrected);
  watch.OnCompared(Compared(ClockComparison::RESULT_DIFFERS, -3'600'000));
  EXPECT_FALSE(watch.MayDeleteByAge());
  EXPECT_EQ(corrected.WallMs(), right_ms);
  EXPECT_EQ(watch.MachineMs(), right_ms - 3'600'000);

  clock.JumpWall(absl::Hours(1));
  EXPECT_EQ(corrected.WallMs(), right_ms);
  watch.OnCompared(Compared(ClockComparison::RESULT_DIFFERS, -3'600'000));
  EXPECT_EQ(corrected.WallMs(), right_ms) << "a reply to an earlier heartbeat";
  EXPECT_NE(watch.Check(), std::nullopt);
  watch.OnCompared(Compared(ClockComparison::RESULT_AGREES));
  EXPECT_TRUE(watch.MayDeleteByAge()) << "the correction suspends nothing";
}

TEST(ClockWatchTest, AStepBackStampsNothingUntilOtherNodesAgree) {
  support::FakeClock clock;
  env::CorrectedClock corrected(&clock);
  ClockWatch watch(&corrected);
  watch.OnCompared(Compared(ClockComparison::RESULT_AGREES));
  const int64_t right_ms = clock.WallMs();
  clock.JumpWall(-absl::Hours(1));
  EXPECT_EQ(corrected.WallMs(), right_ms);
  watch.OnCompared(Compared(ClockComparison::RESULT_AGREES));
  clock.Advance(absl::Seconds(4));
  EXPECT_EQ(absl::ToUnixMillis(corrected.Wall()), right_ms + 4000)
      << "that was a reply to an earlier heartbeat";
  watch.OnCompared(Compared(ClockComparison::RESULT_AGREES));
  EXPECT_EQ(corrected.WallMs(), clock.WallMs()) << "all clocks were set";
}

TEST(ClockWatchTest, OnlyTheSteadyTimeIgnoresAStepAhead) {
  support::FakeClock clock;
  env::CorrectedClock corrected(&clock);
  ClockWatch watch(&corrected);
  watch.OnCompared(Compared(ClockComparison::RESULT_AGREES));
  const int64_t right_ms = clock.WallMs();
  clock.JumpWall(absl::Hours(1));
  EXPECT_EQ(corrected.WallMs(), clock.WallMs());
  EXPECT_EQ(watch.SteadyWallMs(), right_ms);
  watch.OnCompared(Compared(ClockComparison::RESULT_DIFFERS, 3'600'000));
  EXPECT_EQ(watch.SteadyWallMs(), right_ms);
}

}  // namespace

}  // namespace barnabas::broker
