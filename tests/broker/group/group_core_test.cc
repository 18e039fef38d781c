#include "broker/group/group_core.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "tests/metadata/image/image_builder.h"
#include "tests/support/matchers.h"

namespace barnabas::group {
namespace {

using ::barnabas::support::HasErrorCode;
using ::testing::HasSubstr;

// Runs the core on a map, with the group "g" and four partitions of "orders".
class GroupCoreTest : public testing::Test {
 protected:
  // What a session has received.
  struct Inbox {
    v1::MemberAssignment assignment;
    v1::MemberCommitted committed;
    v1::Error failed;
  };

  GroupCoreTest() {
    cluster_.Broker(1);
    AddTopic("orders", 4);
    MoveCoordinator();
  }

  void AddTopic(const std::string& name, int partitions) {
    cluster_.Topic(name, std::vector<std::vector<int32_t>>(partitions, {1}));
  }

  void MoveCoordinator() {
    StoredRecords stored;
    stored.get = [this](std::string_view key) -> std::optional<std::string> {
      const auto row = rows_.find(std::string(key));
      if (row == rows_.end()) return std::nullopt;
      return row->second;
    };
    stored.scan = [this](auto prefix, auto from, auto visit) {
      auto row = rows_.lower_bound(std::string(std::max(prefix, from)));
      while (row != rows_.end() && row->first.starts_with(prefix) &&
             visit(row->first, row->second))
        ++row;
      return absl::OkStatus();
    };
    core_.emplace(BrokerId(1), stored);
  }

  absl::StatusOr<std::optional<std::vector<Batch>>> Plan() {
    return core_->Plan(
        {cluster_.image(), cluster_.image().version().value(), retention_ms_},
        now_);
  }

  void RunRounds() {
    do {
      ASSERT_OK_AND_ASSIGN(const auto plan, Plan());
      if (!plan.has_value()) continue;
      for (const Batch& batch : *plan) {
        ++batches_;
        for (const auto& [key, value] : batch) {
          rows_.erase(key);
          if (value.has_value()) rows_[key] = *value;
        }
      }
      ASSERT_OK_AND_ASSIGN(const auto replies, core_->Complete());
      for (const auto& [id, frame] : replies.frames) {
        if (frame.has_assignment()) got_[id].assignment = frame.assignment();
        if (frame.has_committed()) got_[id].committed = frame.committed();
        if (frame.has_failed()) got_[id].failed = frame.failed();
      }
      for (const auto& reply : replies.responses) response_ = reply.second;
    } while (core_->HasEvents());
  }

  // The sessions in `alive` send heartbeats meanwhile.
  void Pass(int seconds, const std::vector<SessionId>& alive = {}) {
    for (int i = 0; i < 2 * seconds; ++i) {
      now_.monotonic += absl::Milliseconds(500);
      now_.wall_ms += 500;
      for (const SessionId id : alive) Queue(id).mutable_heartbeat();
      RunRounds();
    }
  }

  // The Queue functions return the message, which may be changed until the
  // next round.
  v1::JoinSessionRequest& Queue(SessionId id) {
    const auto frame = std::make_shared<v1::JoinSessionRequest>();
    core_->Enqueue(GroupCore::Received{id, frame}, now_);
    return *frame;
  }
  v1::JoinGroup& QueueJoin(SessionId id, const std::string& member) {
    const auto frame = std::make_shared<v1::JoinSessionRequest>();
    core_->Enqueue(GroupCore::Joined{id, frame, "host"}, now_);
    v1::JoinGroup& join = *frame->mutable_join();
    join.set_group("g");
    join.set_member_id(member);
    join.mutable_subscription()->add_topics("orders");
    return join;
  }
  template <typename Message>
  Message& QueueCall() {
    const auto request = std::make_shared<Request>(Message());
    core_->Enqueue(GroupCore::Called{1, request}, now_);
    auto& message = std::get<Message>(*request);
    if constexpr (requires { message.group(); }) message.set_group("g");
    return message;
  }
  template <typename Commit>
  static Commit& FillAll(Commit& commit, int64_t offset) {
    for (int partition = 0; partition < 4; ++partition) {
      v1::GroupOffset* added = commit.add_offsets();
      added->set_topic("orders");
      added->set_partition(partition);
      added->set_offset(offset);
    }
    return commit;
  }

  void Join(SessionId id, const std::string& member) {
    QueueJoin(id, member);
    RunRounds();
  }
  void Release(SessionId id) {
    Queue(id).mutable_released()->set_number(got_[id].assignment.number());
    RunRounds();
  }
  // Returns the number of refused partitions.
  int CommitAll(SessionId id, int epoch, int64_t offset) {
    FillAll(*Queue(id).mutable_commit(), offset).set_member_epoch(epoch);
    RunRounds();
    return got_[id].committed.refused_size();
  }
  template <typename Message>
  Message Result() {
    RunRounds();
    return std::get<Message>(response_.value());
  }
  int StoredOffsets() {
    QueueCall<v1::GetOffsetsRequest>();
    return Result<v1::GetOffsetsResponse>().offsets_size();
  }
  v1::DescribeGroupResponse Described() {
    QueueCall<v1::DescribeGroupRequest>();
    return Result<v1::DescribeGroupResponse>();
  }
  int Has(SessionId id) { return got_[id].assignment.partitions_size(); }

  image::ImageBuilder cluster_;
  std::map<std::string, std::string> rows_;
  std::optional<GroupCore> core_;
  Instant now_ = {absl::Seconds(1), 1'000'000};
  std::optional<int64_t> retention_ms_ = 20'000;
  std::map<SessionId, Inbox> got_;
  absl::StatusOr<Response> response_;
  int batches_ = 0;
};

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
  for (const char* name : {"new", "__new", "newer"}) AddTopic(name, 1);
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
