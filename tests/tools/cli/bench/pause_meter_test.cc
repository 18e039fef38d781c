#include "tools/cli/bench/pause_meter.h"

#include "gtest/gtest.h"

namespace barnabas::cli {
namespace {

using absl::Seconds;

TEST(PauseMeter, OtherPartitionsDoNotEndAPause) {
  PauseMeter meter(absl::FromUnixSeconds(100));
  meter.OnAcknowledged(7, Seconds(0), Seconds(2));
  meter.OnAcknowledged(0, Seconds(4), Seconds(4));
  meter.OnAcknowledged(7, Seconds(1), Seconds(5));
  meter.OnAcknowledged(7, Seconds(2), Seconds(5));
  const PauseReport report = meter.Report();
  EXPECT_EQ(report.longest.partition, 7);
  EXPECT_EQ(report.longest.begin, absl::FromUnixSeconds(102));
  EXPECT_EQ(report.longest.length, Seconds(3));
  EXPECT_EQ(report.listed.size(), 1u);
}

TEST(PauseMeter, TimeWithoutRecordsIsNoPause) {
  PauseMeter meter(absl::UnixEpoch());
  meter.OnAcknowledged(0, Seconds(0), Seconds(0));
  meter.OnAcknowledged(0, Seconds(60), Seconds(61));
  EXPECT_EQ(meter.Report().longest.length, Seconds(1));
}

TEST(PauseMeter, ListsTheLongestPausesByTime) {
  PauseMeter meter(absl::UnixEpoch());
  absl::Duration now;
  for (int length = 2001; length > 0; --length) {
    now += Seconds(length);
    meter.OnAcknowledged(0, Seconds(0), now);
  }
  const PauseReport report = meter.Report();
  ASSERT_EQ(report.listed.size(), PauseMeter::kListedCountMax);
  EXPECT_EQ(report.listed.front().length, Seconds(2000));
  EXPECT_EQ(report.listed.back().length, Seconds(1001));
}

}  // namespace
}  // namespace barnabas::cli
