// Tests groups whose members differ in protocol or assignor, and the settings
// of groups.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "proto/kafka/consumer_protocol.h"
#include "tests/broker/group/consumer_heartbeat_fixture.h"

namespace barnabas::group {
namespace {

using kafka::Error;
using testing::ElementsAre;
using testing::HasSubstr;

class MixedGroupTest : public ConsumerHeartbeatTest {
 protected:
  MixedGroupTest() : ConsumerHeartbeatTest(image::kMixedGroupsLevel) {}

  kafka::JoinGroupRequest JoinOf(const KafkaSender& member,
                                 const Indexes& owned) const {
    kafka::CooperativeSubscription subscription;
    subscription.version = 1;
    subscription.topics = topics_;
    subscription.owned_partitions = {{"orders", owned}};
    return {
        .group_id = "g",
        .session_timeout_ms = 10000,
        .rebalance_timeout_ms = 5000,
        .member_id = member.member_id,
        .group_instance_id = NullIfEmpty(member.instance_id),
        .protocol_type = "consumer",
        .protocols = {{protocol_, kafka::EncodeConsumerBytes(subscription)}}};
  }
  // Updates the id and the generation of `member`.
  kafka::JoinGroupResponse Joins(KafkaSender& member,
                                 const Indexes& owned = {}) {
    auto answer = Ask<kafka::JoinGroupResponse>(JoinOf(member, owned), 9);
    if (answer.error_code == Error::kMemberIdRequired) {
      member.member_id = answer.member_id;
      answer = Ask<kafka::JoinGroupResponse>(JoinOf(member, owned), 9);
    }
    if (answer.error_code == Error::kNone)
      member = {answer.member_id, member.instance_id, answer.generation_id};
    return answer;
  }
  // A leader assigns `own` to itself.
  Indexes Syncs(const KafkaSender& member, const Indexes& own = {}) {
    const auto answer = Ask<kafka::SyncGroupResponse>(
        kafka::SyncGroupRequest{
            .group_id = "g",
            .generation_id = member.epoch,
            .member_id = member.member_id,
            .assignments = {{member.member_id,
                             kafka::EncodeConsumerBytes(
                                 kafka::ConsumerAssignment{
                                     0, {{"orders", own}}, user_data_})}}},
        5);
    EXPECT_EQ(answer.error_code, Error::kNone);
    const auto topics =
        kafka::DecodeConsumerBytes<kafka::ConsumerAssignment>(answer.assignment)
            .value()
            .assigned_partitions;
    return topics.empty() ? Indexes() : topics[0].partitions;
  }
  Error Beats(const KafkaSender& member) {
    return Ask<kafka::HeartbeatResponse>(
               kafka::HeartbeatRequest{"g", member.epoch, member.member_id,
                                       NullIfEmpty(member.instance_id)},
               4)
        .error_code;
  }
  void StartClassic() {
    Joins(old_);
    Syncs(old_, all_);
  }
  // `old_` and "new" have two partitions each, in epoch 2.
  void StartMixed() {
    StartClassic();
    Answer(JoinBeat("new"));
    Joins(old_);
    Syncs(old_);
    Answer(BeatOf("new", 2));
    ASSERT_EQ(View().group_state, "Stable");
  }
  std::string LastReason() {
    return Described().rebalances().rbegin()->reason();
  }

  KafkaSender old_;
  std::vector<std::string> topics_ = {"orders"};
  std::string protocol_ = "range";
  std::string user_data_;
};

TEST_F(MixedGroupTest, G1AnEagerMemberKeepsItsPartitionsUntilItJoins) {
  StartClassic();
  EXPECT_EQ(Assigned(Answer(JoinBeat("new"))), Indexes());
  MoveCoordinator();
  EXPECT_EQ(Beats(old_), Error::kRebalanceInProgress);
  EXPECT_EQ(CommitAs(old_, 5, 7).error_code, Error::kNone);
  const KafkaSender before = old_;
  EXPECT_EQ(Joins(old_).leader, "");
  EXPECT_EQ(Syncs(old_).size(), 2u);
  EXPECT_EQ(Assigned(Answer(BeatOf("new", 2))).size(), 2u);
  EXPECT_EQ(Beats(old_), Error::kNone);
  EXPECT_EQ(CommitAs(before).error_code, Error::kIllegalGeneration);
  EXPECT_THAT(Described().protocols(),
              ElementsAre(v1::GROUP_PROTOCOL_KAFKA_CONSUMER,
                          v1::GROUP_PROTOCOL_KAFKA_CLASSIC));
  EXPECT_EQ(View().members.at(0).member_type, 0);
}

TEST_F(MixedGroupTest, G1ACooperativeMemberReleasesWithItsSecondJoin) {
  StartClassic();
  Join(1, "grpc");
  Joins(old_, all_);
  const Indexes kept = Syncs(old_);
  EXPECT_EQ(kept.size(), 2u);
  EXPECT_EQ(Has(1), 0);
  Joins(old_, kept);
  EXPECT_EQ(Syncs(old_), kept);
  EXPECT_EQ(Has(1), 2);
}

TEST_F(MixedGroupTest, G1WhatTheLastClassicRebalanceTookAwayIsStillOwned) {
  StartClassic();
  Joins(old_, all_);
  Syncs(old_, {0, 1});
  Join(1, "grpc");
  EXPECT_EQ(Has(1), 0);
  Joins(old_, {0, 1});
  EXPECT_EQ(Has(1), 2);
}

TEST_F(MixedGroupTest, ANewClassicMemberJoinsAgainWhenItsTargetIsFree) {
  Join(1, "grpc");
  Joins(old_);
  EXPECT_EQ(Syncs(old_), Indexes());
  EXPECT_EQ(Beats(old_), Error::kNone);
  Release(1);
  EXPECT_EQ(Beats(old_), Error::kRebalanceInProgress);
  Joins(old_);
  EXPECT_EQ(Syncs(old_).size(), 2u);
}

TEST_F(MixedGroupTest, OthersWaitForTheEndOfAClassicRebalance) {
  Joins(old_);
  EXPECT_EQ(Answer(JoinBeat("new")).error_code,
            Error::kCoordinatorLoadInProgress);
  Join(1, "grpc");
  EXPECT_EQ(got_[1].failed.code(), v1::ERROR_CODE_COORDINATOR_NOT_AVAILABLE);
  Syncs(old_, all_);
  EXPECT_EQ(Answer(JoinBeat("new")).error_code, Error::kNone);
}

TEST_F(MixedGroupTest, G1OthersWaitForThePartitionsOfAClassicAssignment) {
  Joins(old_);
  Syncs(old_, {0, 99});
  EXPECT_EQ(Answer(JoinBeat("new")).error_code,
            Error::kCoordinatorLoadInProgress);
  for (int i = 0; i < 2; ++i) {
    Pass(5);
    EXPECT_EQ(Beats(old_), Error::kNone);
  }
  EXPECT_EQ(Answer(JoinBeat("new")).error_code, Error::kNone);
}

TEST_F(MixedGroupTest, ItBecomesClassicWithoutARefusedCommit) {
  StartMixed();
  Answer(BeatOf("new", -1));
  EXPECT_EQ(LastReason(),
            "member new left; the classic members assign the partitions again");
  MoveCoordinator();
  EXPECT_EQ(Beats(old_), Error::kRebalanceInProgress);
  EXPECT_EQ(CommitAs(old_).error_code, Error::kNone);
  EXPECT_EQ(Joins(old_).leader, old_.member_id);
  EXPECT_EQ(Syncs(old_, {3}), Indexes{3});
  EXPECT_EQ(Refusal(BeatOf("new", 2)), ErrorCode::kUnknownMember);
}

TEST_F(MixedGroupTest, ItStaysMixedUntilAllHaveTheSameGeneration) {
  StartMixed();
  KafkaSender second;
  Joins(second);
  Syncs(second);
  Answer(BeatOf("new", -1));
  EXPECT_EQ(View().assignor_name, "range");
  for (KafkaSender* member : {&old_, &second}) {
    EXPECT_EQ(CommitAs(*member).error_code, Error::kNone);
    EXPECT_EQ(Joins(*member).leader, "");
    Syncs(*member);
  }
  EXPECT_EQ(View().error_code, Error::kGroupIdNotFound);
}

TEST_F(MixedGroupTest, AStaticMemberChangesItsProtocolInBothDirections) {
  old_.instance_id = "pod";
  StartClassic();
  EXPECT_EQ(Assigned(Answer(JoinBeat("new", "pod"))), all_);
  EXPECT_EQ(Beats(old_), Error::kFencedInstanceId);
  KafkaSender back = {.instance_id = "pod"};
  Joins(back);
  Beat late = BeatOf("new", 2);
  late.instance_id = "pod";
  EXPECT_EQ(Refusal(late), ErrorCode::kMemberReplaced);
  EXPECT_EQ(Syncs(back), all_);
  EXPECT_EQ(Refusal(late), ErrorCode::kMemberReplaced);
}

TEST_F(MixedGroupTest, AClassicMemberWaitsForTheInstanceOfAGrpcMember) {
  QueueJoin(1, "grpc").set_instance_id("pod");
  old_.instance_id = "pod";
  EXPECT_EQ(Joins(old_).error_code, Error::kCoordinatorLoadInProgress);
  core_->Enqueue(GroupCore::Closed{1}, now_);
  Joins(old_);
  EXPECT_EQ(Syncs(old_), all_);
}

TEST_F(MixedGroupTest, ARebalanceDoesNotWaitForAReplacedStaticMember) {
  old_.instance_id = "pod";
  StartClassic();
  const CallId other = Send(JoinOf({.instance_id = "other"}, {}), 9);
  ASSERT_FALSE(answers_.contains(other));
  Answer(JoinBeat("new", "pod"));
  EXPECT_EQ(AnswerTo<kafka::JoinGroupResponse>(other).members.size(), 1u);
}

TEST_F(MixedGroupTest, AnAssignmentHasNullAsUserData) {
  StartMixed();
  const auto answer = Ask<kafka::SyncGroupResponse>(
      kafka::SyncGroupRequest{"g", old_.epoch, old_.member_id}, 5);
  EXPECT_THAT(answer.assignment, testing::EndsWith("\xff\xff\xff\xff"));
}

TEST_F(MixedGroupTest, AMemberThatOnlySendsHeartbeatsIsRemoved) {
  StartClassic();
  Join(1, "grpc");
  for (int second = 0; second < 5; ++second) {
    EXPECT_EQ(Beats(old_), Error::kRebalanceInProgress);
    Pass(1, {1});
  }
  EXPECT_THAT(LastReason(), HasSubstr("did not join within 5s"));
  EXPECT_EQ(Has(1), 4);
  EXPECT_EQ(Joins(old_, all_).error_code, Error::kUnknownMemberId);
}

TEST_F(MixedGroupTest, AMemberThatDoesNotSyncIsRemoved) {
  Join(1, "grpc");
  Joins(old_);
  Pass(5, {1});
  EXPECT_THAT(LastReason(), HasSubstr("did not send SyncGroup within 5s"));
}

TEST_F(MixedGroupTest, AnAssignmentHasOnlySubscribedTopics) {
  StartClassic();
  Join(1, "grpc");
  Joins(old_, all_);
  topics_ = {"refunds"};
  Joins(old_, all_);
  EXPECT_EQ(Syncs(old_), Indexes());
}

TEST_F(MixedGroupTest, ARefusedJoinLeavesAClassicGroupAlone) {
  StartClassic();
  const auto rows = rows_;
  Beat bad = JoinBeat("new");
  bad.subscribed_topic_regex = "(";
  EXPECT_EQ(Refusal(bad), ErrorCode::kInvalidPattern);
  EXPECT_EQ(Refusal(JoinBeat(old_.member_id)), ErrorCode::kInvalidRequest);
  EXPECT_EQ(rows_, rows);
}

TEST_F(MixedGroupTest, AnAssignorWithDataOfItsOwnKeepsOthersOut) {
  protocol_ = "tasks";
  user_data_ = "standby";
  StartClassic();
  Join(1, "grpc");
  EXPECT_THAT(got_[1].failed.message(), HasSubstr("the assignor tasks"));
  EXPECT_EQ(Refusal(JoinBeat("new")), ErrorCode::kUnknownGroup);
}

TEST_F(MixedGroupTest, KafkaStreamsCannotJoin) {
  Join(1, "grpc");
  protocol_ = "stream";
  EXPECT_EQ(Joins(old_).error_code, Error::kInconsistentGroupProtocol);
}

TEST_F(MixedGroupTest, ClassicMembersNeedACommonProtocol) {
  StartMixed();
  protocol_ = "roundrobin";
  KafkaSender second;
  EXPECT_EQ(Joins(second).error_code, Error::kInconsistentGroupProtocol);
}

TEST_F(MixedGroupTest, TheMajorityChoosesTheAssignor) {
  const auto vote = [&](const std::string& id, const std::string& assignor) {
    Beat beat = JoinBeat(id);
    beat.server_assignor = NullIfEmpty(assignor);
    Answer(beat);
    return View().assignor_name;
  };
  EXPECT_EQ(vote("a", ""), "uniform");
  EXPECT_EQ(vote("b", "range"), "range");
  EXPECT_EQ(vote("c", "uniform"), "range");
  EXPECT_EQ(vote("a", "uniform"), "uniform");
  EXPECT_EQ(LastReason(), "the assignor changed from range to uniform");
}

TEST_F(MixedGroupTest, SettingsApplyFromTheNextHeartbeat) {
  Answer(JoinBeat("a"));
  cluster_.Set(image::ConfigScope::kCluster, "",
               "group.consumer.heartbeat.interval.ms", "5000");
  EXPECT_EQ(Answer(BeatOf("a", 1)).heartbeat_interval_ms, 5000);
  cluster_.Set(image::ConfigScope::kGroup, "g", "consumer.session.timeout.ms",
               "6000");
  EXPECT_EQ(Answer(BeatOf("a", 1)).heartbeat_interval_ms, 2000);
  MoveCoordinator();
  EXPECT_EQ(View().group_epoch, 1);
  Pass(6);
  EXPECT_EQ(LastReason(), "member a was silent for 6s");
}

}  // namespace
}  // namespace barnabas::group
