#include "controller/active/node_clocks.h"

#include <gtest/gtest.h>

#include <vector>

namespace barnabas::active {
namespace {

using internal::v1::ClockComparison;

// Node i + 1 has a clock that is `ahead_s[i]` seconds ahead.
void RecordClocks(const std::vector<int64_t>& ahead_s, int64_t now_s,
                  NodeClocks& clocks) {
  for (size_t i = 0; i < ahead_s.size(); ++i) {
    clocks.Record(NodeId(static_cast<int32_t>(i) + 1),
                  (1'700'000'000 + now_s + ahead_s[i]) * 1000,
                  absl::Seconds(now_s));
  }
}

TEST(NodeClocksTest, OnlyTheNodeThatDiffersFromTheMajorityIsWrong) {
  NodeClocks clocks;
  RecordClocks({-3600, 0, 0, 59}, 1, clocks);
  EXPECT_EQ(clocks.Compare(NodeId(4), 4).result(),
            ClockComparison::RESULT_AGREES);
  ASSERT_EQ(clocks.Wrong().size(), 1u);
  EXPECT_EQ(clocks.Wrong().at(NodeId(1)).result(),
            ClockComparison::RESULT_DIFFERS);
  EXPECT_EQ(clocks.Wrong().at(NodeId(1)).ahead_ms(), -3'600'000);
}

TEST(NodeClocksTest, WithoutAMajorityAllNodesThatDisagreeAreDisputed) {
  NodeClocks clocks;
  RecordClocks({0, 61}, 1, clocks);
  ASSERT_EQ(clocks.Wrong().size(), 2u);
  EXPECT_EQ(clocks.Compare(NodeId(1), 2).result(),
            ClockComparison::RESULT_DISPUTED);
  EXPECT_EQ(clocks.Compare(NodeId(1), 2).ahead_ms(), -61'000);
  EXPECT_EQ(clocks.Compare(NodeId(2), 2).ahead_ms(), 61'000);
}

TEST(NodeClocksTest, AMinorityWaitsForTheOtherNodesForAMinute) {
  NodeClocks clocks;
  for (int64_t now_s = 0; now_s < 60; ++now_s)
    RecordClocks({0, 0}, now_s, clocks);
  EXPECT_EQ(clocks.Compare(NodeId(2), 6).result(),
            ClockComparison::RESULT_UNSPECIFIED);
  RecordClocks({0, 0}, 60, clocks);
  EXPECT_EQ(clocks.Compare(NodeId(2), 6).result(),
            ClockComparison::RESULT_AGREES);
}

TEST(NodeClocksTest, ASilentNodeNoLongerCounts) {
  NodeClocks clocks;
  RecordClocks({0, 3600}, 1, clocks);
  RecordClocks({0}, 7, clocks);
  EXPECT_TRUE(clocks.Wrong().empty());
}

}  // namespace

}  // namespace barnabas::active
