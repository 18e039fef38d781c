// Tests of brokers that copy a partition from each other, in simulated time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "proto/types/error.h"
#include "storage/record/marker.h"
#include "tests/broker/replication/copying_cluster.h"
#include "tests/support/batches.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

using support::HasErrorCode;
using testing::ElementsAre;
using testing::UnorderedElementsAre;

constexpr BrokerId kFirst{1};
constexpr BrokerId kSecond{2};
constexpr BrokerId kThird{3};

TEST(FollowTest, AcksAllWaitsUntilEveryReplicaHasSynced) {
  CopyingCluster cluster(1);
  cluster.Produce(1, 1);
  cluster.Produce(1, 2, v1::ACKS_LEADER);
  cluster.RunFor(2 * LeaderFeed::kUnreadMarksDelay);
  ASSERT_TRUE(cluster.IsAnswered(1));
  ASSERT_OK(cluster.AnswerTo(1));
  EXPECT_EQ(cluster.AnswerTo(1)->replicas, 3);
  EXPECT_EQ(cluster.AnswerTo(1)->durability, v1::DURABILITY_REPLICAS_DISK);
  ASSERT_OK(cluster.AnswerTo(2));
  for (const int32_t broker : {1, 2, 3}) {
    EXPECT_EQ(cluster.FactsOf(broker).durable_end, Offset(10));
    EXPECT_EQ(cluster.BytesOf(broker), cluster.BytesOf(1));
    EXPECT_EQ(cluster.PartitionOn(broker)->high_watermark(), Offset(10));
  }
}

TEST(FollowTest, OnlyAFollowerWithAReaderGetsTheHighWatermarkSoon) {
  CopyingCluster cluster(2);
  cluster.RunFor(absl::Seconds(1));
  ASSERT_OK(
      cluster.PartitionOn(2)->readers()->Await(1, Offset(0), [](bool) {}));
  cluster.Produce(1, 1);
  cluster.RunFor(LeaderFeed::kUnreadMarksDelay / 2);
  EXPECT_EQ(cluster.PartitionOn(2)->high_watermark(), Offset(5));
  EXPECT_EQ(cluster.PartitionOn(3)->high_watermark(), Offset(0));
  cluster.RunFor(LeaderFeed::kUnreadMarksDelay);
  EXPECT_EQ(cluster.PartitionOn(3)->high_watermark(), Offset(5));
}

TEST(FollowTest, ARepeatedBatchDoesNotHideTheHighWatermarkFromFollowers) {
  CopyingCluster cluster(17);
  const std::shared_ptr<Partition> leader = cluster.PartitionOn(1);
  record::BatchProducer producer;
  producer.id = ProducerId(7);
  producer.epoch = ProducerEpoch(0);
  producer.base_sequence = 0;
  const auto bytes = std::make_shared<std::string>(support::SimpleBatch(
      5, cluster.scheduler()->clock()->WallMs(), producer));
  const auto send = [&] {
    ProducedBatch batch;
    batch.sink = std::make_shared<CollectedAnswers>();
    batch.header = support::HeaderOf(*bytes);
    batch.slices = {*bytes};
    batch.keeper = bytes;
    leader->loop()->PostAlways([leader, batch = std::move(batch)]() mutable {
      leader->Produce(std::move(batch));
    });
  };
  send();
  // The followers get the new high watermark a little later.
  ASSERT_TRUE(cluster.scheduler()->RunUntil(
      [&] { return leader->high_watermark() == Offset(5); }, absl::Seconds(1)));
  send();
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.PartitionOn(2)->high_watermark(), Offset(5));
  EXPECT_EQ(cluster.PartitionOn(3)->high_watermark(), Offset(5));
}

TEST(FollowTest, ABatchThatIsAppendedWhileAFollowerConnectsIsCopied) {
  for (int seed = 0; seed < 300; ++seed) {
    CopyingCluster cluster(seed);
    cluster.Elect(2, {1, 2, 3});
    // The only batch arrives at each point of the change of leaders.
    int remaining = seed % 60;
    ASSERT_TRUE(cluster.scheduler()->RunUntil(
        [&] {
          return cluster.PartitionOn(2)->Serve(std::nullopt).ok() &&
                 remaining-- <= 0;
        },
        absl::Minutes(1)));
    cluster.Produce(2, 1);
    cluster.RunFor(absl::Seconds(1));
    ASSERT_TRUE(cluster.IsAnswered(1)) << "seed " << seed;
    ASSERT_OK(cluster.AnswerTo(1));
  }
}

// The results of calls of ConfirmLeadership in the present epoch.
class ConfirmationTest : public testing::Test {
 protected:
  void Confirm(CopyingCluster& cluster, int32_t broker) {
    const std::shared_ptr<Partition> partition = cluster.PartitionOn(broker);
    partition->loop()->PostAlways([this, partition,
                                   epoch = cluster.state().leader_epoch] {
      partition->ConfirmLeadership(epoch, [this](const absl::Status& result) {
        results_.push_back(result);
      });
    });
  }

  std::vector<absl::Status> results_;
};

TEST_F(ConfirmationTest, ManyCallersShareTwoProbesThatAreSentAtOnce) {
  CopyingCluster cluster(30);
  for (int i = 0; i < 100; ++i) Confirm(cluster, 1);
  cluster.RunFor(LeaderFeed::kMarksDelay / 2);
  EXPECT_EQ(results_, std::vector<absl::Status>(100));
  EXPECT_EQ(cluster.PartitionOn(1)->leader()->state().probe(), 2);
}

TEST_F(ConfirmationTest, TheOnlyReplicaConfirmsAlone) {
  CopyingCluster cluster(31, 1);
  Confirm(cluster, 1);
  cluster.RunFor(absl::Milliseconds(1));
  EXPECT_THAT(results_, ElementsAre(absl::OkStatus()));
}

TEST_F(ConfirmationTest, AFollowerRefuses) {
  CopyingCluster cluster(32);
  Confirm(cluster, 2);
  cluster.RunFor(absl::Milliseconds(1));
  EXPECT_THAT(results_, ElementsAre(HasErrorCode(ErrorCode::kNotLeader)));
}

TEST_F(ConfirmationTest, ALeaderThatIsCutOffCannotUseAnEarlierProbe) {
  CopyingCluster cluster(33);
  Confirm(cluster, 1);
  cluster.RunFor(absl::Milliseconds(100));
  cluster.Isolate(1, true);
  Confirm(cluster, 1);
  cluster.RunFor(absl::Seconds(1));
  cluster.Elect(2, {2, 3});
  cluster.RunFor(absl::Seconds(10));
  EXPECT_THAT(results_, ElementsAre(absl::OkStatus(),
                                    HasErrorCode(ErrorCode::kNotLeader)));
}

TEST_F(ConfirmationTest, ItIsRefusedWhileAnEligibleReplicaMayLead) {
  CopyingCluster cluster(34, 3, {{"min.insync.replicas", "2"}});
  cluster.Isolate(1, true);
  cluster.Elect(1, {1});
  cluster.RunFor(absl::Milliseconds(100));
  Confirm(cluster, 1);
  cluster.RunFor(absl::Milliseconds(1));
  EXPECT_THAT(results_,
              ElementsAre(HasErrorCode(ErrorCode::kNotEnoughReplicas)));
}

TEST_F(ConfirmationTest, AnUnreachableFollowerLeavesAlthoughItHasAllRecords) {
  CopyingCluster cluster(35);
  cluster.Isolate(3, true);
  Confirm(cluster, 1);
  cluster.RunFor(absl::Seconds(3));
  Confirm(cluster, 1);
  cluster.RunFor(absl::Seconds(4));
  EXPECT_THAT(results_, ElementsAre(HasErrorCode(ErrorCode::kRequestTimedOut),
                                    absl::OkStatus()));
  EXPECT_THAT(cluster.state().isr, ElementsAre(kFirst, kSecond));
}

TEST_F(ConfirmationTest, ALostProbeIsSentOnTheNextConnection) {
  CopyingCluster cluster(36);
  cluster.Kill(3);
  Confirm(cluster, 1);
  cluster.RunFor(absl::Milliseconds(500));
  ASSERT_TRUE(results_.empty());
  cluster.Start(3);
  cluster.RunFor(absl::Milliseconds(500));
  EXPECT_THAT(results_, ElementsAre(absl::OkStatus()));
}

TEST(FollowTest, ReadersOfFollowersAreWokenWhetherInSyncOrNot) {
  CopyingCluster cluster(37);
  cluster.Isolate(3, true);
  cluster.Elect(1, {1, 2});
  cluster.RunFor(absl::Milliseconds(100));
  std::vector<std::pair<int32_t, size_t>> woken_with_in_sync;
  for (const int32_t broker : {2, 3}) {
    ASSERT_OK(cluster.PartitionOn(broker)->readers()->Await(
        1, Offset(0), [&, broker](bool) {
          EXPECT_EQ(cluster.PartitionOn(broker)->high_watermark(), Offset(5));
          woken_with_in_sync.emplace_back(broker, cluster.state().isr.size());
        }));
  }
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Seconds(3));
  cluster.Isolate(3, false);
  cluster.RunFor(absl::Seconds(3));
  EXPECT_THAT(woken_with_in_sync,
              ElementsAre(testing::Pair(2, 2), testing::Pair(3, 2)));
}

TEST(FollowTest, BatchesThatWereHeldBackDoNotHideANewerHighWatermark) {
  CopyingCluster cluster(38);
  cluster.Produce(1, 1);
  cluster.Produce(1, 2);
  cluster.RunFor(absl::Milliseconds(100));
  // Broker 3 holds batches back while it adopts the new log start.
  cluster.StallDisk(3, true);
  cluster.Trim(1, Offset(5));
  cluster.RunFor(absl::Milliseconds(100));
  cluster.Elect(1, {1, 2});
  cluster.RunFor(absl::Seconds(2));
  cluster.Produce(1, 3);
  cluster.RunFor(absl::Seconds(2));
  ASSERT_TRUE(cluster.IsAnswered(3));
  ASSERT_EQ(cluster.FactsOf(3).log_end, Offset(10));
  cluster.StallDisk(3, false);
  cluster.RunFor(absl::Milliseconds(100));
  EXPECT_EQ(cluster.PartitionOn(3)->high_watermark(), Offset(15));
}

TEST(FollowTest, ADeadFollowerLeavesTheIsrAndReturns) {
  CopyingCluster cluster(2);
  cluster.Kill(3);
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Seconds(1));
  EXPECT_FALSE(cluster.IsAnswered(1)) << "broker 3 is still in sync";
  cluster.RunFor(absl::Seconds(6));
  ASSERT_TRUE(cluster.IsAnswered(1));
  EXPECT_OK(cluster.AnswerTo(1));
  EXPECT_EQ(cluster.AnswerTo(1)->replicas, 2);
  EXPECT_THAT(cluster.state().isr, ElementsAre(kFirst, kSecond));
  cluster.Start(3);
  cluster.RunFor(absl::Seconds(2));
  EXPECT_THAT(cluster.state().isr,
              UnorderedElementsAre(kFirst, kSecond, kThird));
  EXPECT_EQ(cluster.BytesOf(3), cluster.BytesOf(1));
}

TEST(FollowTest, TheCatchUpLimitDoesNotDelayAReplicaThatIsJoining) {
  CopyingCluster cluster(2);
  cluster.builder().Set(image::ConfigScope::kCluster, "",
                        "replica.catchup.max.bytes.per.second", "1");
  cluster.Kill(3);
  cluster.Elect(1, {1, 2});
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Seconds(1));
  cluster.SetControllerDelay(absl::Seconds(3));
  cluster.Start(3);
  cluster.RunFor(absl::Seconds(2));
  ASSERT_EQ(cluster.BytesOf(3), cluster.BytesOf(1));
  ASSERT_THAT(cluster.state().isr, ElementsAre(kFirst, kSecond));
  cluster.Produce(1, 2);
  cluster.RunFor(absl::Milliseconds(100));
  EXPECT_TRUE(cluster.IsAnswered(2));
}

TEST(FollowTest, AnOldLeaderRemovesWhatWasNotCommitted) {
  CopyingCluster cluster(3);
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Milliseconds(100));
  // Broker 1 goes on alone for a while.
  cluster.Isolate(1, true);
  cluster.Produce(1, 2);
  cluster.Produce(1, 3, v1::ACKS_LEADER);
  cluster.RunFor(absl::Milliseconds(500));
  EXPECT_FALSE(cluster.IsAnswered(2));
  cluster.Elect(2, {2, 3});
  cluster.RunFor(absl::Milliseconds(100));
  EXPECT_THAT(cluster.AnswerTo(2), HasErrorCode(ErrorCode::kRequestTimedOut))
      << "it may be stored";
  cluster.Produce(2, 4);
  cluster.RunFor(absl::Milliseconds(100));
  ASSERT_OK(cluster.AnswerTo(4));
  EXPECT_EQ(cluster.AnswerTo(4)->base_offset, Offset(5));
  cluster.Isolate(1, false);
  cluster.RunFor(absl::Seconds(3));
  EXPECT_EQ(cluster.TruncatedOn(1), 10);
  EXPECT_EQ(cluster.BytesOf(1), cluster.BytesOf(2));
  EXPECT_THAT(cluster.state().isr,
              UnorderedElementsAre(kFirst, kSecond, kThird));
}

TEST(FollowTest, ANewLeaderKeepsItsWholeLog) {
  CopyingCluster cluster(4);
  cluster.Isolate(3, true);
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Milliseconds(50));
  EXPECT_EQ(cluster.FactsOf(2).log_end, Offset(5));
  EXPECT_EQ(cluster.PartitionOn(2)->high_watermark(), Offset(0));
  cluster.Kill(1);
  cluster.Elect(2, {2, 3});
  cluster.Isolate(3, false);
  cluster.RunFor(absl::Seconds(2));
  EXPECT_EQ(cluster.FactsOf(3).log_end, Offset(5));
  EXPECT_EQ(cluster.PartitionOn(2)->high_watermark(), Offset(5));
}

TEST(FollowTest, TheEndIsUnknownUntilTheNewLeaderKnowsWhatWasCommitted) {
  CopyingCluster cluster(5);
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Milliseconds(3));
  cluster.Isolate(3, true);
  cluster.Kill(1);
  cluster.Elect(2, {2, 3});
  cluster.RunFor(absl::Milliseconds(20));
  EXPECT_FALSE(cluster.PartitionOn(2)->Serve(std::nullopt)->end_known);
  cluster.Isolate(3, false);
  cluster.RunFor(absl::Seconds(2));
  EXPECT_TRUE(cluster.PartitionOn(2)->Serve(std::nullopt)->end_known);
}

TEST(FollowTest, BelowTheMinimumOfInSyncReplicasAcksAllIsRefused) {
  CopyingCluster cluster(6, 3, {{"min.insync.replicas", "2"}});
  cluster.Elect(1, {1});
  cluster.Isolate(2, true);
  cluster.Isolate(3, true);
  cluster.RunFor(absl::Milliseconds(10));
  cluster.Produce(1, 1);
  cluster.Produce(1, 2, v1::ACKS_LEADER);
  cluster.RunFor(absl::Milliseconds(50));
  EXPECT_THAT(cluster.AnswerTo(1), HasErrorCode(ErrorCode::kNotEnoughReplicas));
  EXPECT_OK(cluster.AnswerTo(2));
  EXPECT_EQ(cluster.PartitionOn(1)->high_watermark(), Offset(0));
  cluster.Isolate(2, false);
  cluster.Isolate(3, false);
  cluster.RunFor(absl::Seconds(3));
  EXPECT_EQ(cluster.PartitionOn(1)->high_watermark(), Offset(5));
}

TEST(FollowTest, AHandoverLosesNothingAlsoWithAcksLeader) {
  CopyingCluster cluster(7);
  for (uint64_t ticket = 1; ticket <= 20; ++ticket) {
    cluster.Produce(1, ticket, v1::ACKS_LEADER);
  }
  cluster.RunFor(absl::Milliseconds(1));
  const std::shared_ptr<Partition> old = cluster.PartitionOn(1);
  old->loop()->PostAlways([old] { old->Yield(LeaderEpoch(0), kSecond); });
  cluster.Produce(1, 21, v1::ACKS_LEADER);
  cluster.RunFor(absl::Milliseconds(300));
  EXPECT_EQ(cluster.state().leader, kSecond);
  int64_t acknowledged = 0;
  for (uint64_t ticket = 1; ticket <= 21; ++ticket) {
    ASSERT_TRUE(cluster.IsAnswered(ticket)) << ticket;
    if (cluster.AnswerTo(ticket).ok()) ++acknowledged;
  }
  EXPECT_GE(acknowledged, 20);
  EXPECT_GE(cluster.FactsOf(2).log_end, Offset(5 * acknowledged));
  EXPECT_EQ(cluster.TruncatedOn(1), 0);
}

TEST(FollowTest, AFollowerBelowTheLogStartBeginsAgainThere) {
  CopyingCluster cluster(8, 3, {{"segment.bytes", "65536"}});
  cluster.Kill(3);
  cluster.Elect(1, {1, 2});
  for (uint64_t ticket = 1; ticket <= 50; ++ticket) cluster.Produce(1, ticket);
  cluster.RunFor(absl::Seconds(1));
  const std::shared_ptr<Partition> leader = cluster.PartitionOn(1);
  leader->loop()->PostAlways([leader] {
    EXPECT_OK(leader->RunOnLog(
        [](const PartitionSettings&, Offset, log::PartitionLog* log) {
          return log->AdvanceStart(Offset(102));
        }));
    leader->leader()->OnLogStartAdvanced();
  });
  cluster.RunFor(absl::Seconds(2));
  EXPECT_EQ(cluster.FactsOf(2).log_start, Offset(102)) << "followers adopt it";
  cluster.Start(3);
  cluster.RunFor(absl::Seconds(5));
  EXPECT_EQ(cluster.FactsOf(3).log_start, Offset(102));
  EXPECT_EQ(cluster.FactsOf(3).log_end, Offset(250));
  EXPECT_EQ(cluster.BytesOf(3), cluster.BytesOf(1));
}

TEST(FollowTest, AFollowerWithAFullDiskLeavesTheIsrAtOnce) {
  CopyingCluster cluster(9);
  cluster.FilesOf(3)->plan()->Fail({.action = support::FileAction::kWrite,
                                    .path_part = ".log",
                                    .times = support::FaultPlan::kForEver,
                                    .error = ENOSPC});
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Milliseconds(500));
  ASSERT_TRUE(cluster.IsAnswered(1));
  EXPECT_OK(cluster.AnswerTo(1));
  EXPECT_THAT(cluster.state().isr, ElementsAre(kFirst, kSecond));
}

TEST(FollowTest, AFollowerSyncsTheBatchesBeforeOneThatDoesNotFit) {
  CopyingCluster cluster(41);
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Milliseconds(100));
  // It gets the next two batches in one frame, and has space for one.
  cluster.Isolate(3, true);
  cluster.Produce(1, 2);
  cluster.Produce(1, 3);
  cluster.RunFor(absl::Seconds(6));
  cluster.FilesOf(3)->plan()->Fail({.action = support::FileAction::kWrite,
                                    .path_part = ".log",
                                    .after = 1,
                                    .times = support::FaultPlan::kForEver,
                                    .error = ENOSPC});
  cluster.Isolate(3, false);
  cluster.RunFor(absl::Seconds(3));
  ASSERT_EQ(cluster.FactsOf(3).log_end, Offset(10));
  EXPECT_EQ(cluster.FactsOf(3).durable_end, Offset(10));
}

TEST(FollowTest, ALeaderWithAFullDiskHandsOver) {
  CopyingCluster cluster(15);
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Milliseconds(100));
  cluster.SetDiskFull(1, true);
  cluster.Produce(1, 2);
  cluster.RunFor(absl::Milliseconds(100));
  EXPECT_NE(cluster.state().leader, kFirst);
  EXPECT_THAT(cluster.AnswerTo(2), HasErrorCode(ErrorCode::kNotLeader))
      << "the client sends it to the new leader";
  // Where no replica has space, the client learns why.
  cluster.SetDiskFull(2, true);
  cluster.SetDiskFull(3, true);
  uint64_t ticket = 2;
  for (int i = 0; i < 5; ++i) {
    cluster.Produce(cluster.state().leader.value(), ++ticket);
    cluster.RunFor(absl::Seconds(1));
  }
  EXPECT_THAT(cluster.AnswerTo(ticket), HasErrorCode(ErrorCode::kDiskFull));
  for (const int32_t broker : {1, 2, 3}) cluster.SetDiskFull(broker, false);
  cluster.RunFor(absl::Seconds(5));
  cluster.Produce(cluster.state().leader.value(), ++ticket);
  cluster.RunFor(absl::Milliseconds(100));
  EXPECT_OK(cluster.AnswerTo(ticket));
  EXPECT_EQ(cluster.state().isr.size(), 3u);
}

TEST(FollowTest, FollowersWithFullDisksLetATransactionEnd) {
  for (const bool behind : {false, true}) {
    SCOPED_TRACE(behind ? "they have refused a batch" : "they are in sync");
    CopyingCluster cluster(15, 3, {{"min.insync.replicas", "2"}});
    const std::shared_ptr<Partition> leader = cluster.PartitionOn(1);
    // There is no coordinator, so the batches go to the log directly. The next
    // epoch makes the followers connect again.
    const auto append = [&](const std::string& batch) {
      leader->loop()->PostAlways([&] {
        EXPECT_OK(leader->RunOnLog(
            [&](const PartitionSettings&, Offset, log::PartitionLog* log) {
              const std::string_view slice = batch;
              return log
                  ->AppendAsLeader({support::HeaderOf(batch), {&slice, 1}},
                                   cluster.state().leader_epoch)
                  .status();
            }));
        leader->Checkpoint([] {});
      });
      cluster.RunFor(absl::Milliseconds(100));
      cluster.Change([](auto& change) { change.set_leader(1); });
      cluster.RunFor(absl::Seconds(5));
    };
    const ProducerId id = TransactionalProducerId(1, PartitionIndex(0));
    const int64_t now_ms = cluster.scheduler()->clock()->WallMs();
    append(support::BatchOf({{now_ms, "key", "value", {}}},
                            record::Codec::kNone, {id, ProducerEpoch(0), 0}));
    ASSERT_EQ(leader->Serve(std::nullopt)->stable_end, Offset(0));
    for (const int32_t broker : {1, 2, 3}) cluster.SetDiskFull(broker, true);
    if (behind) append(support::SimpleBatch(5, now_ms));
    append(record::BuildMarker(
        {id, ProducerEpoch(0), TransactionNumber(1), true}, now_ms));
    EXPECT_EQ(leader->Serve(std::nullopt)->stable_end, Offset(behind ? 7 : 2));
    cluster.Produce(1, 1);
    cluster.RunFor(absl::Milliseconds(100));
    EXPECT_THAT(cluster.AnswerTo(1), HasErrorCode(ErrorCode::kDiskFull));
  }
}

TEST(FollowTest, AReplicaThatMissedTombstonesIsCopiedAgain) {
  CopyingCluster cluster(10, 3,
                         {{"cleanup.policy", "compact"},
                          {"delete.retention.ms", "1"},
                          {"segment.bytes", "65536"}});
  cluster.ProduceKeyed(1, 1, "deleted", "value");
  cluster.RunFor(absl::Milliseconds(100));
  cluster.Kill(3);
  cluster.Elect(1, {1, 2});
  cluster.ProduceKeyed(1, 2, "deleted", std::nullopt);
  cluster.ProduceKeyed(1, 3, "kept", "value");
  cluster.RunFor(absl::Milliseconds(100));
  // The first pass gives the tombstone its horizon, the second one removes it.
  for (int pass = 0; pass < 2; ++pass) {
    cluster.Compact(1);
    cluster.RunFor(absl::Seconds(1));
    cluster.ProduceKeyed(1, 4 + pass, "kept", "value");
    cluster.RunFor(absl::Milliseconds(100));
  }
  ASSERT_GE(cluster.FactsOf(1).tombstone_floor, Offset(2));
  ASSERT_EQ(cluster.KeysOn(1), std::set<std::string>{"kept"});
  cluster.Start(3);
  cluster.RunFor(absl::Seconds(5));
  EXPECT_EQ(cluster.KeysOn(3), std::set<std::string>{"kept"});
  EXPECT_EQ(cluster.state().isr.size(), 3u);
}

TEST(FollowTest, TheCopyOfACompactedLogKnowsWhereAnEpochEnded) {
  CopyingCluster cluster(10, 3, {{"cleanup.policy", "compact"}});
  cluster.ProduceKeyed(1, 1, "first", "value");
  cluster.RunFor(absl::Milliseconds(100));
  cluster.Isolate(1, true);
  cluster.ProduceKeyed(1, 2, "uncommitted", "value");
  cluster.RunFor(absl::Milliseconds(100));
  ASSERT_EQ(cluster.FactsOf(1).log_end, Offset(2));
  cluster.Kill(3);
  cluster.Elect(2, {2});
  for (int ticket = 3; ticket < 6; ++ticket) {
    cluster.ProduceKeyed(2, ticket, "replaced", "value");
    cluster.RunFor(absl::Milliseconds(100));
  }
  cluster.Compact(2);
  cluster.RunFor(absl::Seconds(1));
  cluster.Start(3);
  cluster.RunFor(absl::Seconds(5));
  cluster.Elect(3, {2, 3});
  cluster.Isolate(1, false);
  cluster.RunFor(absl::Seconds(5));
  EXPECT_EQ(cluster.KeysOn(1), (std::set<std::string>{"first", "replaced"}));
}

TEST(FollowTest, TheHighWatermarkOfAReplicaIsNeverAboveItsLogEnd) {
  CopyingCluster cluster(16, 3,
                         {{"cleanup.policy", "compact"},
                          {"delete.retention.ms", "1"},
                          {"segment.bytes", "65536"}});
  cluster.ProduceKeyed(1, 1, "kept", "value");
  cluster.ProduceKeyed(1, 2, "deleted", "value");
  cluster.RunFor(2 * LeaderFeed::kUnreadMarksDelay);
  ASSERT_EQ(cluster.PartitionOn(3)->high_watermark(), Offset(2));
  cluster.Isolate(3, true);
  cluster.Elect(1, {1, 2});
  cluster.ProduceKeyed(1, 3, "deleted", std::nullopt);
  cluster.RunFor(absl::Milliseconds(100));
  for (int pass = 0; pass < 2; ++pass) {
    cluster.Compact(1);
    cluster.RunFor(absl::Seconds(1));
    cluster.ProduceKeyed(1, 4 + pass, "other", "value");
    cluster.RunFor(absl::Milliseconds(100));
  }
  ASSERT_GE(cluster.FactsOf(1).tombstone_floor, Offset(3));
  // Its log is replaced, and meanwhile it has none.
  cluster.Isolate(3, false);
  const auto is_copied = [&cluster] {
    if (!cluster.PartitionOn(3)->Log().ok()) return false;
    const Offset end = cluster.FactsOf(3).log_end;
    EXPECT_LE(cluster.PartitionOn(3)->high_watermark(), end);
    return end == cluster.FactsOf(1).log_end;
  };
  EXPECT_TRUE(cluster.scheduler()->RunUntil(is_copied, absl::Seconds(10)));
}

TEST(FollowTest, AMissingOrDamagedLogIsCopiedAgain) {
  for (const bool missing : {true, false}) {
    SCOPED_TRACE(missing ? "missing" : "damaged");
    CopyingCluster cluster(11);
    for (uint64_t ticket = 1; ticket <= 20; ++ticket) {
      cluster.Produce(1, ticket);
      cluster.RunFor(absl::Milliseconds(10));
    }
    // The high watermarks are saved every few seconds.
    cluster.RunFor(absl::Seconds(6));
    cluster.Kill(1);
    if (missing) {
      cluster.RemoveLogOf(1);
    } else {
      cluster.DamageLogOf(1);
    }
    // Broker 1 still counts as in sync, and even leads.
    cluster.Start(1);
    cluster.RunFor(absl::Seconds(5));
    EXPECT_NE(cluster.state().leader, kFirst);
    EXPECT_EQ(cluster.state().isr.size(), 3u);
    EXPECT_EQ(cluster.FactsOf(1).log_end, Offset(100));
    EXPECT_EQ(cluster.BytesOf(1), cluster.BytesOf(2));
  }
}

TEST(FollowTest, TheLossOfALogIsNoticedSoonAfterItsCreation) {
  CopyingCluster cluster(39);
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Milliseconds(100));
  cluster.Kill(1);
  cluster.RemoveLogOf(1);
  cluster.Start(1);
  cluster.RunFor(absl::Seconds(5));
  EXPECT_EQ(cluster.FactsOf(1).log_end, Offset(5));
}

TEST(FollowTest, AReplicaThatWasMovedAwayBeforeARestartCanReturn) {
  CopyingCluster cluster(40);
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Seconds(6));
  cluster.Elect(1, {1, 2});
  cluster.Reassign({1, 2});
  cluster.RunFor(absl::Milliseconds(100));
  cluster.Kill(3);
  cluster.Start(3);
  cluster.RunFor(absl::Milliseconds(100));
  cluster.Reassign({1, 2, 3});
  cluster.RunFor(absl::Seconds(2));
  EXPECT_THAT(cluster.state().isr,
              UnorderedElementsAre(kFirst, kSecond, kThird));
}

TEST(FollowTest, ALogThatBeginsAboveTheNewLeadersEndBeginsAgain) {
  CopyingCluster cluster(12);
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Milliseconds(100));
  cluster.Kill(2);
  cluster.Elect(1, {1, 3});
  for (uint64_t ticket = 2; ticket <= 10; ++ticket) cluster.Produce(1, ticket);
  cluster.RunFor(absl::Milliseconds(100));
  cluster.Trim(1, Offset(40));
  cluster.RunFor(absl::Seconds(2));
  ASSERT_EQ(cluster.FactsOf(3).log_start, Offset(40));
  cluster.Kill(1);
  cluster.Start(2);
  // An unclean election: broker 2 lacks committed records.
  cluster.Elect(2, {2});
  cluster.RunFor(absl::Milliseconds(100));
  for (uint64_t ticket = 11; ticket <= 30; ++ticket) {
    cluster.Produce(2, ticket);
  }
  cluster.RunFor(absl::Seconds(5));
  EXPECT_EQ(cluster.FactsOf(3).log_end, cluster.FactsOf(2).log_end);
  EXPECT_EQ(cluster.state().isr.size(), 2u);
  EXPECT_LE(cluster.FactsOf(3).log_start, Offset(5))
      << "it lacks records that it never had";
}

TEST(FollowTest, WhatWasCommittedStaysReadableAfterARestart) {
  CopyingCluster cluster(13, 3, {{"min.insync.replicas", "2"}});
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Seconds(6));
  for (const int32_t broker : {1, 2, 3}) cluster.Kill(broker);
  cluster.Elect(1, {1});
  cluster.Start(1);
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.PartitionOn(1)->high_watermark(), Offset(5));
}

TEST(FollowTest, AnyReplicaServesReadersThatAskForIt) {
  CopyingCluster cluster(14);
  cluster.Produce(1, 1);
  cluster.RunFor(2 * LeaderFeed::kUnreadMarksDelay);
  const std::shared_ptr<Partition> replica = cluster.PartitionOn(2);
  EXPECT_THAT(replica->Serve(std::nullopt),
              HasErrorCode(ErrorCode::kNotLeader));
  const auto served = replica->Serve(std::nullopt, ReadFrom::kAnyReplica);
  ASSERT_OK(served);
  EXPECT_EQ(served->high_watermark, Offset(5));
  bool woken = false;
  ASSERT_OK(replica->readers()->Await(1, Offset(5),
                                      [&woken](bool) { woken = true; }));
  EXPECT_FALSE(woken);
  cluster.Produce(1, 2);
  cluster.RunFor(absl::Milliseconds(100));
  EXPECT_TRUE(woken);
}

// Leaders change at random while records are produced. Everything that was
// acknowledged by all replicas remains, and the logs become equal.
TEST(FollowTest, AcknowledgedRecordsSurviveRandomChanges) {
  size_t acknowledged = 0;
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(seed);
    CopyingCluster cluster(seed);
    uint64_t ticket = 0;
    for (int round = 0; round < 12; ++round) {
      const auto leader = cluster.state().leader.value();
      for (int i = 0; i < 10; ++i) cluster.Produce(leader, ++ticket);
      cluster.RunFor(absl::Milliseconds(cluster.scheduler()->Draw() % 8));
      // A member of the in-sync set leads next. The old leader is cut off from
      // the others first, in half of the cases.
      std::vector<int32_t> isr;
      for (const BrokerId id : cluster.state().isr) isr.push_back(id.value());
      const int32_t next = isr[cluster.scheduler()->Draw() % isr.size()];
      const bool cut = cluster.scheduler()->Draw() % 2 == 0 && next != leader;
      if (cut) {
        cluster.Isolate(leader, true);
        for (int i = 0; i < 3; ++i) cluster.Produce(leader, ++ticket);
        cluster.RunFor(absl::Milliseconds(cluster.scheduler()->Draw() % 30));
        std::erase(isr, leader);
      }
      cluster.Elect(next, isr);
      cluster.RunFor(absl::Milliseconds(cluster.scheduler()->Draw() % 50));
      if (cut) cluster.Isolate(leader, false);
      cluster.RunFor(absl::Milliseconds(cluster.scheduler()->Draw() % 2000));
    }
    cluster.RunFor(absl::Seconds(40));
    EXPECT_EQ(cluster.state().isr.size(), 3u);
    const std::string bytes = cluster.BytesOf(1);
    EXPECT_EQ(cluster.BytesOf(2), bytes);
    EXPECT_EQ(cluster.BytesOf(3), bytes);
    const Offset end = cluster.FactsOf(1).log_end;
    std::set<int64_t> offsets;
    for (uint64_t i = 1; i <= ticket; ++i) {
      ASSERT_TRUE(cluster.IsAnswered(i)) << i;
      if (!cluster.AnswerTo(i).ok()) continue;
      EXPECT_LE(cluster.AnswerTo(i)->end_offset, end);
      EXPECT_TRUE(
          offsets.insert(cluster.AnswerTo(i)->base_offset.value()).second)
          << "two acknowledged batches have the same offset";
    }
    acknowledged += offsets.size();
  }
  // With some seeds, most elections interrupt the batches before them.
  EXPECT_GT(acknowledged, 30 * 50u);
}

}  // namespace
}  // namespace barnabas::broker
