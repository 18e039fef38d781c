#include "broker/dispatch/unreadable_ranges.h"

#include <gtest/gtest.h>

namespace barnabas::broker {
namespace {

TEST(UnreadableRangesTest, FollowsItsTransitionTable) {
  UnreadableRanges ranges;
  absl::Duration now;
  const auto add = [&](const ReadStatus& status) {
    ranges.Add({Offset(2), Offset(5)}, Offset(9), status, now);
  };
  const auto blocks_after = [&](absl::Duration time) {
    ranges.Update(now += time);
    return ranges.FindBlocking(Offset(4)) != nullptr;
  };
  const auto download = std::make_shared<PendingDownload>();
  add(ReadStatus::Pending(download));
  EXPECT_TRUE(blocks_after(absl::Hours(1)));
  download->End();
  EXPECT_FALSE(blocks_after(absl::ZeroDuration()));
  add(Downloading());
  EXPECT_TRUE(blocks_after(absl::ZeroDuration()));
  EXPECT_FALSE(blocks_after(UnreadableRanges::kRetryDelay));
  EXPECT_EQ(ranges.all().size(), 1);
  ranges.Update(now + UnreadableRanges::kErrorLife);
  EXPECT_TRUE(ranges.all().empty());
  add(Downloading());
  ranges.Remove(Offset(2));
  EXPECT_TRUE(ranges.all().empty());
}

TEST(UnreadableRangesTest, LimitsTheReadsOfOnePass) {
  const auto count_reads = [](const ReadStatus& status) {
    UnreadableRanges ranges;
    const Offset end(1000);
    for (Offset next(0); next < end; next = ranges.Find(next)->end)
      ranges.Add({next, next.Next()}, end, status, absl::ZeroDuration());
    return ranges.all().size();
  };
  EXPECT_EQ(count_reads(Downloading()), UnreadableRanges::kRangesMax + 1);
  EXPECT_EQ(
      count_reads(ReadStatus::Pending(std::make_shared<PendingDownload>())),
      UnreadableRanges::kDownloadsMax + 1);
}

}  // namespace
}  // namespace barnabas::broker
