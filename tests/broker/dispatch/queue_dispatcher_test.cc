// Tests queues with evicted records and at the limit of their broker, in
// simulated time.
#include "broker/dispatch/queue_dispatcher.h"

#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/kafka/share_messages.h"
#include "proto/types/offsets_topic.h"
#include "storage/remote/remote_reader.h"
#include "tests/broker/kafka/listener_fixture.h"
#include "tests/storage/remote/download_store.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

// The queue "g" reads the topic "t". Each record has its own batch, and each
// evicted record its own chunk.
class QueueDispatcherTest : public ListenerTest {
 protected:
  explicit QueueDispatcherTest(int32_t brokers = 1)
      : ListenerTest(brokers, "os", image::kStandbyLevel) {
    std::vector<std::vector<int32_t>> replicas(kOffsetsPartitions,
                                               {brokers + 1});
    replicas[OffsetsPartitionOf("g").value()] = {1};
    cluster_.builder()
        .Broker(brokers + 1)
        .Topic(kOffsetsTopic, replicas)
        .Topic("dead", {{1}});
    cluster_.builder().Set(image::ConfigScope::kTopic,
                           cluster_.image().FindTopic("dead")->id.ToString(),
                           queue::kTakesDeadLettersKey, "true");
    Set("share.auto.offset.reset", "earliest");
    Set(queue::kDeadLetterTopicKey, "dead");
    Set("errors.deadletterqueue.copy.record.enable", "true");
    Send(kafka::ShareGroupHeartbeatRequest{"g", "a", 0, std::nullopt,
                                           std::vector<std::string>{"t"}},
         1);
    listener_.RunFor(absl::Milliseconds(200));
    Take<kafka::ShareGroupHeartbeatResponse, kafka::ShareGroupHeartbeatRequest>(
        1);
  }

  DispatchContext& context() { return listener_.dispatcher().context(); }
  void Set(const std::string& name, const std::string& value) {
    cluster_.builder().Set(image::ConfigScope::kGroup, "g", name, value);
    listener_.ApplyMetadata();
  }
  // Appends a record for each character, which is its key.
  void AddJobs(const std::string& keys) {
    for (const char key : keys)
      Append(support::BatchOf(
          {{context().Now().wall_ms, std::string(1, key), "v", {}}}));
  }
  // Appends one batch with these keys.
  void AddBatch(const std::string& keys) {
    std::vector<support::TestRecord> records;
    for (const char key : keys)
      records.push_back(
          {context().Now().wall_ms, std::string(1, key), "v", {}});
    Append(support::BatchOf(records, record::Codec::kZstd));
  }
  void Compact() {
    cluster_.SetTopic("cleanup.policy", "compact");
    listener_.RunFor(absl::Milliseconds(100));
    cluster_.Compact(1);
    // An idle queue releases the batches that it has read.
    cluster_.RunFor(absl::Seconds(2));
  }
  void EvictBelow(int64_t end) {
    const auto partition = cluster_.PartitionOn(1);
    manifest_ = store_.Fill(cluster_.key(), *partition->Log().value(),
                            Offset(end), {.chunk_bytes = 1});
    cluster_.builder().Add([&](internal::v1::ClusterRecord& record) {
      auto& remote = *record.mutable_remote_partition();
      remote.set_topic_id(cluster_.key().topic.ToString());
      remote.set_version(cluster_.image().version().value() + 1);
      remote.set_manifest("first");
      remote.set_end(end);
    });
    listener_.ApplyMetadata();
    partition->tier().Set({manifest_, &reader_});
    partition->loop()->PostAlways([=] {
      EXPECT_OK(partition->RunOnLog(
          [end](const auto&, Offset, log::PartitionLog* log) {
            return log->AdvanceStart(Offset(end));
          }));
    });
    // An idle queue releases the batches that it has read.
    cluster_.RunFor(absl::Seconds(2));
  }

  LeaderAnswer Serve(const QueueLeaderCall& call) {
    return TryServe(call).value();
  }
  absl::StatusOr<LeaderAnswer> TryServe(QueueLeaderCall call) {
    call.set_queue("g");
    *call.add_places() = PlaceOf(cluster_.key());
    absl::StatusOr<LeaderAnswer> answer;
    bool answered = false;
    context().LoopOf("g")->PostAlways([&] {
      listener_.dispatcher().Serve(call, [&](const auto& result) {
        answer = result;
        answered = true;
      });
    });
    for (int i = 0; i < 2000 && !answered; ++i)
      cluster_.RunFor(absl::Milliseconds(10));
    return answer;
  }
  // Returns the delivered offsets, or the name of the error.
  std::string Receive() {
    QueueLeaderCall call;
    call.mutable_take()->mutable_request()->set_records_max(1000);
    call.mutable_take()->mutable_request()->set_bytes_max(kMiB);
    const LeaderAnswer answer = Serve(call);
    if (!answer.errors().empty())
      return v1::ErrorCode_Name(answer.errors().at(0).code());
    lease_ = answer.lease();
    return absl::StrJoin(answer.offsets(), " ");
  }
  // Returns the offsets that a share consumer gets.
  std::string Acquire() {
    std::vector<int64_t> offsets;
    listener_.dispatcher().Acquire(
        {.queue = "g",
         .session = 1,
         .partitions = {cluster_.key()},
         .records_max = 10,
         .bytes_max = kMiB},
        [&](const AcquiredBatches& result) {
          for (const AcquiredRange& range : result.ranges) {
            for (Offset each = range.offsets.begin; each < range.offsets.end;
                 each = each.Next())
              offsets.push_back(each.value());
          }
        });
    cluster_.RunFor(absl::Seconds(2));
    return absl::StrJoin(offsets, " ");
  }
  // Settles the offsets below `end` of the last delivery.
  void Settle(int32_t end, v1::SettleAction action) {
    QueueLeaderCall call;
    auto& range = *call.mutable_settle()->add_ranges();
    range.set_count(end);
    range.set_lease(lease_);
    range.set_action(action);
    Serve(call);
  }
  // Delivers a job for each key, evicts the first ones, and settles all.
  void SettleEvicted(const std::string& keys, int64_t evicted,
                     v1::SettleAction action) {
    AddJobs(keys);
    Receive();
    EvictBelow(evicted);
    Settle(static_cast<int32_t>(keys.size()), action);
  }
  v1::QueueProgress Describe() {
    QueueLeaderCall call;
    call.set_describe_records(0);
    return Serve(call).progress();
  }
  v1::RequeueResponse Requeue(const std::vector<int64_t>& offsets) {
    QueueLeaderCall call;
    for (const int64_t each : offsets)
      call.mutable_requeue()->add_offsets(each);
    return Serve(call).requeued();
  }
  int CountFindings() {
    internal::v1::BrokerFaults faults;
    context().AddFindings(&faults);
    return faults.findings_size();
  }
  void TearDown() override {
    cluster_.PartitionOn(1)->tier().Set({});
    store_loop_.Stop();
    workers_.Stop();
  }

  absl::Duration latency_ = absl::Milliseconds(20);
  support::SimEventLoop store_loop_{cluster_.scheduler()};
  support::SimWorkerPool workers_{cluster_.scheduler()};
  remote::DownloadStore store_{
      [this](env::Task end) { store_loop_.After(latency_, std::move(end)); }};
  remote::BlockCache cache_{{.store = &store_}};
  remote::RemoteReader reader_{&cache_, &workers_};
  std::shared_ptr<const remote::Manifest> manifest_;
  queue::LeaseId lease_ = 0;
};

class ReplicatedQueueTest : public QueueDispatcherTest {
 protected:
  ReplicatedQueueTest() : QueueDispatcherTest(/*brokers=*/2) {}
};

TEST_F(ReplicatedQueueTest, AnUnconfirmedTrimLetsTheReplicaWithTheJobsLead) {
  AddJobs("ab");
  ASSERT_EQ(Receive(), "0 1");
  cluster_.Trim(1, Offset(1));
  cluster_.RunFor(absl::Seconds(20));
  EXPECT_EQ(cluster_.state().leader, BrokerId(2));
}

class HeldQueueTest : public QueueDispatcherTest {
 protected:
  // A topic with a generation is held in all states except PROMOTED.
  void SetState(v1::MirrorState state, int64_t generation = 1) {
    cluster_.builder().Add([&](internal::v1::ClusterRecord& record) {
      auto& change = *record.mutable_topic_change();
      change.set_topic_id(cluster_.key().topic.ToString());
      change.mutable_mirror()->set_mirror("m");
      change.mutable_mirror()->set_state(state);
      change.mutable_mirror()->set_generation(generation);
      change.mutable_mirror()->set_state_version(state);
    });
    listener_.ApplyMetadata();
  }
};

TEST_F(HeldQueueTest, DeliversNothingUntilItsTopicIsPromoted) {
  AddJobs("ab");
  ASSERT_FALSE(Describe().has_obstacle());
  SetState(v1::MIRROR_STATE_DEMOTED);
  EXPECT_EQ(Receive(), "");
  EXPECT_EQ(Describe().obstacle().code(), v1::ERROR_CODE_READ_ONLY_TOPIC);
  SetState(v1::MIRROR_STATE_PROMOTED);
  EXPECT_EQ(Receive(), "0 1");
}

TEST_F(HeldQueueTest, GetsItsPositionInOneStepAndOnlyWhileItIsClosing) {
  AddJobs("abcde");
  SetState(v1::MIRROR_STATE_CLOSING);
  QueueLeaderCall call;
  call.mutable_reset()->mutable_position()->set_offset(4);
  v1::StandbyReset& standby = *call.mutable_reset()->mutable_standby();
  standby.set_state_version(v1::MIRROR_STATE_CLOSING);
  standby.add_unfinished(1);
  Serve(call);
  SetState(v1::MIRROR_STATE_PROMOTED);
  standby.clear_unfinished();
  EXPECT_EQ(CodeOf(TryServe(call).status()), ErrorCode::kWrongMirrorState);
  EXPECT_EQ(Receive(), "1 4");
}

TEST_F(HeldQueueTest, OnlyARequeuedJobWithoutARecordGetsALetter) {
  AddJobs("xyabcdabcd");
  SetState(v1::MIRROR_STATE_CLOSING);
  cluster_.Trim(1, Offset(2));
  cluster_.RunFor(absl::Seconds(2));
  QueueLeaderCall call;
  call.mutable_reset()->mutable_position()->set_offset(10);
  v1::StandbyReset& standby = *call.mutable_reset()->mutable_standby();
  standby.set_state_version(v1::MIRROR_STATE_CLOSING);
  for (const int64_t offset : {-1, 0, 1, 2, 3, 6})
    standby.add_unfinished(offset);
  for (const int64_t offset : {-1, 1, 3}) standby.add_requeued(offset);
  Serve(call);
  Compact();
  SetState(v1::MIRROR_STATE_PROMOTED);
  EXPECT_EQ(Receive(), "6");
  cluster_.RunFor(absl::Seconds(2));
  // The jobs at the offsets 1 and 3 get dead letters.
  EXPECT_EQ(Describe().dead_letters() + Describe().dead(), 2);
}

TEST_F(HeldQueueTest, TheCopyOfAnOrdinaryMirrorIsNotHeld) {
  AddJobs("a");
  SetState(v1::MIRROR_STATE_COPYING, /*generation=*/0);
  EXPECT_EQ(Receive(), "0");
}

TEST_F(HeldQueueTest, AShareConsumerWaitsForThePromotionWithoutAnError) {
  AddJobs("a");
  SetState(v1::MIRROR_STATE_COPYING);
  AcquiredBatches acquired;
  listener_.dispatcher().Acquire(
      {.queue = "g",
       .session = 1,
       .partitions = {cluster_.key()},
       .records_max = 10,
       .bytes_max = kMiB,
       .wait = absl::Seconds(10)},
      [&](AcquiredBatches result) { acquired = std::move(result); });
  cluster_.RunFor(absl::Seconds(2));
  EXPECT_TRUE(acquired.ranges.empty() && acquired.errors.empty());
  SetState(v1::MIRROR_STATE_PROMOTED);
  cluster_.RunFor(absl::Seconds(2));
  EXPECT_EQ(acquired.ranges.size(), 1);
}

TEST_F(HeldQueueTest, OpenLeasesCanBeSettled) {
  AddJobs("ab");
  ASSERT_EQ(Receive(), "0 1");
  SetState(v1::MIRROR_STATE_DEMOTED);
  Settle(2, v1::SETTLE_ACTION_ACCEPT);
  EXPECT_EQ(Describe().accepted(), 2);
}

TEST_F(HeldQueueTest, ADeadRecordWaitsWithoutAFinding) {
  AddJobs("a");
  ASSERT_EQ(Receive(), "0");
  Set(queue::kDeadLetterTopicKey, "missing");
  SetState(v1::MIRROR_STATE_DEMOTED);
  Settle(1, v1::SETTLE_ACTION_REJECT);
  cluster_.RunFor(absl::Seconds(10));
  EXPECT_EQ(Describe().dead(), 1);
  EXPECT_EQ(CountFindings(), 0);
}

TEST_F(HeldQueueTest, BeginsAtTheLogStartDespiteItsSetting) {
  Set("share.auto.offset.reset", "latest");
  AddJobs("ab");
  SetState(v1::MIRROR_STATE_COPYING);
  EXPECT_EQ(Describe().backlog(), 2);
}

TEST_F(HeldQueueTest, ATrimIsNoLoss) {
  AddJobs("abc");
  SetState(v1::MIRROR_STATE_COPYING);
  ASSERT_EQ(Describe().backlog(), 3);
  cluster_.Trim(1, Offset(2));
  cluster_.RunFor(absl::Seconds(2));
  EXPECT_EQ(Describe().backlog(), 1);
  EXPECT_EQ(Describe().removed(), 0);
}

TEST_F(QueueDispatcherTest, AShareConsumerGetsNoNewOffsetWithoutARecord) {
  AddBatch("abcde");
  AddBatch("ace");
  Compact();
  EXPECT_EQ(Acquire(), "1 3 5 6 7");
}

TEST_F(QueueDispatcherTest, AShareConsumerGetsNoWaitingOffsetWithoutARecord) {
  AddBatch("abc");
  ASSERT_EQ(Receive(), "0 1 2");
  Settle(3, v1::SETTLE_ACTION_RETURN);
  AddBatch("ac");
  Compact();
  EXPECT_EQ(Acquire(), "1 3 4");
  EXPECT_EQ(Describe().backlog(), 0);
}

TEST_F(QueueDispatcherTest, RequeueWaitsForItsDownloads) {
  SettleEvicted("abcde", 5, v1::SETTLE_ACTION_ACCEPT);
  EXPECT_EQ(Requeue({4, 0, 2}).ShortDebugString(),
            "results { } results { } results { } room: 100000");
  EXPECT_EQ(Receive(), "0 2 4");
}

TEST_F(QueueDispatcherTest, RequeueEndsIfTheStoreHangs) {
  latency_ = absl::Hours(1);
  SettleEvicted("ab", 1, v1::SETTLE_ACTION_ACCEPT);
  EXPECT_EQ(Requeue({1, 0}).results(1).error().code(),
            v1::ERROR_CODE_REMOTE_UNAVAILABLE);
  EXPECT_EQ(Receive(), "1");
}

TEST_F(QueueDispatcherTest, AResetFindsAnEvictedTime) {
  SettleEvicted("a", 1, v1::SETTLE_ACTION_ACCEPT);
  QueueLeaderCall call;
  call.mutable_reset()->mutable_position()->set_timestamp_ms(1);
  Serve(call);
  EXPECT_EQ(Receive(), "0");
}

TEST_F(QueueDispatcherTest, AQueueStartsAtAnEvictedAge) {
  Set("share.auto.offset.reset", "by_duration:PT1H");
  AddJobs("a");
  EvictBelow(1);
  EXPECT_EQ(Receive(), "0");
}

TEST_F(QueueDispatcherTest, ADownloadIsNoObstacle) {
  AddJobs("a");
  EvictBelow(1);
  const v1::QueueProgress progress = Describe();
  EXPECT_FALSE(progress.has_obstacle());
  EXPECT_GT(progress.oldest_timestamp_ms(), 0);
}

TEST_F(QueueDispatcherTest, LocalJobsPassAnyNumberOfUnreadableOnes) {
  store_.away = true;
  SettleEvicted(std::string(51, 'a'), 50, v1::SETTLE_ACTION_RETURN);
  EXPECT_EQ(Receive(), "50");
  for (int64_t next = 51; next < 70; ++next) {
    EXPECT_EQ(Receive(), "ERROR_CODE_REMOTE_UNAVAILABLE");
    AddJobs("b");
    EXPECT_EQ(Receive(), absl::StrCat(next));
  }
  EXPECT_TRUE(Describe().has_obstacle());
  store_.away = false;
  for (int i = 0; i < 300; ++i) Receive();
  EXPECT_EQ(Describe().leased(), 70);
}

TEST_F(QueueDispatcherTest, AnUnreadableJobHoldsBackOnlyItsKey) {
  Set("queue.order", "key");
  latency_ = absl::Hours(1);
  SettleEvicted("a", 1, v1::SETTLE_ACTION_RETURN);
  AddJobs("ab");
  EXPECT_EQ(Receive(), "2");
  EXPECT_EQ(Receive(), "ERROR_CODE_REMOTE_UNAVAILABLE");
}

TEST_F(QueueDispatcherTest, AMissingObjectHoldsBackOnlyItsJobs) {
  SettleEvicted("ab", 2, v1::SETTLE_ACTION_RETURN);
  store_.objects.erase(manifest_->chunks[0].object.NameIn(cluster_.key()));
  EXPECT_EQ(Receive(), "1");
  EXPECT_EQ(Receive(), "ERROR_CODE_CORRUPT_RECORD");
  EXPECT_EQ(Describe().backlog(), 1);
}

TEST_F(QueueDispatcherTest, ShareConsumersPassUnreadableJobs) {
  store_.away = true;
  SettleEvicted("ab", 1, v1::SETTLE_ACTION_RETURN);
  AddJobs("c");
  EXPECT_EQ(Acquire(), "1 2");
}

TEST_F(QueueDispatcherTest, ALetterFollowsItsDownloadAtOnce) {
  SettleEvicted("a", 1, v1::SETTLE_ACTION_REJECT);
  cluster_.RunFor(5 * latency_);
  EXPECT_EQ(Describe().dead_letters(), 1);
}

TEST_F(QueueDispatcherTest, AnUnreadableLetterIsReportedAndBlocksNoOther) {
  store_.away = true;
  SettleEvicted("ab", 1, v1::SETTLE_ACTION_REJECT);
  cluster_.RunFor(absl::Seconds(5));
  EXPECT_EQ(CountFindings(), 1);
  EXPECT_EQ(Describe().dead_letters(), 1);
  store_.away = false;
  cluster_.RunFor(absl::Seconds(3));
  EXPECT_EQ(CountFindings(), 0);
  EXPECT_EQ(Describe().dead_letters(), 2);
}

TEST_F(QueueDispatcherTest, AQueueDeliversWhileOthersExceedTheBrokersLimit) {
  context().AddUnfinished(2 * context().limits().unfinished_max);
  AddJobs("ab");
  EXPECT_EQ(Receive(), "0 1");
  EXPECT_EQ(context().AdmitRoom("g", context().limits().unfinished_min), 0);
}

TEST_F(QueueDispatcherTest, OneQueueLeavesRoomForAnotherOne) {
  const int64_t partition_max = context().limits().partition.unfinished_max;
  context().AddPartitions("large", 20);
  for (int i = 0; i < 20; ++i)
    context().AddUnfinished(
        std::min(context().AdmitRoom("large", 0), partition_max));
  context().AddPartitions("small", 1);
  EXPECT_GE(context().AdmitRoom("small", 0), partition_max);
  EXPECT_LE(context().AdmitRoom("large", partition_max / 2), 0);
}

}  // namespace
}  // namespace barnabas::broker
