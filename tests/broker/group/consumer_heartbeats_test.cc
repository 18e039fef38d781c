// Tests the members that send ConsumerGroupHeartbeat.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "proto/kafka/consumer_protocol.h"
#include "tests/broker/group/consumer_heartbeat_fixture.h"

namespace barnabas::group {
namespace {

using kafka::Error;

TEST_F(ConsumerHeartbeatTest, G1APartitionMovesAfterItsOwnerReportsItGone) {
  const BeatAnswer first = Answer(JoinBeat("a"));
  EXPECT_EQ(Assigned(first), all_);
  EXPECT_EQ(first.heartbeat_interval_ms, 1000);
  EXPECT_FALSE(Answer(BeatOf("a", 1, all_)).assignment.has_value());
  const BeatAnswer second = Answer(JoinBeat("b"));
  EXPECT_EQ(second.member_epoch, 2);
  EXPECT_EQ(second.heartbeat_interval_ms, 100);
  EXPECT_EQ(Assigned(second), Indexes());
  const BeatAnswer revoked = Answer(BeatOf("a", 1));
  const Indexes kept = Assigned(revoked);
  EXPECT_EQ(revoked.member_epoch, 1);
  EXPECT_EQ(kept.size(), 2u);
  EXPECT_EQ(Answer(BeatOf("a", 1, all_)).member_epoch, 1);
  EXPECT_FALSE(Answer(BeatOf("b", 2)).assignment.has_value());
  EXPECT_EQ(Answer(BeatOf("a", 1, kept)).member_epoch, 2);
  EXPECT_EQ(View().group_state, "Reconciling");
  EXPECT_EQ(Assigned(Answer(BeatOf("b", 2))).size(), 2u);
  EXPECT_EQ(View().group_state, "Stable");
}

TEST_F(ConsumerHeartbeatTest, AMemberThatMissesAnswersIsNotFenced) {
  Answer(JoinBeat("a"));
  for (int32_t epoch = 3; epoch <= 5; epoch += 2) {
    Answer(JoinBeat("b"));
    EXPECT_EQ(Answer(BeatOf("b", -1)).member_epoch, -1);
    const BeatAnswer missed = Answer(BeatOf("a", 1, all_));
    EXPECT_EQ(missed.member_epoch, epoch);
    EXPECT_EQ(Assigned(missed), all_);
  }
  EXPECT_EQ(Refusal(BeatOf("a", 1)), ErrorCode::kFencedMemberEpoch);
  EXPECT_EQ(Refusal(BeatOf("a", 1, Indexes{9})), ErrorCode::kFencedMemberEpoch);
  EXPECT_EQ(Refusal(BeatOf("a", 6, all_)), ErrorCode::kFencedMemberEpoch);
  EXPECT_EQ(Refusal(BeatOf("b", 4)), ErrorCode::kUnknownMember);
}

TEST_F(ConsumerHeartbeatTest, AnAssignmentIsRepeatedUntilItIsConfirmed) {
  Answer(JoinBeat("a"));
  Answer(BeatOf("a", 1, all_));
  Answer(JoinBeat("b"));
  const Indexes kept = Assigned(Answer(BeatOf("a", 1)));
  EXPECT_FALSE(Answer(BeatOf("a", 1)).assignment.has_value());
  Pass(1);
  EXPECT_EQ(Assigned(Answer(BeatOf("a", 1))), kept);
  ASSERT_EQ(Answer(BeatOf("a", 1, kept)).member_epoch, 2);
  const Indexes moved = Assigned(Answer(BeatOf("b", 2)));
  Pass(1);
  EXPECT_FALSE(Answer(BeatOf("a", 2)).assignment.has_value());
  EXPECT_EQ(Assigned(Answer(BeatOf("b", 2))), moved);
}

TEST_F(ConsumerHeartbeatTest, PartitionsThatAMemberNeverGotAreReleasedAtOnce) {
  Answer(JoinBeat("a"));
  Answer(JoinBeat("b"));
  EXPECT_EQ(Answer(JoinBeat("a")).member_epoch, 2);
  EXPECT_EQ(Assigned(Answer(BeatOf("b", 2))).size(), 2u);
}

TEST_F(ConsumerHeartbeatTest, APatternMatchesInternalTopicsAsInKafka) {
  AddTopic("__consumer_offsets", 2);
  Beat beat = JoinBeat("a");
  beat.subscribed_topic_names->clear();
  beat.subscribed_topic_regex = "__cons.*";
  EXPECT_EQ(Assigned(Answer(beat)), (Indexes{0, 1}));
}

TEST_F(ConsumerHeartbeatTest, AGrpcMemberSharesTheGroup) {
  Join(1, "grpc");
  Answer(JoinBeat("a"));
  CommitAll(1, 1, 70);
  Release(1);
  EXPECT_EQ(Assigned(Answer(BeatOf("a", 2))).size(), 2u);
  EXPECT_EQ(Ask<KafkaOffsets>(KafkaOffsetLookup{"g", {"a", "", 2}}, 9)
                .offsets.at(3)
                .offset(),
            70);
  EXPECT_THAT(Described().protocols(),
              testing::ElementsAre(v1::GROUP_PROTOCOL_GRPC,
                                   v1::GROUP_PROTOCOL_KAFKA_CONSUMER));
  const auto old_view =
      Ask<kafka::DescribeGroupsResponse::Group>(ClassicGroupLookup{"g"}, 5);
  for (const auto& member : old_view.members) {
    EXPECT_EQ(kafka::DecodeConsumerBytes<kafka::ConsumerSubscription>(
                  member.member_metadata)
                  .value()
                  .user_data,
              "");
    EXPECT_EQ(kafka::DecodeConsumerBytes<kafka::ConsumerAssignment>(
                  member.member_assignment)
                  .value()
                  .user_data,
              "");
  }
  EXPECT_EQ(kafka::DecodeConsumerBytes<kafka::ConsumerAssignment>(
                old_view.members.at(1).member_assignment)
                .value()
                .assigned_partitions.at(0)
                .partitions.size(),
            2u);
  EXPECT_EQ(Refusal(BeatOf("grpc", 2)), ErrorCode::kUnknownMember);
  EXPECT_EQ(Refusal(JoinBeat("grpc")), ErrorCode::kInvalidRequest);
  Answer(BeatOf("a", -1));
  EXPECT_EQ(Has(1), 4);
}

TEST_F(ConsumerHeartbeatTest, G4OnlyThePresentEpochCommitsAnyPartition) {
  Beat idle = JoinBeat("a");
  idle.subscribed_topic_names = {"missing", "no such name"};
  Answer(idle);
  EXPECT_TRUE(CommitAs({"a", "", 1}).refused.empty());
  Answer(JoinBeat("b"));
  Answer(BeatOf("a", 1));
  EXPECT_EQ(CommitAs({"a", "", 2}).refused.size(), 0);
  EXPECT_EQ(CommitAs({"a", "", 1}).refused.size(), 4);
  EXPECT_EQ(CommitAs({"b", "", 3}).error_code, Error::kStaleMemberEpoch);
  EXPECT_EQ(CommitAs({"b", "", 2}, 5, 8).error_code,
            Error::kUnsupportedVersion);
  EXPECT_EQ(CommitAs({}).error_code, Error::kUnknownMemberId);
  EXPECT_EQ(
      Ask<KafkaOffsets>(KafkaOffsetLookup{"g", {"a", "", 1}}, 9).error_code,
      Error::kStaleMemberEpoch);
}

TEST_F(ConsumerHeartbeatTest, AStaticMemberIsReplacedOnlyAfterItHasLeft) {
  Answer(JoinBeat("a", "pod"));
  MoveCoordinator();
  EXPECT_EQ(Refusal(JoinBeat("b", "pod")), ErrorCode::kUnreleasedInstanceId);
  Beat leave = BeatOf("a", kAwayMemberEpoch);
  leave.instance_id = "pod";
  Answer(leave);
  MoveCoordinator();
  EXPECT_EQ(View().members.at(0).member_epoch, kAwayMemberEpoch);
  const BeatAnswer successor = Answer(JoinBeat("b", "pod"));
  EXPECT_EQ(successor.member_epoch, 1);
  EXPECT_EQ(Assigned(successor), all_);
  EXPECT_EQ(Refusal(leave), ErrorCode::kMemberReplaced);
}

TEST_F(ConsumerHeartbeatTest, ASilentMemberIsRemovedAfter45Seconds) {
  Answer(JoinBeat("a"));
  Pass(44);
  EXPECT_EQ(View().members.size(), 1u);
  Pass(1);
  EXPECT_EQ(View().group_state, "Empty");
  EXPECT_EQ(Described().rebalances(1).reason(), "member a was silent for 45s");
}

TEST_F(ConsumerHeartbeatTest, NullFieldsAreUnchanged) {
  AddTopic("refunds", 1);
  Answer(JoinBeat("a"));
  Beat pattern = BeatOf("a", 1);
  pattern.subscribed_topic_regex = "ref.*";
  EXPECT_EQ(Answer(pattern).assignment.value().topic_partitions.size(), 2u);
  pattern.member_epoch = 2;
  pattern.subscribed_topic_regex = "(";
  EXPECT_EQ(Refusal(pattern), ErrorCode::kInvalidPattern);
  EXPECT_EQ(View().members.at(0).subscribed_topic_regex, "ref.*");
}

TEST_F(ConsumerHeartbeatTest, InvalidHeartbeatsAreRefused) {
  const auto refusal = [&](auto change) {
    Beat beat = JoinBeat("a");
    change(beat);
    return Refusal(beat);
  };
  constexpr ErrorCode kInvalid = ErrorCode::kInvalidRequest;
  EXPECT_EQ(refusal([](Beat& b) { b.group_id = ""; }), kInvalid);
  EXPECT_EQ(refusal([](Beat& b) { b.member_id = ""; }), kInvalid);
  EXPECT_EQ(refusal([](Beat& b) { b.member_id = "\xff"; }), kInvalid);
  EXPECT_EQ(refusal([](Beat& b) { b.member_epoch = -2; }), kInvalid);
  EXPECT_EQ(refusal([](Beat& b) { b.rebalance_timeout_ms = -1; }), kInvalid);
  EXPECT_EQ(refusal([](Beat& b) { b.topic_partitions.reset(); }), kInvalid);
  EXPECT_EQ(refusal([](Beat& b) { b.subscribed_topic_names.reset(); }),
            kInvalid);
  EXPECT_EQ(refusal([](Beat& b) { b.server_assignor = "x"; }),
            ErrorCode::kUnsupportedAssignor);
  EXPECT_EQ(refusal([](Beat& b) { b.member_epoch = 1; }),
            ErrorCode::kUnknownGroup);
  EXPECT_TRUE(rows_.empty());
  EXPECT_NE(Ask<BeatAnswer>(JoinBeat(""), 0).member_id.value(), "");
}

TEST_F(ConsumerHeartbeatTest, AClassicGroupRefusesIt) {
  Send(kafka::JoinGroupRequest{.group_id = "g",
                               .session_timeout_ms = 1000,
                               .protocol_type = "connect",
                               .protocols = {{"default", ""}}},
       0);
  EXPECT_EQ(Refusal(JoinBeat("a")), ErrorCode::kUnknownGroup);
  EXPECT_EQ(View().error_code, Error::kGroupIdNotFound);
}

}  // namespace
}  // namespace barnabas::group
