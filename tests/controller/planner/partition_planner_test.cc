#include "controller/planner/partition_planner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "tests/controller/planner/partition_text.h"
#include "tests/controller/planner/replan.h"

namespace barnabas::planner {
namespace {

using image::ImageBuilder;
using image::TestId;
using support::HasErrorCode;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

ManualAssignment Lists(const std::vector<std::vector<int32_t>>& lists) {
  ManualAssignment manual;
  for (const auto& list : lists) {
    v1::ReplicaAssignment* added = manual.Add();
    for (int32_t id : list) added->add_brokers(id);
  }
  return manual;
}

const image::PartitionState& First(const ImageBuilder& builder) {
  return *builder.image().FindPartition({TestId(1), PartitionIndex(0)});
}

TEST(PartitionPlanner, ReplicasGoToLiveBrokersOnly) {
  ImageBuilder builder;
  builder.Broker(100).FencedBroker(101).Broker(102);
  ASSERT_OK_AND_ASSIGN(const placement::Assignment assignment,
                       PlaceReplicas(builder.image(), 4, 2, 9));
  for (const auto& replicas : assignment) {
    EXPECT_THAT(replicas,
                ::testing::UnorderedElementsAre(BrokerId(100), BrokerId(102)));
  }
}

TEST(PartitionPlanner, ABrokerThatIsDownGetsTheReplicasThatNeedIt) {
  ImageBuilder builder;
  builder.Broker(100).FencedBroker(101).Broker(102);
  ASSERT_OK_AND_ASSIGN(const placement::Assignment assignment,
                       PlaceReplicas(builder.image(), 4, 3, 9));
  for (const auto& replicas : assignment)
    EXPECT_EQ(replicas.back(), BrokerId(101));
  EXPECT_EQ(PlaceReplicas(builder.image(), 1, 4, 9).status().message(),
            "replication factor 4 > 2 live brokers and 1 that is down");
}

TEST(PartitionPlanner, FactorsAreBoundedByLiveBrokers) {
  ImageBuilder builder;
  EXPECT_THAT(PlaceReplicas(builder.image(), 1, 1, 1),
              HasErrorCode(ErrorCode::kBrokerNotAvailable));
  builder.Broker(100);
  const auto refused = PlaceReplicas(builder.image(), 1, 2, 1);
  EXPECT_THAT(refused, HasErrorCode(ErrorCode::kInvalidReplicationFactor));
  EXPECT_EQ(std::string(refused.status().message()),
            "replication factor 2 > 1 live broker");
  EXPECT_THAT(PlaceReplicas(builder.image(), 1, 0, 1),
              HasErrorCode(ErrorCode::kInvalidReplicationFactor));
  EXPECT_THAT(PlaceReplicas(builder.image(), 1, 17, 1),
              HasErrorCode(ErrorCode::kInvalidReplicationFactor));
}

TEST(PartitionPlanner, ListsGivenByHandAreChecked) {
  ImageBuilder builder;
  builder.Broker(100).Broker(101).FencedBroker(102);
  const image::ClusterImage& image = builder.image();
  EXPECT_OK(CheckAssignment(image, Lists({{100, 101}, {101, 102}})));
  const std::vector<std::pair<std::vector<std::vector<int32_t>>, std::string>>
      cases = {{{{100, 100}}, "broker 100 twice"},
               {{{100, 199}}, "broker 199, which is not registered"},
               {{{102}}, "name no live broker"},
               {{{100}, {100, 101}}, "list 1 has 2 replicas, list 0 has 1"},
               {{{}}, "list 0 has 0 replicas"}};
  for (const auto& [lists, message] : cases) {
    const auto result = CheckAssignment(image, Lists(lists));
    EXPECT_THAT(result, HasErrorCode(ErrorCode::kInvalidReplicaAssignment));
    EXPECT_THAT(std::string(result.status().message()), HasSubstr(message));
  }
}

TEST(PartitionPlanner, ANewPartitionIsLedByItsFirstLiveReplica) {
  ImageBuilder builder;
  builder.FencedBroker(100).Broker(101).Broker(102);
  const auto record =
      NewPartition(builder.image(), TestId(1), PartitionIndex(4),
                   {BrokerId(100), BrokerId(101), BrokerId(102)}, 16, true);
  EXPECT_EQ(record.partition().partition(), 4);
  EXPECT_EQ(record.partition().leader(), 101);
  EXPECT_THAT(record.partition().isr(), ElementsAre(101, 102));
  EXPECT_THAT(record.partition().replicas(), ElementsAre(100, 101, 102));
}

TEST(PartitionPlanner, WhereNothingIsCopiedTheLeaderAloneIsInSync) {
  ImageBuilder builder;
  builder.FencedBroker(100).Broker(101).Broker(102);
  const auto record =
      NewPartition(builder.image(), TestId(1), PartitionIndex(0),
                   {BrokerId(100), BrokerId(101), BrokerId(102)}, 1, true);
  EXPECT_EQ(record.partition().leader(), 101);
  EXPECT_THAT(record.partition().isr(), ElementsAre(101));
  EXPECT_THAT(record.partition().replicas(), ElementsAre(100, 101, 102));
}

ImageBuilder& SetDraining(ImageBuilder& builder, int32_t id) {
  return builder.Add([&](internal::v1::ClusterRecord& record) {
    record.mutable_broker_change()->set_broker_id(id);
    record.mutable_broker_change()->set_broker_epoch(
        builder.image().FindBroker(BrokerId(id))->epoch.value());
    record.mutable_broker_change()->set_draining(true);
  });
}

TEST(PartitionPlanner, DrainingBrokersGetNoReplicas) {
  ImageBuilder builder;
  builder.Broker(100).Broker(101);
  SetDraining(builder, 101);
  ASSERT_OK_AND_ASSIGN(const placement::Assignment assignment,
                       PlaceReplicas(builder.image(), 4, 1, 9));
  for (const auto& replicas : assignment) {
    EXPECT_THAT(replicas, ElementsAre(BrokerId(100)));
  }
  const auto refused = PlaceReplicas(builder.image(), 1, 2, 1);
  EXPECT_THAT(refused, HasErrorCode(ErrorCode::kInvalidReplicationFactor));
  EXPECT_EQ(std::string(refused.status().message()),
            "replication factor 2 > 1 live broker that takes replicas (1 more "
            "drains)");
  EXPECT_THAT(CheckAssignment(builder.image(), Lists({{100, 101}})),
              HasErrorCode(ErrorCode::kInvalidReplicaAssignment));
  SetDraining(builder, 100);
  EXPECT_THAT(PlaceReplicas(builder.image(), 1, 1, 1),
              HasErrorCode(ErrorCode::kBrokerNotAvailable));
}

TEST(PartitionPlanner, OneThatDrainsLeadsOnlyWhereNobodyElseMay) {
  ImageBuilder builder;
  builder.Broker(100).Broker(101).Broker(102);
  builder.Topic("a", {{100, 101, 102}});
  SetDraining(builder, 101);
  Records records;
  PlanLeaving(builder.image(), BrokerId(100), LogState::kComplete, records);
  Apply(records, builder);
  EXPECT_EQ(First(builder).leader, BrokerId(102)) << "101 is next, but drains";
  records.clear();
  PlanLeaving(builder.image(), BrokerId(102), LogState::kComplete, records);
  Apply(records, builder);
  EXPECT_EQ(First(builder).leader, BrokerId(101)) << "better than nobody";
}

TEST(PartitionPlanner, ALeavingLeaderIsFollowedByOneInSync) {
  ImageBuilder builder;
  builder.Broker(100).Broker(101).Topic("a", {{100, 101}});
  Records records;
  PlanLeaving(builder.image(), BrokerId(100), LogState::kComplete, records);
  Apply(records, builder);
  EXPECT_EQ(First(builder).leader, BrokerId(101));
  EXPECT_EQ(First(builder).leader_epoch, LeaderEpoch(1));
  EXPECT_THAT(First(builder).isr, ElementsAre(BrokerId(101)));
}

TEST(PartitionPlanner, ALeavingFollowerCostsNoLeaderEpoch) {
  ImageBuilder builder;
  builder.Broker(100).Broker(101).Topic("a", {{100, 101}});
  Records records;
  PlanLeaving(builder.image(), BrokerId(101), LogState::kComplete, records);
  Apply(records, builder);
  EXPECT_EQ(First(builder).leader, BrokerId(100));
  EXPECT_EQ(First(builder).leader_epoch, LeaderEpoch(0));
  EXPECT_EQ(First(builder).partition_epoch, PartitionEpoch(1));
}

TEST(PartitionPlanner, TheLastInSyncStaysAsLastKnownLeader) {
  ImageBuilder builder;
  builder.Broker(100).Topic("a", {{100}});
  Records records;
  PlanLeaving(builder.image(), BrokerId(100), LogState::kComplete, records);
  Apply(records, builder);
  EXPECT_FALSE(First(builder).HasLeader());
  EXPECT_EQ(First(builder).leader_epoch, LeaderEpoch(1));
  EXPECT_THAT(First(builder).isr, ElementsAre(BrokerId(100)));
  records.clear();
  PlanLeaving(builder.image(), BrokerId(100), LogState::kComplete, records);
  EXPECT_THAT(records, IsEmpty()) << "it left already";
}

TEST(PartitionPlanner, AReturningLastKnownLeaderIsElectedWithTheNextEpoch) {
  ImageBuilder builder;
  builder.Broker(100).Topic("a", {{100}});
  Records records;
  PlanLeaving(builder.image(), BrokerId(100), LogState::kComplete, records);
  Apply(records, builder);
  records.clear();
  PlanReturning(builder.image(), BrokerId(100), records);
  Apply(records, builder);
  EXPECT_EQ(First(builder).leader, BrokerId(100));
  EXPECT_EQ(First(builder).leader_epoch, LeaderEpoch(2));
}

TEST(PartitionPlanner, AReturningReplicaThatIsNotInSyncIsNotElected) {
  ImageBuilder builder;
  builder.Broker(100).Broker(101).Topic("a", {{100, 101}});
  Records records;
  PlanLeaving(builder.image(), BrokerId(101), LogState::kComplete, records);
  Apply(records, builder);
  records.clear();
  PlanLeaving(builder.image(), BrokerId(100), LogState::kComplete, records);
  Apply(records, builder);
  records.clear();
  PlanReturning(builder.image(), BrokerId(101), records);
  // 100 is not fenced in this image, so it is elected.
  ASSERT_EQ(records.size(), 1u);
  EXPECT_EQ(records[0].partition_change().leader(), 100);
}

void Leave(ImageBuilder& builder, int32_t broker,
           LogState logs = LogState::kComplete) {
  Records records;
  PlanLeaving(builder.image(), BrokerId(broker), logs, records);
  records.emplace_back().mutable_broker_change()->set_broker_id(broker);
  records.back().mutable_broker_change()->set_broker_epoch(
      builder.image().FindBroker(BrokerId(broker))->epoch.value());
  records.back().mutable_broker_change()->set_fenced(true);
  Apply(records, builder);
}

void Return(ImageBuilder& builder, int32_t broker) {
  Records records;
  records.emplace_back().mutable_broker_change()->set_broker_id(broker);
  records.back().mutable_broker_change()->set_broker_epoch(
      builder.image().FindBroker(BrokerId(broker))->epoch.value());
  records.back().mutable_broker_change()->set_fenced(false);
  PlanReturning(builder.image(), BrokerId(broker), records);
  Apply(records, builder);
}

TEST(PartitionPlanner, AtLevelThreeNewPartitionsAreSynced) {
  const ImageBuilder builder = ReplicatedCluster();
  for (const bool synced : {true, false}) {
    const auto record = NewPartition(
        builder.image(), TestId(1), PartitionIndex(1), Ids({1, 2}), 16, synced);
    EXPECT_EQ(record.partition().synced(), synced);
  }
}

TEST(PartitionPlanner, EligibleReplicasLeadWhenTheIsrIsDown) {
  ImageBuilder builder = ReplicatedCluster();
  Leave(builder, 1);
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 2 3, led by 2");
  Leave(builder, 2);
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 3, eligible 2, led by 3");
  Leave(builder, 3);
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 3, eligible 2");
  Return(builder, 1);
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 3, eligible 2")
      << "1 may lack records";
  Return(builder, 2);
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 2, eligible 3, led by 2");
  EXPECT_EQ(FirstPartition(builder).leader_epoch, LeaderEpoch(4));
}

TEST(PartitionPlanner, AnyReplicaLeadsWhereTheTopicAllowsLosses) {
  ImageBuilder builder = ReplicatedCluster();
  builder.Set(image::ConfigScope::kTopic, TestId(1).ToString(),
              "unclean.leader.election.enable", "true");
  SetRoles({{1}, {}, 1}, builder);
  Leave(builder, 2);
  Leave(builder, 1);
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 3, led by 3");
  Leave(builder, 3);
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 3");
  Return(builder, 2);
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 2, led by 2");
}

TEST(PartitionPlanner, ALogWithoutProofIsNotEligible) {
  struct Case {
    Roles before;
    LogState logs;
    std::string after;
  };
  const std::vector<Case> cases = {
      {{{1}, {2}}, LogState::kComplete, "isr 1, eligible 2"},
      {{{1}, {2}}, LogState::kUnproven, "isr 2"},
      {{{2}, {1}}, LogState::kUnproven, "isr 2"},
      {{{1}, {2}, -1, true}, LogState::kUnproven, "isr 1, eligible 2"},
      {{{1}, {2}, -1, true}, LogState::kReplaced, "isr 2"},
      {{{1}}, LogState::kUnproven, "isr 1"},
  };
  for (const Case& each : cases) {
    ImageBuilder builder = ReplicatedCluster();
    Leave(builder, 3);
    Leave(builder, 2);
    Leave(builder, 1);
    SetRoles(each.before, builder);
    Leave(builder, 1, each.logs);
    EXPECT_EQ(TextOf(FirstPartition(builder)), each.after);
  }
}

// Replicas 1, 2 and 3, of which 3, the leader, and 2 are in sync.
image::PartitionState Led(BrokerId leader = BrokerId(3)) {
  image::PartitionState partition;
  partition.replicas = {BrokerId(1), BrokerId(2), BrokerId(3)};
  partition.isr = {BrokerId(3), BrokerId(2)};
  partition.leader = leader;
  return partition;
}

BrokerId HeirOf(const image::PartitionState& partition,
                const std::set<int32_t>& live) {
  ImageBuilder builder;
  builder.Broker(1).Broker(2).Broker(3);
  return ChooseNextLeader(builder.image(), partition, [&](BrokerId id) {
    return live.count(id.value()) != 0;
  });
}

TEST(PartitionPlanner, ALeaderThatMayLeadStays) {
  EXPECT_EQ(HeirOf(Led(), {1, 2, 3}), BrokerId(3));
}

TEST(PartitionPlanner, TheFirstAssignedReplicaInSyncLeadsNext) {
  EXPECT_EQ(HeirOf(Led(), {1, 2}), BrokerId(2));
  EXPECT_EQ(HeirOf(Led(kNoBroker), {1, 2, 3}), BrokerId(2));
}

TEST(PartitionPlanner, AReplicaThatIsNotInSyncNeverLeads) {
  EXPECT_EQ(HeirOf(Led(), {1}), kNoBroker);
  EXPECT_EQ(HeirOf(Led(BrokerId(1)), {1, 3}), BrokerId(3));
}

}  // namespace
}  // namespace barnabas::planner
