// Tests consumer groups with seeds: safety during faults, then recovery.
#include <gtest/gtest.h>

#include <cstdint>

#include "tests/sim/replicated_cluster.h"
#include "tests/sim/shrinker.h"

namespace barnabas::sim {
namespace {

ReplicationOutcome Simulate(const SimOptions& options) {
  return GroupCluster(options).Run(10000);
}

TEST(GroupSimulationTest, InvariantsHoldAndGroupsBecomeStableForEverySeed) {
  constexpr int64_t kSeeds = 5;
  GroupCounts total;
  for (int64_t seed = 1; seed <= kSeeds; ++seed) {
    const ReplicationOutcome outcome = Simulate(seed);
    ASSERT_EQ(outcome.broken, "") << ReportOf(seed, Simulate);
    total.Add(outcome.groups.value());
  }
  // A simulation without activity would prove nothing.
  EXPECT_GT(total[GroupCounts::kCommit], 10 * kSeeds) << total.Text();
  EXPECT_GT(total[GroupCounts::kRebalance], kSeeds) << total.Text();
  EXPECT_GT(total[GroupCounts::kGeneration], kSeeds) << total.Text();
  EXPECT_GT(total[GroupCounts::kHeartbeatAssignment], kSeeds) << total.Text();
}

TEST(GroupSimulationTest, TheSameSeedGivesTheSameRun) {
  EXPECT_EQ(Simulate(1).fingerprint, Simulate(1).fingerprint);
}

}  // namespace
}  // namespace barnabas::sim
