// Tests queues with seeds: safety during faults, then all records are finished.
#include <gtest/gtest.h>

#include <cstdint>

#include "tests/sim/replicated_cluster.h"
#include "tests/sim/shrinker.h"

namespace barnabas::sim {
namespace {

ReplicationOutcome SimulateQueues(const SimOptions& options) {
  return QueueCluster(options).Run(20000);
}

TEST(QueueSimulationTest, InvariantsHoldAndAllRecordsFinishForEverySeed) {
  constexpr int64_t kSeeds = 10;
  QueueCounts total;
  for (int64_t seed = 1; seed <= kSeeds; ++seed) {
    const ReplicationOutcome outcome = SimulateQueues(seed);
    ASSERT_EQ(outcome.broken, "") << ReportOf(seed, SimulateQueues);
    total.Add(outcome.queues.value());
  }
  // A simulation without activity would prove nothing.
  EXPECT_GT(total[QueueCounts::kAccept], 10 * kSeeds) << total.Text();
  EXPECT_GT(total[QueueCounts::kRedelivery], kSeeds) << total.Text();
  EXPECT_GT(total[QueueCounts::kSessionDelivery], kSeeds) << total.Text();
  EXPECT_GT(total[QueueCounts::kLetter], kSeeds) << total.Text();
}

// In the first run a follower copies the shorter log. In the others, both
// followers keep records that the queue needs. The last one reloads it often.
TEST(QueueSimulationTest, AQueueContinuesAfterAnInterruptedTrim) {
  EXPECT_EQ(SimulateQueues(1718).broken, "");
  EXPECT_EQ(SimulateQueues(2040).broken, "");
  EXPECT_EQ(SimulateQueues(8331).broken, "");
}

TEST(QueueSimulationTest, AResetWaitsForTheEndWithTooFewInSyncReplicas) {
  EXPECT_EQ(SimulateQueues(31190).broken, "");
}

TEST(QueueSimulationTest, ALetterFromBeforeAResetFinishesNothing) {
  EXPECT_EQ(SimulateQueues(76179).broken, "");
}

TEST(QueueSimulationTest, TheSameSeedGivesTheSameRun) {
  EXPECT_EQ(SimulateQueues(1).fingerprint, SimulateQueues(1).fingerprint);
}

}  // namespace
}  // namespace barnabas::sim
