#include "controller/planner/isr_planner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "metadata/image/broker_state.h"
#include "metadata/image/features.h"
#include "tests/controller/planner/partition_text.h"
#include "tests/controller/planner/replan.h"

namespace barnabas::planner {
namespace {

using image::ImageBuilder;
using image::TestId;
using internal::v1::AlterPartitionsRequest;
using internal::v1::PartitionProposal;
using support::HasErrorCode;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

int64_t EpochOf(const ImageBuilder& builder, int32_t broker) {
  return builder.image().FindBroker(BrokerId(broker))->epoch.value();
}

// A proposal for the first partition with its present epochs.
PartitionProposal Proposal(const ImageBuilder& builder) {
  PartitionProposal proposal;
  proposal.set_topic_id(TestId(1).ToString());
  proposal.set_leader_epoch(FirstPartition(builder).leader_epoch.value());
  proposal.set_partition_epoch(FirstPartition(builder).partition_epoch.value());
  return proposal;
}

PartitionProposal InSync(const ImageBuilder& builder,
                         const std::vector<int32_t>& members) {
  PartitionProposal proposal = Proposal(builder);
  for (int32_t id : members) {
    internal::v1::ReplicaIncarnation* member = proposal.add_isr();
    member->set_broker_id(id);
    member->set_broker_epoch(EpochOf(builder, id));
  }
  return proposal;
}

PartitionProposal Successor(const ImageBuilder& builder, int32_t broker) {
  PartitionProposal proposal = Proposal(builder);
  proposal.set_successor(broker);
  return proposal;
}

PartitionProposal LogLost(const ImageBuilder& builder) {
  PartitionProposal proposal = Proposal(builder);
  proposal.set_log_lost(true);
  return proposal;
}

AlterPartitionsRequest From(const ImageBuilder& builder, int32_t broker,
                            const std::vector<PartitionProposal>& proposals) {
  AlterPartitionsRequest request;
  request.set_broker_id(broker);
  request.set_broker_epoch(EpochOf(builder, broker));
  for (const PartitionProposal& proposal : proposals) {
    *request.add_proposals() = proposal;
  }
  return request;
}

// Carries out the proposals and returns their error codes.
std::vector<v1::ErrorCode> Propose(
    ImageBuilder& builder, int32_t broker,
    const std::vector<PartitionProposal>& proposals) {
  const auto planned =
      PlanAlterPartitions(ContextOf(builder), From(builder, broker, proposals));
  EXPECT_OK(planned);
  if (!planned.ok()) return {};
  if (!planned->records.empty()) Apply(planned->records, builder);
  std::vector<v1::ErrorCode> codes;
  for (const auto& result : planned->response.results()) {
    codes.push_back(result.error().code());
  }
  return codes;
}

constexpr v1::ErrorCode kDone = v1::ERROR_CODE_UNSPECIFIED;

TEST(IsrPlanner, TheLeaderShrinksAndGrowsTheIsr) {
  ImageBuilder builder = ReplicatedCluster();
  EXPECT_THAT(Propose(builder, 1, {InSync(builder, {1})}), ElementsAre(kDone));
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 1, eligible 2 3, led by 1");
  EXPECT_THAT(Propose(builder, 1, {InSync(builder, {3, 1})}),
              ElementsAre(kDone));
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 1 3, led by 1");
  EXPECT_EQ(FirstPartition(builder).leader_epoch, LeaderEpoch(0));
  EXPECT_EQ(FirstPartition(builder).partition_epoch, PartitionEpoch(2));
}

TEST(IsrPlanner, SeveralProposalsBuildOnEachOther) {
  ImageBuilder builder = ReplicatedCluster();
  PartitionProposal second = InSync(builder, {1, 2, 3});
  second.set_partition_epoch(1);
  PartitionProposal third = Successor(builder, 2);
  third.set_partition_epoch(2);
  PartitionProposal late = third;
  late.set_successor(3);
  EXPECT_THAT(
      Propose(builder, 1, {InSync(builder, {1, 2}), second, third, late}),
      ElementsAre(kDone, kDone, kDone, v1::ERROR_CODE_FENCED_LEADER_EPOCH));
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 1 2 3, led by 2");
  EXPECT_EQ(FirstPartition(builder).leader_epoch, LeaderEpoch(1));
  EXPECT_EQ(FirstPartition(builder).partition_epoch, PartitionEpoch(3));
}

TEST(IsrPlanner, ARepeatedProposalSucceedsWithoutAChange) {
  ImageBuilder builder = ReplicatedCluster();
  const PartitionProposal shrink = InSync(builder, {1, 2});
  EXPECT_THAT(Propose(builder, 1, {shrink}), ElementsAre(kDone));
  const PartitionProposal yield = Successor(builder, 2);
  EXPECT_THAT(Propose(builder, 1, {shrink, yield}), ElementsAre(kDone, kDone));
  const LogIndex version = builder.image().version();
  EXPECT_THAT(Propose(builder, 1, {yield}), ElementsAre(kDone));
  EXPECT_EQ(builder.image().version(), version);
  PartitionProposal other = yield;
  other.set_successor(1);
  EXPECT_THAT(Propose(builder, 1, {other}),
              ElementsAre(v1::ERROR_CODE_FENCED_LEADER_EPOCH));
}

TEST(IsrPlanner, AnUnchangedIsrEndsEarlierProposals) {
  ImageBuilder builder = ReplicatedCluster();
  const PartitionProposal in_doubt = InSync(builder, {1, 2});
  EXPECT_THAT(Propose(builder, 1, {InSync(builder, {1, 2, 3})}),
              ElementsAre(kDone));
  EXPECT_EQ(FirstPartition(builder).partition_epoch, PartitionEpoch(1));
  EXPECT_THAT(Propose(builder, 1, {in_doubt}),
              ElementsAre(v1::ERROR_CODE_VERSION_MISMATCH));
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 1 2 3, led by 1");
}

TEST(IsrPlanner, InvalidProposalsAreRefusedWithTheirReason) {
  ImageBuilder builder = ReplicatedCluster();
  builder.Broker(4);
  SetRoles({{1, 2}, {}, 1}, builder);
  builder.Add([&](internal::v1::ClusterRecord& record) {
    record.mutable_broker_change()->set_broker_id(3);
    record.mutable_broker_change()->set_broker_epoch(EpochOf(builder, 3));
    record.mutable_broker_change()->set_fenced(true);
  });
  PartitionProposal no_topic = InSync(builder, {1});
  no_topic.set_topic_id(TestId(9).ToString());
  PartitionProposal no_partition = InSync(builder, {1});
  no_partition.set_partition(7);
  PartitionProposal old_leader = InSync(builder, {1});
  old_leader.set_leader_epoch(old_leader.leader_epoch() - 1);
  PartitionProposal old_isr = InSync(builder, {1});
  old_isr.set_partition_epoch(0);
  PartitionProposal restarted = InSync(builder, {1, 2});
  restarted.mutable_isr(1)->set_broker_epoch(1);
  struct Case {
    PartitionProposal proposal;
    v1::ErrorCode code;
  };
  const std::vector<Case> cases = {
      {no_topic, v1::ERROR_CODE_UNKNOWN_TOPIC},
      {no_partition, v1::ERROR_CODE_UNKNOWN_PARTITION},
      {old_leader, v1::ERROR_CODE_FENCED_LEADER_EPOCH},
      {old_isr, v1::ERROR_CODE_VERSION_MISMATCH},
      {restarted, v1::ERROR_CODE_INELIGIBLE_REPLICA},
      {InSync(builder, {1, 4}), v1::ERROR_CODE_INELIGIBLE_REPLICA},
      {InSync(builder, {1, 3}), v1::ERROR_CODE_INELIGIBLE_REPLICA},
      {InSync(builder, {2}), v1::ERROR_CODE_INVALID_REQUEST},
      {InSync(builder, {1, 1}), v1::ERROR_CODE_INVALID_REQUEST},
      {Proposal(builder), v1::ERROR_CODE_INVALID_REQUEST},
      {Successor(builder, 3), v1::ERROR_CODE_INELIGIBLE_REPLICA},
  };
  const LogIndex version = builder.image().version();
  for (const Case& each : cases) {
    EXPECT_THAT(Propose(builder, 1, {each.proposal}), ElementsAre(each.code))
        << each.proposal.ShortDebugString();
  }
  EXPECT_THAT(Propose(builder, 2, {InSync(builder, {1, 2})}),
              ElementsAre(v1::ERROR_CODE_NOT_LEADER));
  EXPECT_EQ(builder.image().version(), version);
}

TEST(IsrPlanner, AStoppingBrokerStaysInSyncButDoesNotJoin) {
  ImageBuilder builder = ReplicatedCluster();
  SetRoles({{1, 2}, {}, 1}, builder);
  for (const int32_t id : {2, 3}) {
    builder.Add([&](internal::v1::ClusterRecord& record) {
      record.mutable_broker_change()->set_broker_id(id);
      record.mutable_broker_change()->set_broker_epoch(EpochOf(builder, id));
      record.mutable_broker_change()->set_stopping(true);
    });
  }
  EXPECT_THAT(Propose(builder, 1, {InSync(builder, {1, 2, 3})}),
              ElementsAre(v1::ERROR_CODE_INELIGIBLE_REPLICA));
  EXPECT_THAT(Propose(builder, 1, {InSync(builder, {1, 2})}),
              ElementsAre(kDone));
  EXPECT_THAT(Propose(builder, 1, {Successor(builder, 2)}),
              ElementsAre(v1::ERROR_CODE_INELIGIBLE_REPLICA));
}

TEST(IsrPlanner, ABrokerWithoutItsLogHandsOver) {
  ImageBuilder builder = ReplicatedCluster();
  EXPECT_THAT(Propose(builder, 1, {LogLost(builder)}), ElementsAre(kDone));
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 2 3, led by 2");
  EXPECT_THAT(Propose(builder, 3, {LogLost(builder)}), ElementsAre(kDone));
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 2, led by 2");
  EXPECT_EQ(FirstPartition(builder).leader_epoch, LeaderEpoch(1));
  const LogIndex version = builder.image().version();
  EXPECT_THAT(Propose(builder, 2, {LogLost(builder)}), ElementsAre(kDone));
  EXPECT_THAT(Propose(builder, 3, {LogLost(builder)}), ElementsAre(kDone));
  EXPECT_EQ(builder.image().version(), version) << "2 is the last one";
}

// The broker empties its log when it sees a later epoch than the accepted one.
TEST(IsrPlanner, AnotherChangeDoesNotCountAsTheReportOfALostLog) {
  ImageBuilder builder(image::kLogComparisonLevel);
  builder.Broker(1).Broker(2).Broker(3).Topic("t", {{1, 2, 3}});
  const PartitionProposal late = LogLost(builder);
  ASSERT_THAT(Propose(builder, 1, {InSync(builder, {1, 2})}),
              ElementsAre(kDone));
  EXPECT_THAT(Propose(builder, 3, {late}),
              ElementsAre(v1::ERROR_CODE_VERSION_MISMATCH));
  const PartitionProposal joins = InSync(builder, {1, 2, 3});
  EXPECT_THAT(Propose(builder, 3, {LogLost(builder)}), ElementsAre(kDone));
  EXPECT_THAT(Propose(builder, 1, {joins}),
              ElementsAre(v1::ERROR_CODE_VERSION_MISMATCH));
}

TEST(IsrPlanner, FollowersThatCannotReachTheirLeaderReplaceIt) {
  ImageBuilder builder = ReplicatedCluster();
  SetRoles({{1, 2}, {}, 1}, builder);
  for (const bool reachable : {false, true}) {
    PlanContext context = ContextOf(builder);
    context.may_depose = [&](const TopicPartition&, BrokerId follower,
                             BrokerId leader) {
      return !reachable && follower == BrokerId(2) && leader == BrokerId(1);
    };
    ASSERT_OK_AND_ASSIGN(
        const auto planned,
        PlanAlterPartitions(context, From(builder, 1, {InSync(builder, {1})})));
    ImageBuilder after = builder;
    Apply(planned.records, after);
    EXPECT_EQ(planned.response.results(0).error().code(),
              reachable ? kDone : v1::ERROR_CODE_FENCED_LEADER_EPOCH);
    EXPECT_EQ(TextOf(FirstPartition(after)),
              reachable ? "isr 1, eligible 2, led by 1"
                        : "isr 2, eligible 1, led by 2");
  }
}

TEST(IsrPlanner, TheLeaderOfAMovedPartitionIsAskedToHandOver) {
  ImageBuilder builder = ReplicatedCluster();
  SetRoles({{1, 2}, {}, 1}, builder);
  builder.Add([](internal::v1::ClusterRecord& record) {
    auto* change = record.mutable_partition_change();
    change->set_topic_id(TestId(1).ToString());
    change->set_has_reassignment(true);
    change->add_adding(3);
    change->add_removing(1);
  });
  ASSERT_OK_AND_ASSIGN(
      const auto planned,
      PlanAlterPartitions(ContextOf(builder),
                          From(builder, 1, {InSync(builder, {1, 2, 3})})));
  Apply(planned.records, builder);
  ASSERT_EQ(planned.yields.size(), 1u);
  EXPECT_EQ(planned.yields[0].successor(), 2);
  EXPECT_THAT(Propose(builder, 1, {Successor(builder, 2)}), ElementsAre(kDone));
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 2 3, led by 2");
  EXPECT_THAT(FirstPartition(builder).replicas,
              ElementsAre(BrokerId(2), BrokerId(3)));
}

TEST(IsrPlanner, OnlyInSyncReplicasHaveConfirmedThatTheySynced) {
  ImageBuilder builder = ReplicatedCluster();
  SetRoles({{1}, {2}, 1}, builder);
  PartitionProposal proposal = InSync(builder, {1});
  proposal.set_synced(true);
  EXPECT_THAT(Propose(builder, 1, {proposal}), ElementsAre(kDone));
  EXPECT_TRUE(FirstPartition(builder).synced);
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 1, led by 1");
}

TEST(IsrPlanner, LogsOfTopicsWithFlushOsAreNotTrustedAfterACrash) {
  ImageBuilder builder = ReplicatedCluster();
  builder.Set(image::ConfigScope::kTopic, TestId(1).ToString(), "flush", "os");
  SetRoles({{1}, {}, 1}, builder);
  PartitionProposal proposal = InSync(builder, {1, 2});
  proposal.set_synced(true);
  EXPECT_THAT(Propose(builder, 1, {proposal}), ElementsAre(kDone));
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 1 2, led by 1");
  EXPECT_FALSE(FirstPartition(builder).synced);
}

TEST(IsrPlanner, RefusesOldBrokersAndOldClusters) {
  ImageBuilder builder = ReplicatedCluster();
  AlterPartitionsRequest request = From(builder, 1, {});
  request.set_broker_epoch(0);
  EXPECT_THAT(PlanAlterPartitions(ContextOf(builder), request),
              HasErrorCode(ErrorCode::kStaleBrokerEpoch));
  request.set_broker_id(9);
  EXPECT_THAT(PlanAlterPartitions(ContextOf(builder), request),
              HasErrorCode(ErrorCode::kBrokerNotRegistered));
  ImageBuilder old(2);
  old.Broker(1);
  EXPECT_THAT(PlanAlterPartitions(ContextOf(old), From(old, 1, {})),
              HasErrorCode(ErrorCode::kUnsupportedFeature));
}

}  // namespace
}  // namespace barnabas::planner
