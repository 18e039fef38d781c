#include "broker/group/group_core.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "tests/broker/group/group_core_fixture.h"
#include "tests/support/matchers.h"

namespace barnabas::group {
namespace {

using ::barnabas::support::HasErrorCode;
using ::testing::HasSubstr;

TEST_F(GroupCoreTest, G1APartitionMovesAfterItsReleaseWithTheLastCommit) {
  Join(1, "a");
  EXPECT_EQ(Has(1), 4);
  Join(2, "b");
  EXPECT_EQ(Has(1), 2);
  EXPECT_EQ(got_[1].assignment.member_epoch(), 1);
  EXPECT_EQ(got_[2].assignment.member_epoch(), 2);
  EXPECT_EQ(Described().state(), v1::GROUP_STATE_RECONCILING);
  Queue(1).mutable_released()->set_number(1);
  EXPECT_EQ(CommitAll(1, 1, 70), 0);
  EXPECT_EQ(Has(2), 0) << "the release named an earlier assignment";
  Release(1);
  ASSERT_EQ(Has(2), 2);
  EXPECT_EQ(got_[2].assignment.partitions(0).committed_offset(), 70);
  EXPECT_EQ(got_[2].assignment.reason(), "member b joined");
  EXPECT_EQ(got_[1].assignment.member_epoch(), 2);
  EXPECT_EQ(Described().state(), v1::GROUP_STATE_STABLE);
  EXPECT_EQ(Described().rebalances(1).moved_count(), 2);
}

TEST_F(GroupCoreTest, G4AnOldCommitCountsForPartitionsThatNeverMoved) {
  Join(1, "a");
  Join(2, "b");
  Release(1);
  EXPECT_EQ(CommitAll(1, 1, 5), 2);
  Queue(2).mutable_leave();
  RunRounds();
  EXPECT_EQ(CommitAll(1, 1, 5), 2);
  EXPECT_EQ(CommitAll(1, 3, 5), 0);
  EXPECT_EQ(CommitAll(1, 4, 5), 4);
}

TEST_F(GroupCoreTest, G4AQueuedCommitOfARemovedMemberHasNoEffect) {
  Join(1, "a");
  QueueCall<v1::RemoveMemberRequest>().set_member("a");
  CommitAll(1, 1, 5);
  EXPECT_EQ(got_[1].failed.code(), v1::ERROR_CODE_FENCED_MEMBER_EPOCH);
  EXPECT_EQ(StoredOffsets(), 0);
}

TEST_F(GroupCoreTest, EachTimeoutRemovesAMemberAndStatesWhy) {
  QueueJoin(1, "slow").set_rebalance_timeout_ms(5000);
  RunRounds();
  Join(2, "broken");
  Join(3, "silent");
  Join(4, "good");
  core_->Enqueue(GroupCore::Closed{2}, now_);
  Pass(2, {1, 4});
  EXPECT_EQ(Described().members_size(), 4);
  Pass(2, {1, 4});
  EXPECT_THAT(got_[4].assignment.reason(), HasSubstr("broken lost its"));
  Pass(2, {1, 4});
  EXPECT_THAT(got_[4].assignment.reason(), HasSubstr("slow did not release"));
  Pass(10, {4});
  EXPECT_EQ(got_[4].assignment.reason(), "member silent was silent for 15s");
  EXPECT_EQ(Has(4), 4);
}

TEST_F(GroupCoreTest, APauseOfTheCoordinatorRemovesNobody) {
  Join(1, "a");
  now_.monotonic += absl::Minutes(1);
  Pass(1);
  EXPECT_EQ(Described().members_size(), 1);
}

TEST_F(GroupCoreTest, G12ANewCoordinatorContinuesARebalance) {
  Join(1, "a");
  Join(2, "b");
  Pass(14);
  MoveCoordinator();
  Pass(14);
  QueueJoin(3, "a").set_member_epoch(1);
  QueueJoin(4, "b").set_member_epoch(2);
  RunRounds();
  EXPECT_EQ(Has(4), 0);
  Release(3);
  EXPECT_EQ(Has(4), 2);
  EXPECT_EQ(Described().group_epoch(), 2);
}

TEST_F(GroupCoreTest, ANewCoordinatorCleansUpGroupsThatNobodyAsksFor) {
  Join(1, "a");
  CommitAll(1, 1, 5);
  MoveCoordinator();
  Pass(60);
  EXPECT_TRUE(rows_.empty());
}

TEST_F(GroupCoreTest, AStaticMemberIsReplacedWithoutARebalance) {
  QueueJoin(1, "a").set_instance_id("pod");
  Join(2, "other");
  QueueJoin(3, "b").set_instance_id("pod");
  Queue(1).mutable_leave();
  Pass(10, {2});
  EXPECT_EQ(got_[3].failed.code(), v1::ERROR_CODE_UNRELEASED_INSTANCE_ID);
  QueueJoin(4, "b").set_instance_id("pod");
  RunRounds();
  EXPECT_EQ(Has(4), 2);
  MoveCoordinator();
  EXPECT_EQ(Described().members(0).member_id(), "b");
  EXPECT_EQ(Described().group_epoch(), 1);
}

TEST_F(GroupCoreTest, G1AConsumerReplacesItsMemberButIsNotReplacedByIt) {
  const auto join = [this](SessionId id, const char* member, bool replace) {
    v1::JoinGroup& frame = QueueJoin(id, member);
    frame.set_consumer_id("c");
    frame.set_replace(replace);
    RunRounds();
    return got_[id].failed.code();
  };
  join(1, "c/old", true);
  MoveCoordinator();
  join(2, "c/new", true);
  EXPECT_EQ(Has(2), 4);
  EXPECT_EQ(join(3, "c/older", false), v1::ERROR_CODE_MEMBER_REPLACED);
  EXPECT_EQ(join(4, "c/d/other", true), v1::ERROR_CODE_INVALID_REQUEST);
  join(5, "c/newest", true);
  EXPECT_EQ(got_[2].failed.code(), v1::ERROR_CODE_MEMBER_REPLACED);
  EXPECT_EQ(Has(5), 4);
  EXPECT_EQ(Described().members_size(), 1);
}

TEST_F(GroupCoreTest, APatternFindsNewTopicsButNoInternalOnes) {
  QueueJoin(1, "a").mutable_subscription()->set_pattern(".*new");
  RunRounds();
  for (const char* name : {"new", "__barnabas_new", "newer"}) AddTopic(name, 1);
  RunRounds();
  EXPECT_EQ(Has(1), 5);
  EXPECT_EQ(got_[1].assignment.reason(), "topic new was created");
  for (const auto& partition : got_[1].assignment.partitions()) {
    EXPECT_EQ(partition.added_later(), partition.topic() == "new");
  }
}

TEST_F(GroupCoreTest, G10OffsetsExpireOnlyAfterTheSubscriptionHasEnded) {
  Join(1, "a");
  CommitAll(1, 1, 5);
  Pass(60, {1});
  Queue(1).mutable_subscribe()->add_topics("other");
  RunRounds();
  Release(1);
  Pass(19, {1});
  retention_ms_.reset();
  Pass(700, {1});
  EXPECT_EQ(StoredOffsets(), 4);
  retention_ms_ = 20'000;
  Pass(11, {1});
  EXPECT_EQ(StoredOffsets(), 0);
}

TEST_F(GroupCoreTest, ThePositionOfARedriveEndsOnlyWithItsTopic) {
  FillAll(QueueCall<v1::CommitOffsetsRequest>(), 5).set_group("q.redrive");
  RunRounds();
  Pass(100);
  EXPECT_FALSE(rows_.empty());
  cluster_.Add([](auto& record) {
    record.mutable_remove_topic()->set_topic_id(image::TestId(1).ToString());
  });
  Pass(100);
  EXPECT_TRUE(rows_.empty());
}

TEST_F(GroupCoreTest, ATopicThatIsCreatedAgainHasNoOffsets) {
  FillAll(QueueCall<v1::CommitOffsetsRequest>(), 5);
  RunRounds();
  cluster_.Add([](auto& record) {
    record.mutable_remove_topic()->set_topic_id(image::TestId(1).ToString());
  });
  AddTopic("orders", 4);
  EXPECT_EQ(StoredOffsets(), 0);
  Join(1, "a");
  EXPECT_FALSE(got_[1].assignment.partitions(0).has_committed_offset());
}

TEST_F(GroupCoreTest, ADeletionIncludesACommitThatWaitedBeforeIt) {
  FillAll(QueueCall<v1::CommitOffsetsRequest>(), 5);
  QueueCall<v1::DeleteGroupRequest>();
  EXPECT_EQ(Result<v1::DeleteGroupResponse>().deleted_offsets(), 4);
  EXPECT_TRUE(rows_.empty());
}

TEST_F(GroupCoreTest, CallersWithoutMembershipChangeNoActiveGroup) {
  Join(1, "a");
  FillAll(QueueCall<v1::CommitOffsetsRequest>(), 5);
  RunRounds();
  EXPECT_THAT(response_, HasErrorCode(ErrorCode::kGroupNotEmpty));
  QueueCall<v1::DeleteOffsetsRequest>().add_topics()->set_topic("orders");
  RunRounds();
  EXPECT_THAT(response_, HasErrorCode(ErrorCode::kGroupSubscribed));
  QueueCall<v1::DeleteGroupRequest>();
  RunRounds();
  EXPECT_THAT(response_, HasErrorCode(ErrorCode::kGroupNotEmpty));
}

TEST_F(GroupCoreTest, ARefusedJoinChangesNothing) {
  AddTopic("large1", kPartitionsPerTopicMax);
  AddTopic("large2", kPartitionsPerTopicMax);
  Join(1, "a");
  const auto before = rows_;
  QueueJoin(2, "b").set_assignor("range");
  QueueJoin(3, "b").mutable_subscription()->set_pattern("(");
  QueueJoin(4, "b").mutable_subscription()->set_pattern("large.");
  QueueJoin(5, "b").set_member_epoch(1);
  QueueJoin(6, "a").set_member_epoch(2);
  QueueJoin(7, "b\n");
  RunRounds();
  EXPECT_EQ(got_[2].failed.code(), v1::ERROR_CODE_UNSUPPORTED_ASSIGNOR);
  EXPECT_EQ(got_[3].failed.code(), v1::ERROR_CODE_INVALID_PATTERN);
  EXPECT_EQ(got_[4].failed.code(), v1::ERROR_CODE_GROUP_FULL);
  EXPECT_EQ(got_[5].failed.code(), v1::ERROR_CODE_UNKNOWN_MEMBER);
  EXPECT_EQ(got_[6].failed.code(), v1::ERROR_CODE_FENCED_MEMBER_EPOCH);
  EXPECT_EQ(got_[7].failed.code(), v1::ERROR_CODE_INVALID_REQUEST);
  EXPECT_EQ(rows_, before);
}

TEST_F(GroupCoreTest, AVeryLargeCommitIsSplitIntoBatches) {
  auto& commit = QueueCall<v1::CommitOffsetsRequest>();
  for (int i = 0; i < 600; ++i) FillAll(commit, i);
  for (auto& offset : *commit.mutable_offsets())
    offset.mutable_metadata()->resize(kCommitMetadataBytesMax, 'x');
  RunRounds();
  EXPECT_EQ(batches_, 2);
}

TEST_F(GroupCoreTest, AnUnreadableRowFailsTheRound) {
  Join(1, "a");
  rows_.rbegin()->second.resize(3);
  MoveCoordinator();
  EXPECT_THAT(Plan().status(), HasErrorCode(ErrorCode::kCorruptRecord));
}

}  // namespace

}  // namespace barnabas::group
