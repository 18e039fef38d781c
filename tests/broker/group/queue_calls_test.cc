#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "proto/types/error.h"
#include "tests/broker/group/group_core_fixture.h"

namespace barnabas::group {
namespace {

// The queue is "q", and its progress is that in partition 0 of "orders".
class QueueCallsTest : public GroupCoreTest {
 protected:
  explicit QueueCallsTest(int32_t level = image::kQueuesLevel)
      : GroupCoreTest(level) {
    Next().mutable_create()->add_names("orders");
    id_ = Last().value().value().id();
  }

  // The call may be changed until the next round.
  group::QueueCall& Next(const std::string& name = "q") {
    const auto call = std::make_shared<group::QueueCall>();
    call->set_queue(name);
    core_->Enqueue(GroupCore::QueueCalled{++last_call_, call}, now_);
    return *call;
  }
  absl::StatusOr<QueueAnswer> Last() {
    RunRounds();
    const auto& envelope = peer_answers_.at(last_call_);
    if (!envelope.ok()) return envelope.status();
    QueueAnswer answer;
    EXPECT_TRUE(answer.ParseFromString(envelope->body()));
    return answer;
  }
  ErrorCode LastError() { return CodeOf(Last().status()); }

  void NextLoad(int32_t leader_epoch = 1) {
    internal::v1::LoadProgressCall& load = *Next().mutable_load();
    load.set_topic("orders");
    load.set_topic_id(image::TestId(1).ToString());
    load.set_leader_epoch(leader_epoch);
  }
  QueueAnswer Load(int32_t leader_epoch = 1) {
    NextLoad(leader_epoch);
    return Last().value();
  }
  void NextStore(const QueueAnswer& loaded, int64_t number,
                 const std::string& row) {
    internal::v1::StoreProgressCall& store = *Next().mutable_store();
    store.set_topic_id(image::TestId(1).ToString());
    store.set_epoch(loaded.progress().epoch());
    store.set_number(number);
    store.mutable_end()->set_offset(10 * number);
    store.add_rows()->set_index(5);
    store.mutable_rows(0)->set_value(row);
  }
  void NextHeartbeat(int32_t epoch, bool subscribes) {
    internal::v1::QueueHeartbeatCall& heartbeat = *Next().mutable_heartbeat();
    heartbeat.set_subscribes(subscribes);
    heartbeat.mutable_member()->set_id("m");
    heartbeat.mutable_member()->set_epoch(epoch);
    if (subscribes) heartbeat.mutable_member()->add_topics("orders");
  }

  uint64_t id_ = 0;
};

TEST_F(QueueCallsTest, ALoadSeesTheWriteOfItsRoundAndEndsLaterOnes) {
  const QueueAnswer old = Load();
  NextStore(old, 1, "one");
  const QueueAnswer next = Load(2);
  EXPECT_EQ(next.progress().end().offset(), 10);
  EXPECT_EQ(next.rows(0).value(), "one");
  NextStore(old, 2, "two");
  EXPECT_EQ(LastError(), ErrorCode::kFencedLeaderEpoch);
  NextLoad(1);
  EXPECT_EQ(LastError(), ErrorCode::kFencedLeaderEpoch);
}

TEST_F(QueueCallsTest, WritesAreStoredOnceAndWithoutGaps) {
  const QueueAnswer loaded = Load();
  NextStore(loaded, 1, "one");
  NextStore(loaded, 2, "two");
  NextStore(loaded, 1, "one");
  ASSERT_OK(Last());
  MoveCoordinator();
  NextStore(loaded, 4, "four");
  EXPECT_EQ(LastError(), ErrorCode::kFencedLeaderEpoch);
  EXPECT_EQ(Load().rows(0).value(), "two");
}

TEST_F(QueueCallsTest, ANewQueueWithTheNameInheritsNothing) {
  const QueueAnswer loaded = Load();
  NextStore(loaded, 1, "one");
  Next().set_delete_id(id_);
  Next().mutable_create()->add_names("orders");
  NextStore(loaded, 2, "two");
  Next().set_delete_id(id_);
  const QueueAnswer fresh = Load();
  EXPECT_NE(fresh.value().id(), id_);
  EXPECT_FALSE(fresh.progress().has_end());
  EXPECT_EQ(fresh.rows_size(), 0);
}

// Later versions must read these keys.
TEST_F(QueueCallsTest, KeysHaveTheirStoredForm) {
  NextStore(Load(), 1, "one");
  RunRounds();
  std::vector<std::string> keys;
  for (const auto& [key, value] : rows_) keys.push_back(key);
  using std::string_literals::operator""s;
  const std::string place =
      "\0\1q\0\x16"s + image::TestId(1).ToString() + "\0\0\0\0"s;
  EXPECT_THAT(keys, testing::ElementsAre("\x27\x1a" + place,
                                         "\x27\x1b" + place + "\0\0\0\5"s,
                                         "\x27\x1c\0\1q"s));
}

TEST_F(QueueCallsTest, ProgressEndsWithItsTopic) {
  NextStore(Load(), 1, "one");
  RunRounds();
  cluster_.Add([](internal::v1::ClusterRecord& record) {
    record.mutable_remove_topic()->set_topic_id(image::TestId(1).ToString());
  });
  Pass(11);
  EXPECT_EQ(rows_.size(), 1);
}

TEST_F(QueueCallsTest, ANameIsEitherAGroupOrAQueue) {
  QueueJoin(1, "a");
  Next("g").mutable_create()->add_names("orders");
  EXPECT_EQ(LastError(), ErrorCode::kInconsistentGroupProtocol);
  Next("new").mutable_create()->add_names("orders");
  QueueJoin(2, "b").set_group("new");
  RunRounds();
  EXPECT_EQ(got_[2].failed.code(), v1::ERROR_CODE_INCONSISTENT_GROUP_PROTOCOL);
  FillAll(QueueCall<v1::CommitOffsetsRequest>(), 1).set_group("q");
  RunRounds();
  EXPECT_EQ(CodeOf(response_.status()), ErrorCode::kInconsistentGroupProtocol);
}

TEST_F(QueueCallsTest, AMemberKeepsItsQueueUntilItsSessionEnds) {
  NextHeartbeat(0, true);
  ASSERT_OK(Last());
  Pass(44);
  Next().set_delete_id(id_);
  EXPECT_EQ(LastError(), ErrorCode::kGroupNotEmpty);
  Pass(1);
  Next().set_delete_id(id_);
  ASSERT_OK(Last());
  EXPECT_THAT(rows_, testing::IsEmpty());
}

TEST_F(QueueCallsTest, ANewCoordinatorTakesAMemberBackWithItsSubscription) {
  MoveCoordinator();
  NextHeartbeat(7, false);
  EXPECT_EQ(LastError(), ErrorCode::kUnknownMember);
  NextHeartbeat(7, true);
  EXPECT_EQ(Last().value().members(0).epoch(), 8);
  NextHeartbeat(9, false);
  EXPECT_EQ(LastError(), ErrorCode::kFencedMemberEpoch);
}

TEST_F(QueueCallsTest, AQueueHasAtMostAThousandPartitions) {
  AddTopic("wide", 997);
  Next().mutable_create()->add_names("wide");
  EXPECT_EQ(LastError(), ErrorCode::kGroupFull);
}

class MemberTopicsTest : public QueueCallsTest {
 protected:
  MemberTopicsTest() : QueueCallsTest(image::kQueuePauseLevel) {}

  // Returns whether only members read the topic afterwards.
  bool Add(const std::string& name, const std::string& topic, bool from_kafka) {
    group::QueueCall& call = Next(name);
    call.set_from_kafka(from_kafka);
    call.mutable_create()->add_names(topic);
    v1::QueueSummary summary;
    AddTopicNames(Last().value().value(), &summary);
    return std::count(summary.member_topics().begin(),
                      summary.member_topics().end(), topic) > 0;
  }
};

TEST_F(MemberTopicsTest, OnlyCreateQueueGivesTopicsToTheWorkersOfItsQueue) {
  EXPECT_FALSE(Add("q", "orders", /*from_kafka=*/true));
  EXPECT_TRUE(Add("q", "refunds", /*from_kafka=*/true));
  EXPECT_FALSE(Add("q", "refunds", /*from_kafka=*/false));
}

TEST_F(MemberTopicsTest, AllWorkersReadAQueueThatKafkaHasCreated) {
  EXPECT_FALSE(Add("shared", "orders", /*from_kafka=*/true));
  EXPECT_FALSE(Add("shared", "invoices", /*from_kafka=*/false));
  EXPECT_FALSE(Add("shared", "refunds", /*from_kafka=*/true));
}

TEST_F(MemberTopicsTest, AMemberKeepsOnlyItsOwnTopicsFromBeingRemoved) {
  Add("q", "refunds", /*from_kafka=*/false);
  NextHeartbeat(0, true);
  Next().mutable_remove()->add_names("orders");
  EXPECT_EQ(LastError(), ErrorCode::kGroupNotEmpty);
  Next().mutable_remove()->add_names("refunds");
  EXPECT_EQ(Last().value().value().topics_size(), 1);
}

}  // namespace
}  // namespace barnabas::group
