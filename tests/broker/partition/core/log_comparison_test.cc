#include "broker/partition/core/log_comparison.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace barnabas::replica {
namespace {

using Result = LogComparison::Result;
using EpochEnds = std::vector<std::pair<int32_t, int64_t>>;

// A leader's log with the ends of its epochs.
LogComparison Compare(const LogSummary& follower, int64_t log_start,
                      const EpochEnds& epochs) {
  std::optional<std::pair<LeaderEpoch, Offset>> common;
  for (const auto& [epoch, end] : epochs) {
    if (LeaderEpoch(epoch) > follower.last_epoch) break;
    common = {LeaderEpoch(epoch), Offset(end)};
  }
  return CompareLogs(
      follower,
      {.begin = Offset(log_start),
       .log_end = Offset(epochs.empty() ? log_start : epochs.back().second)},
      common);
}

LogSummary Log(int32_t last_epoch, int64_t end) {
  return {.log_end = Offset(end), .last_epoch = LeaderEpoch(last_epoch)};
}

TEST(LogComparison, FollowsTheTable) {
  const EpochEnds epochs = {{1, 50}, {3, 80}, {4, 100}};
  const struct {
    const char* what;
    LogSummary follower;
    int64_t log_start;
    LogComparison expected;
  } cases[] = {
      {"an empty log", Log(-1, 0), 0, {.result = Result::kAgreed}},
      {"a prefix", Log(3, 70), 0, {.result = Result::kAgreed}},
      {"the same log", Log(4, 100), 0, {.result = Result::kAgreed}},
      {"longer in an epoch that ended",
       Log(3, 90),
       0,
       {Result::kDiverged, LeaderEpoch(3), Offset(80)}},
      {"longer than the leader's",
       Log(4, 101),
       0,
       {Result::kDiverged, LeaderEpoch(4), Offset(100)}},
      {"an epoch that the leader never had",
       Log(2, 60),
       0,
       {Result::kDiverged, LeaderEpoch(1), Offset(50)}},
      {"the leader has deleted what follows",
       Log(1, 40),
       60,
       {.result = Result::kRestart}},
      {"an empty log while the leader's starts later",
       Log(-1, 0),
       60,
       {.result = Result::kRestart}},
      {"an empty log beyond the leader's end",
       Log(-1, 200),
       0,
       {.result = Result::kRestart, .diverged_at = Offset(100)}},
  };
  for (const auto& each : cases) {
    EXPECT_EQ(Compare(each.follower, each.log_start, epochs), each.expected)
        << each.what;
  }
}

TEST(LogComparison, WithoutCommonEpochsTheFollowerBeginsAgain) {
  const EpochEnds epochs = {{5, 100}};
  EXPECT_EQ(Compare(Log(2, 60), 60, epochs).result, Result::kRestart)
      << "its records may differ from those that the leader has deleted";
  EXPECT_EQ(Compare(Log(2, 70), 60, epochs).result, Result::kRestart);
  EXPECT_EQ(Compare(Log(-1, 60), 60, epochs).result, Result::kAgreed);
}

TEST(LogComparison, AReplicaThatMissedTombstonesBeginsAgain) {
  const LogSummary leader{.begin = Offset(0),
                          .log_end = Offset(100),
                          .tombstone_floor = Offset(60)};
  const std::pair common{LeaderEpoch(1), Offset(100)};
  const auto result = [&](int64_t end, int64_t floor) {
    LogSummary follower = Log(1, end);
    follower.tombstone_floor = Offset(floor);
    return CompareLogs(follower, leader, common).result;
  };
  EXPECT_EQ(result(59, 0), Result::kRestart);
  EXPECT_EQ(result(60, 0), Result::kAgreed);
  // It began again with this floor, and was interrupted.
  EXPECT_EQ(result(10, 60), Result::kAgreed);
  EXPECT_EQ(result(10, 59), Result::kRestart);
}

}  // namespace
}  // namespace barnabas::replica
