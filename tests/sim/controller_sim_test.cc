// Tests complete controllers with seeds: safety during faults, then progress.
#include <glog/logging.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "tests/sim/controller_cluster.h"
#include "tests/sim/shrinker.h"

namespace barnabas::sim {
namespace {

// Logging thousands of processes would take more time than simulating them.
class Quiet final : public testing::Environment {
  void SetUp() override { FLAGS_minloglevel = google::GLOG_FATAL; }
};
const testing::Environment* const kQuiet =
    testing::AddGlobalTestEnvironment(new Quiet);

constexpr uint64_t kControllerSeeds = 30;
constexpr int64_t kEventsOfControllers = 8000;

TEST(ControllerSimulationTest, InvariantsHoldAndProgressIsMadeForEverySeed) {
  int64_t commits = 0;
  int64_t made = 0;
  int64_t terms = 0;
  int64_t moves = 0;
  int64_t eligible_leaders = 0;
  for (uint64_t seed = 1; seed <= kControllerSeeds; ++seed) {
    const ControllerOutcome outcome =
        ControllerCluster(seed).Run(kEventsOfControllers);
    commits += outcome.commits;
    made += outcome.made;
    terms += outcome.terms;
    moves += outcome.moves;
    eligible_leaders += outcome.eligible_leaders;
    ASSERT_EQ(outcome.broken, "")
        << ReportOf(seed, [](const SimOptions& options) {
             return ControllerCluster(options).Run(kEventsOfControllers);
           });
  }
  // A simulation without activity would prove nothing.
  EXPECT_GT(commits, static_cast<int64_t>(kControllerSeeds) * 50);
  EXPECT_GT(made, static_cast<int64_t>(kControllerSeeds) * 10);
  EXPECT_GT(terms, static_cast<int64_t>(kControllerSeeds) * 2);
  EXPECT_GT(moves, static_cast<int64_t>(kControllerSeeds));
  EXPECT_GT(eligible_leaders, 0);
}

TEST(ControllerSimulationTest, TheSameSeedGivesTheSameRun) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    const ControllerOutcome first =
        ControllerCluster(seed).Run(kEventsOfControllers);
    const ControllerOutcome second =
        ControllerCluster(seed).Run(kEventsOfControllers);
    EXPECT_EQ(first.fingerprint, second.fingerprint) << "seed " << seed;
    EXPECT_EQ(first.events, second.events) << "seed " << seed;
  }
}

}  // namespace
}  // namespace barnabas::sim
