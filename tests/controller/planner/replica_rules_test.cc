#include "controller/planner/replica_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "tests/controller/planner/partition_text.h"
#include "tests/controller/planner/replan.h"

namespace barnabas::planner {
namespace {

using image::ConfigScope;
using image::ImageBuilder;
using image::PartitionState;
using image::TestId;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST(ReplicaRules, MembersThatLeaveAreEligibleBelowTheMinimum) {
  struct Case {
    Roles before;
    std::vector<int32_t> members;
    int32_t min_in_sync;
    std::string after;
  };
  const std::vector<Case> cases = {
      {{{1, 2, 3}}, {1, 2}, 2, "isr 1 2"},
      {{{1, 2, 3}}, {1, 2}, 3, "isr 1 2, eligible 3"},
      {{{1, 2}}, {1}, 2, "isr 1, eligible 2"},
      {{{1, 2}}, {1}, 1, "isr 1"},
      {{{1}, {2, 3}}, {2}, 2, "isr 2, eligible 1 3"},
      {{{1}, {2}}, {1, 3}, 2, "isr 1 3"},
      {{{1}, {2}}, {1, 3}, 3, "isr 1 3, eligible 2"},
  };
  for (const Case& each : cases) {
    PartitionState partition = StateOf(each.before);
    SetInSync(Ids(each.members), each.min_in_sync, partition);
    EXPECT_EQ(TextOf(partition), each.after);
  }
}

TEST(ReplicaRules, ALostLogIsForgottenUnlessItIsTheLast) {
  struct Case {
    Roles before;
    std::string after;
  };
  const std::vector<Case> cases = {
      {{{1, 2}}, "isr 2"},
      {{{2}, {1}}, "isr 2"},
      {{{1}, {2, 3}}, "isr 2, eligible 3"},
      {{{1}}, "isr 1"},
      {{{2}, {3}}, "isr 2, eligible 3"},
  };
  for (const Case& each : cases) {
    PartitionState partition = StateOf(each.before);
    DiscardLog(BrokerId(1), 2, partition);
    EXPECT_EQ(TextOf(partition), each.after);
  }
}

TEST(ReplicaRules, LeadersComeFromTheIsrThenFromTheEligibleReplicas) {
  struct Case {
    Roles before;
    std::set<int32_t> live;
    std::string after;
    std::string unclean;
  };
  const std::vector<Case> cases = {
      {{{1, 2}}, {1, 2, 3}, "isr 1 2, led by 1", "isr 1 2, led by 1"},
      {{{1, 2}, {}, 2}, {1, 2}, "isr 1 2, led by 2", "isr 1 2, led by 2"},
      {{{1}, {2, 3}},
       {3},
       "isr 3, eligible 1 2, led by 3",
       "isr 3, eligible 1 2, led by 3"},
      {{{1}, {2}}, {3}, "isr 1, eligible 2", "isr 3, led by 3"},
      {{{1}}, {}, "isr 1", "isr 1"},
  };
  const ImageBuilder builder = ReplicatedCluster();
  for (const Case& each : cases) {
    const auto may_lead = [&](BrokerId id) {
      return each.live.count(id.value()) > 0;
    };
    PartitionState partition = StateOf(each.before);
    ElectLeader(builder.image(), may_lead, 2, partition);
    EXPECT_EQ(TextOf(partition), each.after);
    ElectUnclean(builder.image(), may_lead, partition);
    EXPECT_EQ(TextOf(partition), each.unclean);
  }
}

TEST(ReplicaRules, AReplicaThatIsBeingAddedIsNeverElectedUncleanly) {
  const ImageBuilder builder = ReplicatedCluster();
  PartitionState partition = StateOf({{1}});
  partition.adding = Ids({2});
  const auto two = [](BrokerId id) { return id == BrokerId(2); };
  ElectUnclean(builder.image(), two, partition);
  EXPECT_EQ(TextOf(partition), "isr 1");
}

TEST(ReplicaRules, AMoveEndsBesideALaggingReplicaUnlessProducersNeedTheOldOne) {
  PartitionState moving = StateOf({{1, 2}, {}, 2});
  moving.replicas = Ids({4, 2, 3, 1});
  moving.adding = Ids({4});
  moving.removing = Ids({1});
  const auto ends = [&](const std::vector<int32_t>& isr, int32_t minimum) {
    PartitionState partition = moving;
    partition.isr = Ids(isr);
    TryFinishMove(minimum, partition);
    return !partition.IsMoving();
  };
  EXPECT_FALSE(ends({2, 1}, 1));
  EXPECT_TRUE(ends({4, 2, 1}, 2));
  EXPECT_FALSE(ends({4, 2, 1}, 3));
  EXPECT_FALSE(ends({4, 2}, 3));
  moving.elr = Ids({1});
  EXPECT_FALSE(ends({4, 2}, 1)) << "an election may need 1";
}

TEST(ReplicaRules, AMoveEndsWhenWhatStaysIsInSyncAndLeads) {
  PartitionState partition = StateOf({{1, 2}, {}, 1});
  partition.adding = Ids({3});
  partition.removing = Ids({1});
  const PartitionState before = partition;
  TryFinishMove(2, partition);
  EXPECT_EQ(partition, before) << "3 is not in sync";
  partition.isr = Ids({1, 2, 3});
  TryFinishMove(2, partition);
  EXPECT_THAT(partition.replicas,
              ElementsAre(BrokerId(1), BrokerId(2), BrokerId(3)))
      << "1 leads";
  partition.leader = BrokerId(3);
  TryFinishMove(2, partition);
  EXPECT_EQ(TextOf(partition), "isr 2 3, led by 3");
  EXPECT_THAT(partition.replicas, ElementsAre(BrokerId(2), BrokerId(3)));
  EXPECT_THAT(partition.adding, IsEmpty());
  EXPECT_THAT(partition.removing, IsEmpty());
}

TEST(ReplicaRules, TheSettingsOfTheTopicCountFromLevelThreeOn) {
  for (const int32_t level : {2, 3}) {
    ImageBuilder builder(level);
    builder.Broker(1).Broker(2).Broker(3).Topic("t", {{1, 2, 3}});
    const std::string topic = TestId(1).ToString();
    builder.Set(ConfigScope::kTopic, topic, "min.insync.replicas", "2");
    builder.Set(ConfigScope::kTopic, topic, "unclean.leader.election.enable",
                "true");
    ElectionSettings settings(builder.image());
    EXPECT_EQ(settings.MinInSync(TestId(1), FirstPartition(builder)),
              level == 3 ? 2 : 1);
    EXPECT_EQ(settings.AllowsUnclean(TestId(1)), level == 3);
  }
}

}  // namespace
}  // namespace barnabas::planner
