#include "client/group/group_consumer.h"

#include <csignal>
#include <list>
#include <thread>

#include "tests/client/group/group_fixture.h"

namespace barnabas::client {
namespace {

using support::HasErrorCode;
using testing::ElementsAre;
using testing::UnorderedElementsAre;

class GroupConsumerTest : public GroupFixture {
 protected:
  void SetUp() override {
    GroupFixture::SetUp();
    options_.consumer.client = client_;
    options_.group = name_;
    options_.session_timeout = 2 * kPatience;
    options_.auto_commit_interval = absl::Hours(1);
    options_.listener.on_revoked = [this](const auto& partitions, const auto&) {
      revoked_ += partitions.size();
    };
    options_.listener.on_lost = [this](const auto&, const std::string& reason) {
      losses_.push_back(reason);
    };
    options_.listener.on_reset = [this](const PositionReset& reset) {
      resets_.push_back(absl::StrCat(reset.partition.partition, ": ",
                                     reset.old_offset.value_or(-1), " to ",
                                     reset.new_offset));
    };
  }

  GroupConsumer* Join() {
    members_.push_back(GroupConsumer::Create(options_).value());
    EXPECT_OK(members_.back()->Subscribe({name_}));
    return members_.back().get();
  }
  void CloseOldest() {
    EXPECT_OK(members_.front()->Close(kPatience));
    members_.pop_front();
  }
  // Polls all members for one record at a time.
  bool PollUntil(const std::function<bool()>& condition) {
    return Eventually([&] {
      for (const auto& member : members_) {
        const PollOutcome polled = member->Poll({}, 1).value();
        for (const auto& batch : polled.batches) {
          seen_[batch->partition()].push_back(
              batch->records()[0].offset.value());
          ++count_;
        }
        for (const auto& trouble : polled.troubles) trouble_ = trouble.status;
      }
      return condition();
    });
  }
  bool ReadUntil(int count) {
    return PollUntil([&] { return count_ >= count; });
  }
  bool AwaitPartitions(GroupConsumer* member, size_t count) {
    return PollUntil([&] { return member->Assignment().size() == count; });
  }

  void ExpectToSurviveCoordinator(int signal) {
    Produce(0, 10);
    GroupConsumer* member = Join();
    ASSERT_TRUE(ReadUntil(5));
    const GroupConsumer::Facts before = member->facts();
    const auto process = std::move(brokers_.at(before.coordinator_id).process);
    process->Signal(signal);
    ASSERT_OK(member->CommitAsync({{{name_, 0}, 3, -1, ""}}, nullptr));
    ASSERT_OK(member->Commit());
    ASSERT_TRUE(PollUntil([&] {
      return count_ == 10 &&
             member->facts().coordinator_id != before.coordinator_id;
    }));
    process->Kill();
    EXPECT_EQ(CommittedOffset(0), 5);
    EXPECT_EQ(member->facts().member_id, before.member_id);
    EXPECT_EQ(seen_[0], Range(0, 10));
  }

  // Runs an example three times for one record. The second run cannot write.
  std::string OutputAroundFailure(const std::string& example) {
    Produce(0, 5);
    const std::string output = cluster_->folder() + "/" + example;
    for (const bool fails : {false, true, false}) {
      e2e::NodeProcess process({"client/examples/cpp/" + example,
                                client_.bootstrap[0], name_, name_, "1"},
                               fails ? "/dev/full" : output);
      EXPECT_EQ(process.WaitForExit(kPatience), fails ? 1 : 0);
    }
    return e2e::ReadText(output);
  }

  GroupConsumerOptions options_;
  std::list<std::unique_ptr<GroupConsumer>> members_;
  std::map<int32_t, std::vector<int64_t>> seen_;
  int count_ = 0;
  size_t revoked_ = 0;
  std::vector<std::string> losses_;
  std::vector<std::string> resets_;
  absl::Status trouble_;
};

TEST_F(GroupConsumerTest, RebalancesNeitherRepeatNorSkipRecords) {
  for (const int partition : {0, 1}) Produce(partition, 5);
  Join();
  ASSERT_TRUE(ReadUntil(10));
  for (const int partition : {0, 1}) Produce(partition, 25);
  ASSERT_TRUE(AwaitPartitions(Join(), 1));
  EXPECT_EQ(revoked_, 1);
  CloseOldest();
  for (const int partition : {0, 1}) Produce(partition, 5);
  ASSERT_TRUE(ReadUntil(70));
  for (const int partition : {0, 1}) EXPECT_EQ(seen_[partition], Range(0, 35));
}

TEST_F(GroupConsumerTest, ListenerCommitsBeforeThePartitionMoves) {
  for (const int partition : {0, 1}) Produce(partition, 5);
  options_.auto_commit = false;
  options_.listener.on_revoked = [this](const auto& partitions, const auto&) {
    GroupConsumer& member = *members_.front();
    EXPECT_THAT(member.Poll({}), HasErrorCode(ErrorCode::kInvalidRequest));
    EXPECT_OK(member.Commit({{partitions[0], 3, -1, "note"}}));
  };
  Join();
  ASSERT_TRUE(ReadUntil(10));
  GroupConsumer* second = Join();
  ASSERT_TRUE(ReadUntil(12));
  const ConsumerPartition moved = second->Assignment().at(0);
  EXPECT_THAT(seen_[moved.partition], ElementsAre(0, 1, 2, 3, 4, 3, 4));
  EXPECT_EQ(second->Committed(moved).value().value().metadata, "note");
}

TEST_F(GroupConsumerTest, OffsetsOfATransactionCountOnlyAfterItsCommit) {
  Produce(0, 3);
  options_.auto_commit = false;
  GroupConsumer* member = Join();
  ProducerOptions options{.client = client_};
  options.transactional_id = name_;
  ASSERT_OK_AND_ASSIGN(const auto producer, Producer::Create(options));
  for (const bool commit : {false, true}) {
    ASSERT_TRUE(ReadUntil(count_ + 3));
    ASSERT_OK_AND_ASSIGN(const v1::AddOffsetsRequest offsets,
                         member->Offsets());
    ASSERT_OK(producer->AddOffsets(offsets));
    EXPECT_EQ(CommittedOffset(0), 0);
    ASSERT_OK(commit ? producer->Commit(true) : producer->Abort());
    ASSERT_OK(member->Rewind());
  }
  EXPECT_EQ(CommittedOffset(0), 3);
  Produce(0, 1);
  ASSERT_TRUE(ReadUntil(7));
  EXPECT_THAT(seen_[0], ElementsAre(0, 1, 2, 0, 1, 2, 3));
}

TEST_F(GroupConsumerTest, ExplicitCommitOfThePositionGetsItsLeaderEpoch) {
  Produce(0, 1);
  GroupConsumer* member = Join();
  ASSERT_TRUE(ReadUntil(1));
  ASSERT_OK(member->Commit({{.partition = {name_, 0}, .offset = 1}}));
  EXPECT_GE(member->Committed({name_, 0}).value().value().leader_epoch, 0);
}

TEST_F(GroupConsumerTest, AutomaticCommitsLeaveOutTheLastPoll) {
  Produce(0, 5);
  options_.auto_commit_interval = absl::ZeroDuration();
  int64_t acknowledged = 0;
  options_.listener.on_commit = [&](const CommitOutcome& outcome) {
    for (const CommitOffset& offset : outcome.acknowledged) {
      if (offset.partition.partition == 0) acknowledged = offset.offset;
    }
  };
  Join();
  ASSERT_TRUE(PollUntil([&] { return acknowledged == 5; }));
  Produce(0, 1);
  ASSERT_TRUE(ReadUntil(6));
  members_.clear();
  EXPECT_EQ(CommittedOffset(0), 5);
}

TEST_F(GroupConsumerTest, SeekPauseAndInterceptorsApply) {
  for (const int partition : {0, 1}) Produce(partition, 5);
  int intercepted = 0;
  options_.consumer.interceptors = {[&](PollOutcome*) { ++intercepted; }};
  options_.listener.on_assigned = [this](const auto&, const auto&) {
    EXPECT_OK(members_.front()->Seek({name_, 0}, StartAt::Last(2)));
    EXPECT_EQ(members_.front()->Position({name_, 0}).value(), 3);
    EXPECT_OK(members_.front()->Pause({name_, 1}));
  };
  GroupConsumer* member = Join();
  ASSERT_TRUE(ReadUntil(2));
  EXPECT_EQ(seen_[0], Range(3, 5));
  ASSERT_OK(member->Resume({name_, 1}));
  ASSERT_TRUE(ReadUntil(7));
  EXPECT_EQ(intercepted, 7);
}

TEST_F(GroupConsumerTest, WakeupEndsAPollWithoutPartitions) {
  const auto member = GroupConsumer::Create(options_).value();
  ASSERT_OK(member->Subscribe({"missing"}));
  // Returns with the first assignment, which is empty.
  ASSERT_OK(member->Poll(kPatience));
  std::thread waker([&] { member->Wakeup(); });
  EXPECT_OK(member->Poll(absl::InfiniteDuration()));
  waker.join();
}

TEST_F(GroupConsumerTest, StaticMemberIsReplacedWithoutMovingPartitions) {
  options_.instance_id = "a";
  GroupConsumer* first = Join();
  ASSERT_TRUE(AwaitPartitions(first, 2));
  options_.instance_id = "b";
  ASSERT_TRUE(AwaitPartitions(Join(), 1));
  const std::vector<ConsumerPartition> partitions = first->Assignment();
  const int32_t epoch = Describe().group_epoch();
  options_.instance_id = "a";
  GroupConsumer* successor = Join();
  ASSERT_TRUE(PollUntil([&] {
    return CodeOf(successor->facts().joined) ==
           ErrorCode::kUnreleasedInstanceId;
  }));
  CloseOldest();
  ASSERT_TRUE(AwaitPartitions(successor, 1));
  EXPECT_EQ(successor->Assignment(), partitions);
  EXPECT_EQ(Describe().group_epoch(), epoch);
  EXPECT_OK(successor->Close(kPatience, /*permanent=*/true));
  EXPECT_EQ(Describe().members_size(), 1);
}

TEST_F(GroupConsumerTest, PatternFindsANewTopic) {
  GroupConsumer* member = Join();
  ASSERT_TRUE(AwaitPartitions(member, 2));
  ASSERT_OK(member->Subscribe({}, "logs-.*"));
  ASSERT_TRUE(AwaitPartitions(member, 0));
  ASSERT_TRUE(TryCreateTopic("logs-1"));
  ASSERT_TRUE(AwaitPartitions(member, 2));
  EXPECT_EQ(member->Assignment()[0].topic, "logs-1");
}

TEST_F(GroupConsumerTest, StartIsCommittedAndDoesNotApplyToAddedPartitions) {
  Produce(0, 5);
  options_.start = StartAt::End();
  Join();
  ASSERT_TRUE(PollUntil(
      [&] { return CommittedOffset(0) == 5 && resets_.size() == 2; }));
  v1::AddPartitionsRequest request;
  request.add_topics()->set_name(name_);
  request.mutable_topics(0)->set_total(3);
  ASSERT_OK(admin_->AddPartitions(request));
  // The producer may know the topic without the new partition at first.
  const auto producer = Producer::Create({.client = client_}).value();
  ASSERT_TRUE(Eventually(
      [&] { return producer->Send({.topic = name_, .partition = 2}).ok(); }));
  ASSERT_OK(producer->Close(kPatience));
  ASSERT_TRUE(ReadUntil(1));
  EXPECT_THAT(resets_,
              UnorderedElementsAre("0: -1 to 5", "1: -1 to 0", "2: -1 to 0"));
}

TEST_F(GroupConsumerTest, RecreatedTopicIsReadFromItsStart) {
  Produce(0, 2);
  GroupConsumer* member = Join();
  ASSERT_TRUE(ReadUntil(2));
  ASSERT_OK(member->Commit());
  v1::DeleteTopicsRequest request;
  request.add_topics()->mutable_topic()->set_name(name_);
  ASSERT_OK(admin_->DeleteTopics(request));
  ASSERT_TRUE(TryCreateTopic(name_));
  Produce(0, 3);
  ASSERT_TRUE(ReadUntil(5));
  EXPECT_THAT(seen_[0], ElementsAre(0, 1, 0, 1, 2));
  EXPECT_OK(trouble_);
}

TEST_F(GroupConsumerTest, OffsetsOutOfRangeMoveToTheNearestEnd) {
  for (const int partition : {0, 1}) Produce(partition, 5);
  v1::TrimTopicRequest request;
  request.mutable_topic()->set_name(name_);
  request.mutable_to()->set_offset(3);
  ASSERT_OK(admin_->leaders().TrimTopic(request));
  SetOffset(0, 1);
  SetOffset(1, 99);
  Join();
  ASSERT_TRUE(PollUntil([&] {
    return count_ == 2 && resets_.size() == 2 && CommittedOffset(1) == 5;
  }));
  EXPECT_THAT(resets_, UnorderedElementsAre("0: 1 to 3", "1: 99 to 5"));
}

TEST_F(GroupConsumerTest, OffsetOutOfRangeFailsOnRequest) {
  Produce(0, 1);
  SetOffset(0, 99);
  options_.out_of_range = OutOfRange::kFail;
  GroupConsumer* member = Join();
  ASSERT_TRUE(PollUntil([&] { return !trouble_.ok(); }));
  EXPECT_THAT(trouble_, HasErrorCode(ErrorCode::kOffsetOutOfRange));
  ASSERT_OK(member->Seek({name_, 0}, StartAt::Start()));
  EXPECT_TRUE(ReadUntil(1));
}

TEST_F(GroupConsumerTest, MemberThatDoesNotPollLosesItsPartitions) {
  Produce(0, 2);
  options_.poll_interval_max = absl::Seconds(3);
  GroupConsumer* member = Join();
  ASSERT_TRUE(ReadUntil(1));
  ASSERT_TRUE(Eventually([&] { return Describe().members().empty(); }));
  EXPECT_THAT(member->Commit(), HasErrorCode(ErrorCode::kStaleMemberEpoch));
  ASSERT_TRUE(ReadUntil(3));
  EXPECT_THAT(losses_, testing::Contains(testing::HasSubstr("did not poll")));
  EXPECT_THAT(seen_[0], ElementsAre(0, 0, 1));
}

TEST_F(GroupConsumerTest, BadInputIsRefused) {
  const auto invalid = HasErrorCode(ErrorCode::kInvalidRequest);
  for (const std::string& group :
       {std::string(), std::string("\xff"), std::string(256, 'g')}) {
    EXPECT_THAT(
        GroupConsumer::Create({.consumer = options_.consumer, .group = group}),
        invalid);
  }
  GroupConsumer* member =
      members_.emplace_back(GroupConsumer::Create(options_).value()).get();
  EXPECT_THAT(member->Poll(kPatience), invalid);
  EXPECT_THAT(member->Subscribe({}), invalid);
  ASSERT_OK(member->Subscribe({}, "("));
  EXPECT_THAT(member->Poll(kPatience),
              HasErrorCode(ErrorCode::kInvalidPattern));
  ASSERT_OK(member->Subscribe({name_}));
  ASSERT_TRUE(AwaitPartitions(member, 2));
  EXPECT_THAT(member->Commit({{{name_, 0}, -1, -1, ""}}), invalid);
  EXPECT_THAT(member->Commit({{{name_, 0}, 0, -1, "\xff"}}), invalid);
  EXPECT_THAT(member->Pause({name_, 9}), invalid);
  EXPECT_OK(member->Close(kPatience));
  EXPECT_OK(member->Close());
  EXPECT_THAT(member->Commit(), invalid);
}

TEST_F(GroupConsumerTest, AtLeastOnceExampleRepeatsTheFailedRecord) {
  EXPECT_EQ(OutputAroundFailure("at_least_once"), "0\n1\n");
}

TEST_F(GroupConsumerTest, AtMostOnceExampleSkipsTheFailedRecord) {
  EXPECT_EQ(OutputAroundFailure("at_most_once"), "0\n2\n");
}

TEST_F(GroupConsumerTest, SurvivesAKilledCoordinator) {
  ExpectToSurviveCoordinator(SIGKILL);
}

TEST_F(GroupConsumerTest, SurvivesASilentCoordinator) {
  ExpectToSurviveCoordinator(SIGSTOP);
}

TEST_F(GroupConsumerTest, PrefetchedRecordsAreHeldBackWithoutASession) {
  Produce(0, 1000);
  options_.session_timeout = absl::Seconds(3);
  options_.consumer.client.request_timeout = options_.session_timeout;
  GroupConsumer* member = Join();
  ASSERT_TRUE(ReadUntil(1));
  for (auto& [id, broker] : brokers_) broker.process.reset();
  EXPECT_THAT(member->Commit(), HasErrorCode(ErrorCode::kRequestTimedOut));
  EXPECT_TRUE(member->Poll({}).value().batches.empty());
  EXPECT_THAT(member->Close({}), HasErrorCode(ErrorCode::kRequestTimedOut));
}

}  // namespace
}  // namespace barnabas::client
