// Tests the repair of a damaged log whose leader no replica can replace.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/partition/batch_verification.h"
#include "storage/record/batch_reader.h"
#include "tests/broker/replication/copying_cluster.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

// Broker 1 leads with six batches of five records. Broker 2 is down, and has
// the first three.
class LeaderRepairTest : public testing::Test {
 protected:
  // Positions in a batch.
  static constexpr int64_t kMagicByte = 16;
  static constexpr int64_t kRecordByte = 70;

  LeaderRepairTest() {
    for (uint64_t ticket = 0; ticket < 6; ++ticket) {
      if (ticket == 3) {
        cluster_.Kill(2);
        cluster_.Elect(1, {1});
      }
      cluster_.Produce(1, ticket);
      cluster_.RunFor(absl::Milliseconds(100));
    }
    batch_bytes_ = std::ssize(cluster_.BytesOf(1)) / 6;
  }

  void Damage(int64_t batch, int64_t byte = kRecordByte) {
    cluster_.FilesOf(1)->FlipBits(
        "d/" + cluster_.key().ToString() + "/00000000000000000000.log",
        batch * batch_bytes_ + byte, 1);
  }
  bool IsIntact(int64_t batch) {
    return VerifyBatchesAt(*cluster_.PartitionOn(1), Offset(5 * batch), 1).ok();
  }
  void StartFollower() {
    cluster_.Start(2);
    cluster_.RunFor(absl::Seconds(10));
  }
  void ElectUnclean() {
    const LeaderEpoch next = cluster_.state().leader_epoch.Next();
    cluster_.Change([next](internal::v1::PartitionChangeRecord& change) {
      change.set_leader(1);
      image::RecordLoss{next, internal::v1::RecordLoss::CAUSE_UNCLEAN_ELECTION,
                        1}
          .WriteTo(change.mutable_loss());
    });
    cluster_.RunFor(absl::Seconds(15));
  }
  // The numbers of the batches that have records.
  std::vector<int64_t> BatchesOn(int32_t broker) {
    std::vector<int64_t> numbers;
    const std::string bytes = cluster_.BytesOf(broker);
    record::BatchReader reader(bytes);
    while (const auto batch = reader.Next().value()) {
      if (batch->header.record_count > 0)
        numbers.push_back(batch->header.base_offset.value() / 5);
    }
    return numbers;
  }

  CopyingCluster cluster_{1, 2, {}, image::kSafeguardsLevel};
  int64_t batch_bytes_ = 0;
};

TEST_F(LeaderRepairTest, ABlockedFollowerSendsWhatItHasAndTheRestIsGivenUp) {
  Damage(0, kMagicByte);
  Damage(2);
  Damage(4);
  StartFollower();
  EXPECT_TRUE(IsIntact(0));
  EXPECT_TRUE(IsIntact(2));
  EXPECT_FALSE(IsIntact(4));
  ElectUnclean();
  EXPECT_THAT(BatchesOn(1), testing::ElementsAre(0, 1, 2, 3, 5));
  EXPECT_EQ(cluster_.BytesOf(2), cluster_.BytesOf(1));
  EXPECT_EQ(cluster_.state().isr.size(), 2u);
  EXPECT_THAT(cluster_.TableOf(1).Troubles(), testing::IsEmpty());
}

TEST_F(LeaderRepairTest, AFollowerWhoseLogEndsInsideTheLossContinues) {
  for (const int64_t batch : {1, 2, 3}) Damage(batch, kMagicByte);
  cluster_.Start(2);
  cluster_.Isolate(2, true);
  cluster_.RunFor(absl::Milliseconds(100));
  const auto follower = cluster_.PartitionOn(2);
  follower->loop()->PostAlways([follower] {
    EXPECT_OK(follower->RunOnReplica(
        [](const PartitionSettings&, Offset, log::PartitionLog* log) {
          return log->TruncateSuffix(Offset(10));
        }));
  });
  ASSERT_FALSE(IsIntact(1));
  ElectUnclean();
  cluster_.Isolate(2, false);
  cluster_.RunFor(absl::Seconds(10));
  EXPECT_THAT(BatchesOn(1), testing::ElementsAre(0, 4, 5));
  EXPECT_THAT(BatchesOn(2), testing::ElementsAre(0, 1, 4, 5));
}

TEST_F(LeaderRepairTest, DamageAfterTheElectionIsNotGivenUp) {
  Damage(3);
  ASSERT_FALSE(IsIntact(3));
  ElectUnclean();
  ASSERT_TRUE(IsIntact(3));
  Damage(1);
  ASSERT_FALSE(IsIntact(1));
  cluster_.RunFor(absl::Seconds(15));
  EXPECT_FALSE(IsIntact(1));
}

TEST_F(LeaderRepairTest, ALogThatDoesNotOpenKeepsItsIntactBatches) {
  cluster_.TableOf(1).Close([](bool complete) { EXPECT_TRUE(complete); });
  cluster_.RunFor(absl::Seconds(1));
  cluster_.Kill(1);
  ASSERT_OK(cluster_.FilesOf(1)->RemoveFile("d/journal"));
  Damage(4, kMagicByte);
  cluster_.Start(1);
  cluster_.RunFor(absl::Seconds(1));
  ASSERT_FALSE(cluster_.PartitionOn(1)->Log().ok());
  ElectUnclean();
  StartFollower();
  EXPECT_THAT(BatchesOn(2), testing::ElementsAre(0, 1, 2, 3, 5));
}

// The follower's old log has a key whose tombstone the leader has removed, just
// before the batch that the leader needs.
TEST(CompactedLeaderRepairTest, OnlyItsOwnBatchesReturnFromSetAside) {
  CopyingCluster cluster(1, 2,
                         {{"cleanup.policy", "compact"},
                          {"delete.retention.ms", "1"},
                          {"min.cleanable.dirty.ratio", "1"}},
                         image::kSafeguardsLevel);
  uint64_t ticket = 0;
  const auto produce = [&](const std::string& key,
                           const std::optional<std::string>& value) {
    cluster.ProduceKeyed(1, ++ticket, key, value);
    cluster.RunFor(absl::Milliseconds(100));
  };
  for (const char* key : {"first", "deleted", "needed"}) produce(key, "value");
  produce("deleted", std::nullopt);
  for (int pass = 0; pass < 2; ++pass) {
    produce("last", "value");
    cluster.Compact(1);
    cluster.RunFor(absl::Seconds(1));
  }
  ASSERT_FALSE(cluster.KeysOn(1).contains("deleted"));
  ASSERT_TRUE(cluster.KeysOn(2).contains("deleted"));
  const std::string intact = cluster.BytesOf(1);
  for (const auto& [broker, key] : {std::pair(1, "needed"), {2, "last"}}) {
    cluster.FilesOf(broker)->FlipBits(
        "d/" + cluster.key().ToString() + "/00000000000000000000.log",
        static_cast<int64_t>(cluster.BytesOf(broker).find(key)), 1);
  }
  ASSERT_FALSE(VerifyBatchesAt(*cluster.PartitionOn(2), Offset(0), kMiB).ok());
  cluster.RunFor(absl::Seconds(30));
  ASSERT_EQ(cluster.state().isr.size(), 2u);
  EXPECT_EQ(cluster.BytesOf(1), intact);
  EXPECT_EQ(cluster.BytesOf(2), intact);
}

}  // namespace
}  // namespace barnabas::broker
