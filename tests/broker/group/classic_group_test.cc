#include "broker/group/classic_group.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "proto/kafka/consumer_protocol.h"
#include "proto/types/limits.h"
#include "proto/types/text.h"
#include "tests/broker/group/group_core_fixture.h"

namespace barnabas::group {
namespace {

using kafka::Error;
using JoinAnswer = kafka::JoinGroupResponse;
using SyncAnswer = kafka::SyncGroupResponse;
using ::testing::HasSubstr;

class ClassicGroupTest : public GroupCoreTest {
 protected:
  // A session timeout of 10 s, and a rebalance timeout of 5 s.
  static kafka::JoinGroupRequest JoinOf(const std::string& id = "",
                                        const std::string& instance = "") {
    const std::string subscription = kafka::EncodeConsumerBytes(
        kafka::ConsumerSubscription{.topics = {"orders"}});
    return {.group_id = "g",
            .session_timeout_ms = 10'000,
            .rebalance_timeout_ms = 5'000,
            .member_id = id,
            .group_instance_id = NullIfEmpty(instance),
            .protocol_type = "consumer",
            .protocols = {{"range", subscription}}};
  }
  static std::string Owning(const std::vector<int32_t>& partitions) {
    return kafka::EncodeConsumerBytes(kafka::ConsumerAssignment{
        .assigned_partitions = {{"orders", partitions}}});
  }

  // The leader gives two partitions to each of `a_` and `b_`.
  CallId SyncAs(const std::string& id) {
    return Send(kafka::SyncGroupRequest{.group_id = "g",
                                        .generation_id = generation_,
                                        .member_id = id,
                                        .assignments = {{a_, Owning({0, 1})},
                                                        {b_, Owning({2, 3})}}},
                5);
  }
  Error BeatAs(const std::string& id, const std::string& instance = "") {
    return Ask<kafka::HeartbeatResponse>(
               kafka::HeartbeatRequest{"g", generation_, id,
                                       NullIfEmpty(instance)},
               4)
        .error_code;
  }
  Error LeaveAs(const std::string& id, const std::string& instance = "") {
    return Ask<kafka::LeaveGroupResponse>(
               kafka::LeaveGroupRequest{
                   .group_id = "g", .members = {{id, NullIfEmpty(instance)}}},
               5)
        .members.at(0)
        .error_code;
  }
  // Both members send heartbeats meanwhile.
  void PassAlive(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      BeatAs(a_);
      BeatAs(b_);
      Pass(1);
    }
  }
  kafka::DescribeGroupsResponse::Group View() {
    return Ask<kafka::DescribeGroupsResponse::Group>(ClassicGroupLookup{"g"},
                                                     6);
  }

  // The dynamic leader `a_`, and `b_` with the instance id "pod".
  void MakeCompleting() {
    a_ = Ask<JoinAnswer>(JoinOf(), 3).member_id;
    const CallId second = Send(JoinOf("", "pod"), 9);
    generation_ = Ask<JoinAnswer>(JoinOf(a_), 9).generation_id;
    b_ = AnswerTo<JoinAnswer>(second).member_id;
  }
  void MakeStable() {
    MakeCompleting();
    SyncAs(a_);
    SyncAs(b_);
  }
  // `a_` waits for `b_`.
  void MakePreparing() {
    MakeStable();
    Send(JoinOf(a_), 9);
  }

  std::string a_;
  std::string b_;
  int32_t generation_ = 0;
};

TEST_F(ClassicGroupTest, GoesThroughTheTransitionTable) {
  using Step = std::function<void()>;
  const Step empty = [] {};
  const Step preparing = [&] { MakePreparing(); };
  const Step completing = [&] { MakeCompleting(); };
  const Step stable = [&] { MakeStable(); };
  const Step join_new = [&] { Send(JoinOf(), 3); };
  const Step join_leader = [&] { Send(JoinOf(a_), 9); };
  const Step join_other = [&] { Send(JoinOf(b_, "pod"), 9); };
  const Step join_changed = [&] {
    auto request = JoinOf(b_, "pod");
    request.protocols[0].metadata += "x";
    Send(request, 9);
  };
  const Step replace = [&] { Send(JoinOf("", "pod"), 9); };
  const Step leave = [&] { LeaveAs(b_); };
  const Step leave_all = [&] {
    LeaveAs(a_);
    LeaveAs(b_);
  };
  const Step delayed_join = [&] {
    initial_delay_ = absl::Seconds(1);
    join_new();
  };
  const Step delay = [&] { Pass(1); };
  const Step timeout = [&] { PassAlive(6); };
  const Step silence = [&] {
    Pass(9);
    BeatAs(a_);
    Pass(2);
  };
  const Step sync_leader = [&] { SyncAs(a_); };
  const Step sync_other = [&] { SyncAs(b_); };
  const std::string prepare = "PreparingRebalance";
  const std::string complete = "CompletingRebalance";
  const std::vector<std::pair<std::vector<Step>, std::string>> table = {
      {{empty, delayed_join}, prepare},
      {{empty, delayed_join, delay}, complete},
      {{preparing, join_other}, complete},
      {{preparing, replace}, complete},
      {{preparing, leave}, complete},
      {{preparing, timeout}, complete},
      {{preparing, join_new}, prepare},
      {{preparing, leave_all}, "Empty"},
      {{completing, sync_other}, complete},
      {{completing, sync_leader}, "Stable"},
      {{completing, replace}, prepare},
      {{completing, join_leader}, complete},
      {{completing, join_other}, complete},
      {{completing, join_new}, prepare},
      {{completing, join_changed}, prepare},
      {{completing, leave}, prepare},
      {{completing, sync_other, timeout}, prepare},
      {{completing, sync_leader, timeout}, prepare},
      {{completing, leave_all}, "Empty"},
      {{stable, timeout}, "Stable"},
      {{stable, replace}, "Stable"},
      {{stable, join_other}, "Stable"},
      {{stable, join_leader}, prepare},
      {{stable, join_new}, prepare},
      {{stable, join_changed}, prepare},
      {{stable, leave}, prepare},
      {{stable, silence}, prepare},
      {{stable, leave_all}, "Empty"}};
  for (size_t row = 0; row < table.size(); ++row) {
    rows_.clear();
    initial_delay_ = absl::ZeroDuration();
    MoveCoordinator();
    for (const Step& step : table[row].first) step();
    EXPECT_EQ(View().group_state, table[row].second) << "row " << row;
  }
}

TEST_F(ClassicGroupTest, ANewMemberFirstGetsItsId) {
  const auto first = Ask<JoinAnswer>(JoinOf(), 4);
  EXPECT_EQ(first.error_code, Error::kMemberIdRequired);
  EXPECT_THAT(first.member_id,
              testing::MatchesRegex("client-[0-9a-f]{8}-[-0-9a-f]{27}"));
  const auto unused = Ask<JoinAnswer>(JoinOf(), 4);
  const auto joined = Ask<JoinAnswer>(JoinOf(first.member_id), 4);
  EXPECT_EQ(joined.generation_id, 1);
  EXPECT_EQ(joined.leader, first.member_id);
  EXPECT_EQ(joined.members.size(), 1u);
  Pass(11);
  EXPECT_EQ(Ask<JoinAnswer>(JoinOf(unused.member_id), 4).error_code,
            Error::kUnknownMemberId);
}

TEST_F(ClassicGroupTest, EachArrivalPostponesTheFirstRebalanceUpToALimit) {
  initial_delay_ = absl::Milliseconds(1100);
  auto request = JoinOf();
  request.rebalance_timeout_ms = 60'000;
  const CallId first = Send(request, 3);
  for (int i = 0; i < 10; ++i) {
    Pass(1);
    Send(request, 3);
    ASSERT_FALSE(answers_.contains(first));
  }
  Pass(1);
  EXPECT_EQ(AnswerTo<JoinAnswer>(first).members.size(), 11u);
}

TEST_F(ClassicGroupTest, AMemberThatWaitsDoesNotTimeOut) {
  MakeStable();
  auto request = JoinOf();
  request.session_timeout_ms = 1000;
  const CallId third = Send(request, 3);
  EXPECT_EQ(BeatAs(a_), Error::kRebalanceInProgress);
  PassAlive(6);
  // The static member stays although it has not joined.
  const auto joined = AnswerTo<JoinAnswer>(third);
  EXPECT_EQ(joined.leader, joined.member_id);
  EXPECT_EQ(joined.members.size(), 2u);
  EXPECT_EQ(BeatAs(a_), Error::kUnknownMemberId);
  EXPECT_THAT(Described().rebalances(2).reason(),
              HasSubstr(a_ + " did not join within 5s"));
}

TEST_F(ClassicGroupTest, TheMembersVoteForAProtocolThatAllSupport) {
  initial_delay_ = absl::Seconds(1);
  const auto join = [&](std::vector<kafka::JoinGroupRequest::Protocol> named) {
    auto request = JoinOf();
    request.protocols = std::move(named);
    return Send(request, 3);
  };
  const CallId first = join({{"x", "1"}, {"a", "2"}, {"b", "3"}});
  join({{"x", "4"}, {"b", "5"}, {"b", "6"}, {"a", "7"}});
  join({{"b", "8"}, {"a", "9"}});
  EXPECT_EQ(AnswerTo<JoinAnswer>(join({{"x", ""}})).error_code,
            Error::kInconsistentGroupProtocol);
  Pass(1);
  const auto joined = AnswerTo<JoinAnswer>(first);
  EXPECT_EQ(joined.protocol_name, "b");
  std::vector<std::string> subscriptions;
  for (const auto& member : joined.members)
    subscriptions.push_back(member.metadata);
  EXPECT_THAT(subscriptions, testing::UnorderedElementsAre("3", "5", "8"));
}

TEST_F(ClassicGroupTest, G13AMemberWaitsForTheAssignmentOfTheLeader) {
  MakeCompleting();
  const CallId replaced = SyncAs(b_);
  const CallId waiting = SyncAs(b_);
  EXPECT_EQ(AnswerTo<SyncAnswer>(replaced).error_code,
            Error::kRebalanceInProgress);
  EXPECT_FALSE(answers_.contains(waiting));
  EXPECT_EQ(AnswerTo<SyncAnswer>(SyncAs(a_)).assignment, Owning({0, 1}));
  EXPECT_EQ(AnswerTo<SyncAnswer>(waiting).assignment, Owning({2, 3}));
}

TEST_F(ClassicGroupTest, G14OnlyThePresentGenerationCommits) {
  MakeCompleting();
  const auto commit = [&](const std::string& id, int32_t generation) {
    return CommitAs({.member_id = id, .epoch = generation}).error_code;
  };
  EXPECT_EQ(commit(a_, generation_), Error::kRebalanceInProgress);
  SyncAs(a_);
  EXPECT_EQ(commit(a_, generation_ - 1), Error::kIllegalGeneration);
  EXPECT_EQ(commit("other", generation_), Error::kUnknownMemberId);
  EXPECT_EQ(commit("", -1), Error::kUnknownMemberId);
  EXPECT_EQ(StoredOffsets(), 0);
  LeaveAs(b_);
  EXPECT_EQ(commit(a_, generation_), Error::kNone);
  EXPECT_EQ(StoredOffsets(), 4);
}

TEST_F(ClassicGroupTest, ACommitWithoutMembershipCreatesAClassicGroup) {
  EXPECT_EQ(CommitAs({"a", "", 1}).error_code, Error::kGroupIdNotFound);
  EXPECT_EQ(CommitAs({"a", "", 1}, 5, 8).error_code, Error::kIllegalGeneration);
  EXPECT_EQ(View().error_code, Error::kGroupIdNotFound);
  EXPECT_EQ(CommitAs({}).error_code, Error::kNone);
  const auto listed = Ask<kafka::ListGroupsResponse>(KafkaListing(), 5);
  ASSERT_EQ(listed.groups.size(), 1u);
  EXPECT_EQ(listed.groups[0].group_type, "classic");
  EXPECT_EQ(listed.groups[0].group_state, "Empty");
  EXPECT_EQ(listed.groups[0].protocol_type, "");
  EXPECT_TRUE(CommitAs({}, -1).refused.empty());
  EXPECT_EQ(StoredOffsets(), 0);
}

TEST_F(ClassicGroupTest, G15AReturningStaticMemberFencesTheOldOne) {
  MakeStable();
  const auto joined = Ask<JoinAnswer>(JoinOf("", "pod"), 9);
  EXPECT_EQ(joined.generation_id, generation_);
  MoveCoordinator();
  EXPECT_EQ(AnswerTo<SyncAnswer>(SyncAs(joined.member_id)).assignment,
            Owning({2, 3}));
  EXPECT_EQ(BeatAs(b_, "pod"), Error::kFencedInstanceId);
  EXPECT_EQ(BeatAs(a_), Error::kNone);
}

TEST_F(ClassicGroupTest, AReturningStaticLeaderComputesNoAssignment) {
  const auto first = Ask<JoinAnswer>(JoinOf("", "pod"), 9);
  generation_ = first.generation_id;
  SyncAs(first.member_id);
  const auto old_client = Ask<JoinAnswer>(JoinOf("", "pod"), 8);
  EXPECT_EQ(old_client.leader, first.member_id);
  EXPECT_TRUE(old_client.members.empty());
  const auto new_client = Ask<JoinAnswer>(JoinOf("", "pod"), 9);
  EXPECT_EQ(new_client.leader, new_client.member_id);
  EXPECT_TRUE(new_client.skip_assignment);
  EXPECT_EQ(new_client.members.size(), 1u);
}

TEST_F(ClassicGroupTest, G15AReplacementThatWasNotStoredFencesNobody) {
  MakePreparing();
  const auto joined = Ask<JoinAnswer>(JoinOf("", "pod"), 9);
  MoveCoordinator();
  EXPECT_EQ(BeatAs(joined.member_id, "pod"), Error::kUnknownMemberId);
  // The next record must not contain the old id either.
  const CallId leader = Send(JoinOf(a_), 9);
  Pass(6);
  EXPECT_EQ(AnswerTo<JoinAnswer>(leader).members.size(), 1u);
}

TEST_F(ClassicGroupTest, G12ANewCoordinatorContinuesAStableGroup) {
  MakeStable();
  Pass(9);
  MoveCoordinator();
  Pass(9);
  EXPECT_EQ(BeatAs(a_), Error::kNone);
  EXPECT_EQ(BeatAs(b_, "pod"), Error::kNone);
}

TEST_F(ClassicGroupTest,
       G13ANewCoordinatorRepeatsARebalanceWithANewGeneration) {
  MakePreparing();
  const int32_t lost = Ask<JoinAnswer>(JoinOf(b_, "pod"), 9).generation_id;
  MoveCoordinator();
  EXPECT_EQ(BeatAs(a_), Error::kRebalanceInProgress);
  Send(JoinOf(a_), 9);
  EXPECT_GT(Ask<JoinAnswer>(JoinOf(b_, "pod"), 9).generation_id, lost);
}

TEST_F(ClassicGroupTest, GrpcCallsShowAndProtectTheGroup) {
  MakeStable();
  CommitAs({a_, "", generation_});
  MoveCoordinator();
  QueueCall<v1::DescribeGroupRequest>().set_include_lag(true);
  const auto view = Result<v1::DescribeGroupResponse>();
  EXPECT_EQ(view.state(), v1::GROUP_STATE_STABLE);
  EXPECT_EQ(view.assignor(), "range");
  EXPECT_EQ(view.protocol_type(), "consumer");
  EXPECT_THAT(view.protocols(),
              testing::ElementsAre(v1::GROUP_PROTOCOL_KAFKA_CLASSIC));
  EXPECT_EQ(view.members(0).subscription().topics(0), "orders");
  EXPECT_EQ(view.members(0).assigned(0).partitions_size(), 2);
  EXPECT_EQ(view.rebalances(1).moved_count(), 4);
  EXPECT_EQ(view.partitions(3).member_id(), b_);
  EXPECT_EQ(view.partitions(3).committed_offset(), 5);

  const auto refusal = [&] {
    RunRounds();
    return CodeOf(response_.status());
  };
  QueueCall<v1::DeleteGroupRequest>();
  EXPECT_EQ(refusal(), ErrorCode::kGroupNotEmpty);
  FillAll(QueueCall<v1::CommitOffsetsRequest>(), 1);
  EXPECT_EQ(refusal(), ErrorCode::kGroupNotEmpty);
  QueueCall<v1::DeleteOffsetsRequest>().add_topics()->set_topic("orders");
  EXPECT_EQ(refusal(), ErrorCode::kGroupSubscribed);
  QueueCall<v1::RemoveMemberRequest>().set_member("pod");
  EXPECT_EQ(Result<v1::RemoveMemberResponse>().member_id(), b_);
  EXPECT_THAT(Described().rebalances(2).reason(), HasSubstr("an operator"));
}

TEST_F(ClassicGroupTest, OnlyAnEmptyGroupChangesItsProtocol) {
  MakeStable();
  CommitAs({a_, "", generation_});
  Join(1, "grpc");
  EXPECT_EQ(got_[1].failed.code(), v1::ERROR_CODE_INCONSISTENT_GROUP_PROTOCOL);
  LeaveAs(a_);
  EXPECT_EQ(LeaveAs("", "pod"), Error::kNone);
  Join(2, "grpc");
  ASSERT_EQ(Has(2), 4);
  EXPECT_EQ(got_[2].assignment.partitions(0).committed_offset(), 5);
  EXPECT_EQ(Ask<JoinAnswer>(JoinOf(), 3).error_code,
            Error::kInconsistentGroupProtocol);
  EXPECT_EQ(LeaveAs("grpc"), Error::kNone);
  EXPECT_EQ(
      Ask<kafka::ListGroupsResponse>(KafkaListing(), 5).groups.at(0).group_type,
      "consumer");
  EXPECT_GT(Ask<JoinAnswer>(JoinOf(), 3).generation_id, generation_);
}

TEST_F(ClassicGroupTest, G10OffsetsExpireOnlyAfterTheMembersHaveLeft) {
  for (const char* type : {"consumer", "connect"}) {
    auto request = JoinOf();
    request.protocol_type = type;
    const auto joined = Ask<JoinAnswer>(request, 3);
    a_ = joined.member_id;
    generation_ = joined.generation_id;
    SyncAs(a_);
    CommitAs({a_, "", generation_});
    PassAlive(35);
    MoveCoordinator();
    PassAlive(1);
    LeaveAs(a_);
    Pass(19);
    EXPECT_EQ(StoredOffsets(), 4) << type;
    Pass(12);
    EXPECT_TRUE(rows_.empty()) << type;
  }
}

TEST_F(ClassicGroupTest, OffsetsOfAnyGroupIdStayAsLongAsTheCommitAsks) {
  for (const std::string& id :
       {std::string(), std::string("g\n"), std::string(1000, 'g')}) {
    v1::CommitOffsetsRequest all;
    Ask<KafkaCommitted>(KafkaCommit{id,
                                    {"", "", -1},
                                    FillAll(all, 5).offsets(),
                                    /*retention_ms=*/60'000},
                        2);
    MoveCoordinator();
    Pass(59);
    EXPECT_EQ(Ask<KafkaOffsets>(KafkaOffsetLookup{id}, 2).offsets.size(), 4);
    EXPECT_EQ(
        Ask<kafka::ListGroupsResponse>(KafkaListing(), 0).groups.at(0).group_id,
        id);
    Pass(13);
    EXPECT_TRUE(rows_.empty());
  }
}

TEST_F(ClassicGroupTest, OffsetDeleteAnswersEachPartition) {
  AddTopic("other", 1);
  MakeStable();
  const kafka::OffsetDeleteRequest request = {
      "g", {{"orders", {{0}, {4}}}, {"other", {{0}}}}};
  const auto errors = [&] {
    std::vector<Error> all;
    for (const auto& topic :
         Ask<kafka::OffsetDeleteResponse>(request, 0).topics) {
      for (const auto& partition : topic.partitions)
        all.push_back(partition.error_code);
    }
    return all;
  };
  CommitAs({a_, "", generation_});
  EXPECT_THAT(errors(), testing::ElementsAre(Error::kGroupSubscribedToTopic,
                                             Error::kUnknownTopicOrPartition,
                                             Error::kNone));
  LeaveAs(a_);
  LeaveAs(b_);
  EXPECT_EQ(errors().at(0), Error::kNone);
  EXPECT_EQ(StoredOffsets(), 3);
  Send(KafkaGroupDeletion{"g"}, 2);
  EXPECT_TRUE(rows_.empty());
}

TEST_F(ClassicGroupTest, InvalidJoinsAreRefused) {
  const auto refusal = [&](auto change) {
    auto request = JoinOf();
    change(request);
    return Ask<JoinAnswer>(request, 5).error_code;
  };
  EXPECT_EQ(refusal([](auto& r) { r.group_id = ""; }), Error::kInvalidGroupId);
  EXPECT_EQ(refusal([](auto& r) { r.group_id.assign(40'000, 'g'); }),
            Error::kInvalidGroupId);
  EXPECT_EQ(refusal([](auto& r) { r.group_id = "\xff"; }),
            Error::kInvalidRequest);
  EXPECT_EQ(refusal([](auto& r) { r.group_instance_id = "\xff"; }),
            Error::kInvalidRequest);
  EXPECT_EQ(refusal([](auto& r) { r.session_timeout_ms = 999; }),
            Error::kInvalidSessionTimeout);
  EXPECT_EQ(refusal([](auto& r) { r.session_timeout_ms = 1'800'001; }),
            Error::kInvalidSessionTimeout);
  EXPECT_EQ(refusal([](auto& r) { r.protocols.clear(); }),
            Error::kInconsistentGroupProtocol);
  EXPECT_EQ(refusal([](auto& r) { r.protocol_type = ""; }),
            Error::kInconsistentGroupProtocol);
  EXPECT_EQ(refusal([](auto& r) {
              r.protocols[0].metadata.resize(kClassicGroupBytesMax);
            }),
            Error::kGroupMaxSizeReached);
  EXPECT_TRUE(rows_.empty());
}

TEST_F(ClassicGroupTest, PendingIdsCountAsMembers) {
  for (int i = 0; i < kMembersPerGroupMax; ++i)
    ASSERT_EQ(Ask<JoinAnswer>(JoinOf(), 4).error_code,
              Error::kMemberIdRequired);
  EXPECT_EQ(Ask<JoinAnswer>(JoinOf(), 4).error_code,
            Error::kGroupMaxSizeReached);
  EXPECT_EQ(
      Ask<JoinAnswer>(JoinOf(AnswerTo<JoinAnswer>(1).member_id), 4).error_code,
      Error::kNone);
}

TEST_F(ClassicGroupTest, OnlyActiveGroupsTakeMembersAtTheLimitOfGroups) {
  auto request = JoinOf();
  for (size_t i = 0; i < GroupCore::kActiveGroupsMax; ++i) {
    request.group_id = std::to_string(i);
    ASSERT_TRUE(answers_.at(Send(request, 4)).ok());
  }
  EXPECT_THAT(answers_.at(Send(JoinOf(), 4)),
              support::HasErrorCode(ErrorCode::kOverloaded));
  EXPECT_TRUE(answers_.at(Send(request, 4)).ok());
  Pass(11);
  EXPECT_TRUE(answers_.at(Send(JoinOf(), 4)).ok());
}

TEST_F(ClassicGroupTest, TooLargeAssignmentsBeginAnotherRebalance) {
  MakeCompleting();
  const CallId waiting = SyncAs(b_);
  const kafka::SyncGroupRequest request = {
      .group_id = "g",
      .generation_id = generation_,
      .member_id = a_,
      .assignments = {{a_, std::string(kClassicGroupBytesMax, 'x')}}};
  EXPECT_EQ(Ask<SyncAnswer>(request, 5).error_code,
            Error::kGroupMaxSizeReached);
  EXPECT_EQ(AnswerTo<SyncAnswer>(waiting).error_code,
            Error::kRebalanceInProgress);
}

TEST_F(ClassicGroupTest, TheTextsOfClientsBecomeValidLabels) {
  MakeStable();
  auto request = JoinOf(a_);
  request.reason = "\n" + std::string(32'000, '\xff');
  Send(request, 9);
  const std::string reason = Described().rebalances(2).reason();
  EXPECT_TRUE(IsUtf8(reason));
  EXPECT_THAT(reason, HasSubstr("joined again: ?"));
  EXPECT_LT(reason.size(), 400u);
}

}  // namespace
}  // namespace barnabas::group
