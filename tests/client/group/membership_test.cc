#include "client/group/membership.h"

#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error_proto.h"

namespace barnabas::client {
namespace {

using State = Membership::State;

// The test plays coordinator and application. The session timeout is 15 s.
class MembershipTest : public testing::Test {
 protected:
  MembershipTest() { Subscribe(); }

  void Subscribe() {
    v1::Subscription subscription;
    subscription.add_topics("t");
    member_.Subscribe(subscription, now_);
  }
  // Lets time pass, and returns the requests other than heartbeats.
  std::string Sent(double seconds = 0) {
    now_ += absl::Seconds(seconds);
    effects_ = member_.Advance(now_);
    EXPECT_GT(effects_.wake_at, now_);
    std::vector<std::string> names;
    for (const v1::JoinSessionRequest& request : effects_.requests) {
      if (request.has_heartbeat()) heartbeat_ = request.heartbeat().number();
      if (request.has_join()) names.emplace_back("join");
      if (request.has_leave()) names.emplace_back("leave");
      if (request.has_subscribe()) names.emplace_back("subscribe");
      if (request.has_released()) names.emplace_back("released");
      if (request.has_commit()) {
        names.push_back(absl::StrCat("commit", request.commit().number()));
      }
    }
    return absl::StrJoin(names, " ");
  }
  void Ready() {
    response_.mutable_ready()->set_heartbeat_ms(3000);
    response_.mutable_ready()->set_session_timeout_ms(15000);
    response_.mutable_ready()->set_reconnect_timeout_ms(3000);
    Respond();
  }
  void Assign(const std::vector<int>& partitions, const char* id = "id") {
    v1::MemberAssignment* assignment = response_.mutable_assignment();
    assignment->set_number(++epoch_);
    assignment->set_member_epoch(epoch_);
    for (const int partition : partitions) {
      v1::AssignedPartition* added = assignment->add_partitions();
      added->set_topic("t");
      added->set_topic_id(id);
      added->set_partition(partition);
    }
    Respond();
  }
  void AnswerHeartbeat() {
    response_.mutable_heartbeat()->set_number(heartbeat_);
    Respond();
  }
  void AnswerCommit(uint64_t number) {
    response_.mutable_committed()->set_number(number);
    Respond();
  }
  void AnswerLeave() {
    response_.mutable_left();
    Respond();
  }
  void Respond() { member_.OnResponse(std::exchange(response_, {}), now_); }
  void Break(ErrorCode code = ErrorCode::kBrokerNotAvailable) {
    member_.OnStreamEnded(MakeError(code, "cause"), now_);
  }
  ErrorCode Commit(int partition) {
    return CodeOf(member_.Commit({{{"t", partition}, 7, -1, ""}}).status());
  }
  std::string Change() {
    const auto change = member_.NextChange(now_);
    if (!change.has_value()) return "";
    const char* const names[] = {"assigned", "revoked", "lost"};
    std::string text = names[static_cast<int>(change->kind)];
    for (const v1::AssignedPartition& partition : change->partitions) {
      absl::StrAppend(&text, " ", partition.partition());
    }
    return text;
  }
  void Join() {
    ASSERT_EQ(member_.state(), State::kWaiting);
    ASSERT_EQ(Sent(1), "join");
    ASSERT_EQ(member_.state(), State::kJoining);
    Ready();
    ASSERT_EQ(member_.state(), State::kJoined);
    Assign({0, 1});
    ASSERT_EQ(Sent(), "released");
    AnswerHeartbeat();
    ASSERT_EQ(Change(), "assigned 0 1");
  }

  absl::Duration now_;
  Membership member_{{.group = "g", .poll_interval_max = absl::Seconds(60)}, 1};
  MembershipEffects effects_;
  v1::JoinSessionResponse response_;
  uint64_t heartbeat_ = 0;
  int epoch_ = 0;
};

TEST_F(MembershipTest, ReleasesAfterTheLastCommitOfThePartitionIsAnswered) {
  Join();
  Assign({0});
  EXPECT_EQ(Change(), "revoked 1");
  EXPECT_EQ(Sent(), "");
  Commit(1);
  member_.Release();
  EXPECT_EQ(Commit(1), ErrorCode::kStaleMemberEpoch);
  Commit(0);
  EXPECT_EQ(Sent(), "commit1 commit2");
  EXPECT_TRUE(member_.MayRead(now_));
  AnswerCommit(1);
  EXPECT_EQ(Sent(), "released");
}

TEST_F(MembershipTest, ARevocationFromBeforeTheRemovalIsReportedAsALoss) {
  Join();
  now_ += absl::Seconds(20);
  Assign({0});
  EXPECT_EQ(Change(), "");
  Break(ErrorCode::kUnknownMember);
  EXPECT_EQ(Change(), "lost 0 1");
}

TEST_F(MembershipTest, ALateRevocationWaitsUntilTheMembershipIsConfirmed) {
  Join();
  now_ += absl::Seconds(20);
  Assign({0});
  Sent();
  EXPECT_EQ(Change(), "");
  AnswerHeartbeat();
  EXPECT_EQ(Change(), "revoked 1");
}

TEST_F(MembershipTest, ReleasesAtOnceWhatTheApplicationNeverGot) {
  Join();
  Assign({0, 1, 2});
  Assign({0, 1});
  EXPECT_EQ(Sent(), "released");
  EXPECT_EQ(Change(), "");
}

TEST_F(MembershipTest, ReturningPartitionBeginsAfterItsLastCommit) {
  Join();
  Assign({0});
  EXPECT_EQ(Change(), "revoked 1");
  Commit(1);
  member_.Release();
  Sent();
  Assign({0, 1});
  EXPECT_EQ(Change(), "");
  AnswerCommit(1);
  EXPECT_EQ(member_.NextChange(now_).value().partitions[0].committed_offset(),
            7);
}

TEST_F(MembershipTest, RecreatedTopicIsRevokedAndAssigned) {
  Join();
  Assign({0}, "other");
  EXPECT_EQ(Change(), "revoked 0 1");
  member_.Release();
  EXPECT_EQ(Change(), "assigned 0");
}

TEST_F(MembershipTest, ResendsUnansweredCommitsInOrderAfterReady) {
  Join();
  const std::string id = member_.member_id();
  Commit(0);
  Commit(1);
  Sent();
  AnswerCommit(1);
  Break();
  Commit(0);
  ASSERT_EQ(Sent(1), "join");
  EXPECT_EQ(effects_.requests[0].join().member_id(), id);
  EXPECT_EQ(effects_.requests[0].join().member_epoch(), 1);
  Subscribe();
  EXPECT_EQ(Sent(), "");
  Ready();
  EXPECT_EQ(Sent(), "subscribe commit2 commit3");
}

TEST_F(MembershipTest, OutcomesAreOrderedAndNameTheAcknowledgedOffsets) {
  Join();
  ASSERT_TRUE(
      member_.Commit({{{"t", 0}, 7, -1, ""}, {{"t", 1}, 8, -1, ""}}).ok());
  ASSERT_TRUE(member_.Commit({}).ok());
  EXPECT_EQ(Sent(), "commit1");
  EXPECT_TRUE(member_.TakeCommitOutcomes().empty());
  v1::RefusedOffset* refused = response_.mutable_committed()->add_refused();
  refused->set_topic("t");
  *refused->mutable_error() = ToProto(MakeError(ErrorCode::kUnknownTopic, "t"));
  AnswerCommit(1);
  const auto outcomes = member_.TakeCommitOutcomes();
  ASSERT_EQ(outcomes.size(), 2);
  EXPECT_EQ(CodeOf(outcomes[0].status), ErrorCode::kUnknownTopic);
  ASSERT_EQ(outcomes[0].acknowledged.size(), 1);
  EXPECT_EQ(outcomes[0].acknowledged[0].offset, 8);
  EXPECT_TRUE(outcomes[1].status.ok());
}

TEST_F(MembershipTest, CommitsAreBounded) {
  Join();
  for (size_t i = 0; i < Membership::kCommitsMax; ++i) Commit(0);
  EXPECT_EQ(Commit(0), ErrorCode::kOverloaded);
  Sent();
  EXPECT_EQ(effects_.requests.size(), Membership::kCommitsInFlightMax);
}

TEST_F(MembershipTest, SessionCountsFromTheSendingOfAHeartbeat) {
  Join();
  Sent(3);
  now_ += absl::Seconds(2);
  AnswerHeartbeat();
  EXPECT_TRUE(member_.MayRead(now_ + absl::Seconds(12.9)));
  EXPECT_FALSE(member_.MayRead(now_ + absl::Seconds(13)));
}

TEST_F(MembershipTest, ReadingPausesAfterTheReconnectTimeoutUntilReady) {
  Join();
  Break();
  Sent(2);
  Break();
  EXPECT_TRUE(member_.MayRead(now_));
  EXPECT_EQ(Sent(1), "join");
  EXPECT_FALSE(member_.MayRead(now_));
  Ready();
  Assign({0, 1});
  EXPECT_TRUE(member_.MayRead(now_));
  EXPECT_EQ(Change(), "");
}

TEST_F(MembershipTest, ReadingEndsWhenAReleaseIsOverdue) {
  Join();
  Assign({0});
  for (int i = 0; i < 20; ++i) {
    EXPECT_TRUE(member_.MayRead(now_));
    member_.OnPoll(now_);
    Sent(3);
    AnswerHeartbeat();
  }
  EXPECT_FALSE(member_.MayRead(now_));
}

TEST_F(MembershipTest, LeavesASilentCoordinatorForAnyBroker) {
  Join();
  Sent(3);
  Sent(3);
  EXPECT_TRUE(effects_.close_stream);
  EXPECT_EQ(Sent(0.1), "join");
  EXPECT_FALSE(effects_.coordinator.has_value());
}

TEST_F(MembershipTest, WaitsLongerForACoordinatorThatWasSlow) {
  Sent();
  Sent(3);
  EXPECT_EQ(Sent(0.1), "join");
  Sent(4);
  Ready();
  EXPECT_EQ(member_.state(), State::kJoined);
}

TEST_F(MembershipTest, UnreachableBrokerDoesNotHideARecentRefusal) {
  Sent();
  Break(ErrorCode::kCoordinatorNotAvailable);
  Sent(1);
  Break();
  EXPECT_EQ(CodeOf(member_.status()), ErrorCode::kCoordinatorNotAvailable);
  Sent(2);
  Break();
  EXPECT_EQ(CodeOf(member_.status()), ErrorCode::kBrokerNotAvailable);
}

TEST_F(MembershipTest, FollowsOnlyTheFirstHintWithoutAWait) {
  const absl::Status refusal = WithLeader(
      MakeError(ErrorCode::kNotCoordinator, "no"), {.broker = BrokerId(5)});
  Sent();
  member_.OnStreamEnded(refusal, now_);
  EXPECT_EQ(Sent(), "join");
  EXPECT_EQ(effects_.coordinator.value().broker, BrokerId(5));
  member_.OnStreamEnded(refusal, now_);
  EXPECT_EQ(Sent(), "");
  EXPECT_EQ(member_.status(), refusal);
}

TEST_F(MembershipTest, RemovedMemberLosesEverythingAndTakesANewId) {
  for (const ErrorCode code :
       {ErrorCode::kUnknownMember, ErrorCode::kFencedMemberEpoch}) {
    Join();
    const std::string id = member_.member_id();
    Commit(0);
    Break(code);
    EXPECT_FALSE(member_.MayRead(now_));
    EXPECT_EQ(CodeOf(member_.TakeCommitOutcomes().at(0).status), code);
    EXPECT_EQ(Change(), "lost 0 1");
    EXPECT_NE(member_.member_id(), id);
    EXPECT_EQ(member_.member_epoch(), 0);
  }
}

TEST_F(MembershipTest, FinalRefusalLastsUntilSubscribe) {
  Join();
  Break(ErrorCode::kInvalidPattern);
  EXPECT_EQ(Change(), "lost 0 1");
  EXPECT_FALSE(member_.OnPoll(now_));
  EXPECT_EQ(Sent(100), "");
  EXPECT_EQ(member_.state(), State::kFailed);
  Subscribe();
  Join();
}

TEST_F(MembershipTest, LatePollLeavesAndTheNextOneJoins) {
  Join();
  EXPECT_EQ(Sent(60), "leave");
  AnswerLeave();
  EXPECT_EQ(Sent(60), "");
  EXPECT_TRUE(member_.OnPoll(now_));
  EXPECT_EQ(Change(), "lost 0 1");
  Join();
}

TEST_F(MembershipTest, LeavesAfterTheLastCommitIsAnswered) {
  Join();
  Commit(0);
  member_.Leave(false, "done");
  EXPECT_EQ(Sent(), "commit1");
  AnswerCommit(1);
  EXPECT_EQ(Sent(), "leave");
  AnswerLeave();
  EXPECT_FALSE(member_.OnPoll(now_));
  EXPECT_EQ(member_.state(), State::kIdle);
}

TEST_F(MembershipTest, LeavingEndsWithoutACoordinator) {
  Join();
  Break();
  member_.Leave(false, "done");
  EXPECT_EQ(Sent(3), "");
  EXPECT_EQ(member_.state(), State::kIdle);
}

TEST_F(MembershipTest, ARefusedJoinLeavesAnUnansweredCommitUnknown) {
  Join();
  Commit(0);
  EXPECT_EQ(Sent(), "commit1");
  Break(ErrorCode::kCredentialsExpired);
  Commit(1);
  EXPECT_EQ(Sent(1), "join");
  EXPECT_EQ(Change(), "");
  Break(ErrorCode::kPermissionDenied);
  const auto outcomes = member_.TakeCommitOutcomes();
  ASSERT_EQ(outcomes.size(), 2);
  EXPECT_EQ(CodeOf(outcomes[0].status), ErrorCode::kRequestTimedOut);
  EXPECT_EQ(CodeOf(outcomes[1].status), ErrorCode::kPermissionDenied);
}

}  // namespace
}  // namespace barnabas::client
