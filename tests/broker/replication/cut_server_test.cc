#include "broker/remote/cut_server.h"

#include <gtest/gtest.h>

#include "proto/types/transactions.h"
#include "storage/record/marker.h"
#include "tests/broker/replication/copying_cluster.h"
#include "tests/support/batches.h"
#include "tests/support/matchers.h"
#include "tests/support/sim_event_loop.h"

namespace barnabas::broker {
namespace {

// The server runs on broker 1, which leads a compacted partition.
class CutServerTest : public testing::Test {
 protected:
  using CutCall = internal::v1::CutCall;
  static constexpr ProducerId kTeller{kTransactionalProducersBegin};

  CutServerTest() {
    context_.set_access(absl::OkStatus());
    Produce(1, "key", "old value");
  }

  void Produce(int32_t broker, const std::string& key,
               const std::optional<std::string>& value) {
    cluster_.ProduceKeyed(broker, ++tickets_, key, value);
    cluster_.RunFor(absl::Seconds(1));
  }

  // The cluster has no coordinator, so these batches bypass the leader's
  // checks.
  void AppendDirectly(const std::string& batch) {
    const std::string stored =
        support::Stored(batch, cluster_.FactsOf(1).log_end, LeaderEpoch(0));
    const std::string_view slice = stored;
    cluster_.PartitionOn(1)->loop()->PostAlways([&] {
      EXPECT_OK(cluster_.PartitionOn(1)->RunOnReplica(
          [&](const PartitionSettings&, Offset, log::PartitionLog* log) {
            return log->AppendAsFollower(
                {support::HeaderOf(slice), {&slice, 1}});
          }));
    });
    cluster_.RunFor(absl::Milliseconds(1));
    Produce(1, "other", "moves the high watermark");
  }

  void Compact(int32_t broker) {
    cluster_.Compact(broker);
    cluster_.RunFor(absl::Seconds(40));
  }

  // Takes a cut while a transaction has replaced the key, and commits it then.
  void CutThroughTransaction(const std::optional<std::string>& value) {
    AppendDirectly(support::BatchOf({{1, "key", value, {}}},
                                    record::Codec::kNone,
                                    {kTeller, ProducerEpoch(0), 0}));
    // This closes the segment.
    Compact(1);
    EXPECT_EQ(CountCuts(), 1);
    AppendDirectly(record::BuildMarker(
        {kTeller, ProducerEpoch(0), TransactionNumber(1), true}, 1));
  }

  bool CompactionKeepsOldValue() {
    Compact(1);
    return cluster_.BytesOf(1).find("old value") != std::string::npos;
  }

  int CountCuts(CutCall::Step step = CutCall::STEP_RECORDS) {
    CutCall call;
    call.set_step(step);
    int count = -1;
    server_.Serve(call, [&count](const absl::StatusOr<RemoteAnswer>& answer) {
      count = answer.value().partitions_size();
    });
    return count;
  }

  // It asks for an empty range, which needs no store.
  absl::Status AskForBundle() {
    internal::v1::BundleCall call;
    call.add_partitions()->set_topic_id(cluster_.key().topic.ToString());
    std::optional<absl::Status> status;
    server_.Serve(call, [&status](const absl::StatusOr<RemoteAnswer>& answer) {
      status = answer.status();
    });
    cluster_.RunFor(absl::Seconds(1));
    return status.value();
  }

  CopyingCluster cluster_{1,
                          3,
                          {{"min.insync.replicas", "2"},
                           {"cleanup.policy", "compact"},
                           {"delete.retention.ms", "100"}},
                          image::kRemoteLevel};
  support::SimWorkerPool workers_{cluster_.scheduler(), {}};
  RemoteContext context_{
      {.self = BrokerId(1),
       .loop = std::make_shared<support::SimEventLoop>(cluster_.scheduler()),
       .workers = &workers_,
       .table = &cluster_.TableOf(1)}};
  CutServer server_{&context_};
  uint64_t tickets_ = 0;
};

TEST_F(CutServerTest, ALeaderWithTooFewReplicasGivesNoCut) {
  EXPECT_EQ(CountCuts(), 1);
  cluster_.Kill(2);
  cluster_.Kill(3);
  Produce(1, "key", "new value");
  cluster_.RunFor(absl::Minutes(1));
  ASSERT_EQ(cluster_.state().isr.size(), 1);
  EXPECT_EQ(CountCuts(), 0);
}

TEST_F(CutServerTest, AnOpenTransactionReplacesNoValueUntilTheRelease) {
  CutThroughTransaction("new value");
  EXPECT_TRUE(CompactionKeepsOldValue());
  CountCuts(CutCall::STEP_UNSPECIFIED);
  EXPECT_FALSE(CompactionKeepsOldValue());
}

TEST_F(CutServerTest, AnOpenTransactionDeletesNoKeyUntilTheBundle) {
  CutThroughTransaction(std::nullopt);
  EXPECT_TRUE(CompactionKeepsOldValue());
  EXPECT_OK(AskForBundle());
  EXPECT_FALSE(CompactionKeepsOldValue());
}

TEST_F(CutServerTest, AHoldOutlastsChangesOfTheLeader) {
  CutThroughTransaction("new value");
  for (const int32_t leader : {2, 1}) {
    cluster_.Elect(leader, {1, 2, 3});
    cluster_.RunFor(absl::Seconds(1));
  }
  EXPECT_TRUE(CompactionKeepsOldValue());
  EXPECT_OK(AskForBundle());
}

TEST_F(CutServerTest, ALogThatWasCopiedAgainGivesNoBundle) {
  EXPECT_EQ(CountCuts(), 1);
  cluster_.Isolate(1, true);
  cluster_.Elect(2, {2, 3});
  cluster_.RunFor(absl::Seconds(1));
  Produce(2, "key", std::nullopt);
  for (int pass = 0; pass < 2; ++pass) {
    Produce(2, "other", "makes the log dirty");
    Compact(2);
  }
  cluster_.Isolate(1, false);
  cluster_.RunFor(absl::Seconds(20));
  ASSERT_EQ(cluster_.KeysOn(1), std::set<std::string>{"other"});
  EXPECT_EQ(CodeOf(AskForBundle()), ErrorCode::kVersionMismatch);
}

}  // namespace
}  // namespace barnabas::broker
