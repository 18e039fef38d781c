// Tests the repair of a damaged log whose leader no replica can replace.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/partition/batch_verification.h"
#include "storage/log/guessed_end.h"
#include "storage/record/batch_reader.h"
#include "tests/broker/replication/copying_cluster.h"
#include "tests/support/batches.h"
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

  std::string FirstSegment() const {
    return "d/" + cluster_.key().ToString() + "/00000000000000000000.log";
  }
  void Damage(int64_t batch, int64_t byte = kRecordByte, int32_t broker = 1) {
    cluster_.FilesOf(broker)->FlipBits(FirstSegment(),
                                       batch * batch_bytes_ + byte, 1);
  }
  // No journal restores the files afterwards.
  void StopLeader() {
    cluster_.TableOf(1).Close([](bool complete) { EXPECT_TRUE(complete); });
    cluster_.RunFor(absl::Seconds(1));
    cluster_.Kill(1);
    ASSERT_OK(cluster_.FilesOf(1)->RemoveFile("d/journal"));
  }
  bool IsIntact(int64_t batch) {
    return VerifyBatchesAt(*cluster_.PartitionOn(1), Offset(5 * batch), 1).ok();
  }
  void StartFollower() {
    cluster_.Start(2);
    cluster_.RunFor(absl::Seconds(10));
  }
  void SetFollowerFenced(bool fenced) {
    const BrokerEpoch epoch = cluster_.image().FindBroker(BrokerId(2))->epoch;
    cluster_.builder().Add([&](internal::v1::ClusterRecord& record) {
      record.mutable_broker_change()->set_broker_id(2);
      record.mutable_broker_change()->set_broker_epoch(epoch.value());
      record.mutable_broker_change()->set_fenced(fenced);
    });
    cluster_.ApplyMetadata();
  }
  std::vector<BrokerId> Awaited() {
    return cluster_.PartitionOn(1)->damage().repair()->Awaited();
  }
  void ElectUnclean(absl::Duration wait = absl::Seconds(15)) {
    const LeaderEpoch next = cluster_.state().leader_epoch.Next();
    cluster_.Change([next](internal::v1::PartitionChangeRecord& change) {
      change.set_leader(1);
      image::RecordLoss{next, internal::v1::RecordLoss::CAUSE_UNCLEAN_ELECTION,
                        1}
          .WriteTo(change.mutable_loss());
    });
    cluster_.RunFor(wait);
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
  SetFollowerFenced(true);
  ElectUnclean();
  SetFollowerFenced(false);
  cluster_.Isolate(2, false);
  cluster_.RunFor(absl::Seconds(10));
  EXPECT_THAT(BatchesOn(1), testing::ElementsAre(0, 4, 5));
  EXPECT_THAT(BatchesOn(2), testing::ElementsAre(0, 1, 4, 5));
}

TEST_F(LeaderRepairTest, DamageAfterTheElectionIsNotGivenUp) {
  Damage(3);
  ASSERT_FALSE(IsIntact(3));
  SetFollowerFenced(true);
  ElectUnclean();
  ASSERT_TRUE(IsIntact(3));
  Damage(1);
  ASSERT_FALSE(IsIntact(1));
  cluster_.RunFor(absl::Seconds(15));
  EXPECT_FALSE(IsIntact(1));
}

TEST_F(LeaderRepairTest, ALogThatDoesNotOpenKeepsItsIntactBatches) {
  StopLeader();
  Damage(4, kMagicByte);
  cluster_.Start(1);
  cluster_.RunFor(absl::Seconds(1));
  ASSERT_FALSE(cluster_.PartitionOn(1)->Log().ok());
  ElectUnclean();
  // Health names the follower only for a log that is reported as damaged.
  EXPECT_THAT(Awaited(), testing::ElementsAre(BrokerId(2)));
  EXPECT_THAT(cluster_.TableOf(1).Troubles(), testing::SizeIs(1));
  StartFollower();
  EXPECT_THAT(cluster_.TableOf(1).Troubles(), testing::IsEmpty());
  EXPECT_THAT(BatchesOn(2), testing::ElementsAre(0, 1, 2, 3, 5));
}

TEST_F(LeaderRepairTest, TheGuessOfRecoveryEndsWithTheRepair) {
  const std::string folder = "d/" + cluster_.key().ToString();
  ASSERT_OK(log::RaiseGuessedEnd(cluster_.FilesOf(1), folder, Offset(20)));
  const auto guessed_end = [&] {
    return log::ReadGuessedEnd(cluster_.FilesOf(1), folder).value();
  };
  Damage(4);
  StartFollower();
  EXPECT_EQ(guessed_end(), Offset(20));
  ElectUnclean();
  EXPECT_EQ(guessed_end(), Offset(0));
}

TEST_F(LeaderRepairTest, AnOldLogRestoresBatchesBehindALostOne) {
  StartFollower();
  Damage(1);
  Damage(4);
  Damage(1, kRecordByte, /*broker=*/2);
  ASSERT_FALSE(VerifyBatchesAt(*cluster_.PartitionOn(2), Offset(5), 1).ok());
  cluster_.RunFor(absl::Seconds(10));
  ElectUnclean();
  EXPECT_THAT(BatchesOn(1), testing::ElementsAre(0, 2, 3, 4, 5));
}

TEST_F(LeaderRepairTest, AnOldLogRestoresBatchesBetweenItsOwnDamagedOnes) {
  cluster_.Produce(1, 6);
  StartFollower();
  for (const int64_t batch : {1, 2, 3, 4, 5}) Damage(batch, kMagicByte);
  for (const int64_t batch : {2, 4}) Damage(batch, kRecordByte, /*broker=*/2);
  ASSERT_FALSE(VerifyBatchesAt(*cluster_.PartitionOn(2), Offset(10), 1).ok());
  cluster_.RunFor(absl::Seconds(10));
  ElectUnclean(absl::Minutes(1));
  ASSERT_EQ(cluster_.state().isr.size(), 2u);
  EXPECT_THAT(BatchesOn(1), testing::ElementsAre(0, 1, 3, 5, 6));
  EXPECT_EQ(cluster_.BytesOf(2), cluster_.BytesOf(1));
}

TEST_F(LeaderRepairTest, NeitherALostHeaderNorAFullDiskEndsAnOldLog) {
  StartFollower();
  std::vector<int64_t> positions;
  for (uint64_t ticket = 6; ticket < 9; ++ticket) {
    positions.push_back(std::ssize(cluster_.BytesOf(1)));
    cluster_.ProduceKeyed(1, ticket, "key", std::string(kMiB / 2, 'v'));
    // The follower also writes its buffered batches to the segment.
    cluster_.RunFor(absl::Minutes(2));
  }
  const std::string last_two = cluster_.BytesOf(1).substr(positions[1]);
  Damage(0, positions[0] + kMagicByte);
  Damage(0, positions[1] + kMagicByte);
  Damage(0, positions[0] + kMagicByte, /*broker=*/2);
  ASSERT_FALSE(VerifyBatchesAt(*cluster_.PartitionOn(2), Offset(30), 1).ok());
  cluster_.RunFor(absl::Seconds(10));
  ElectUnclean(absl::ZeroDuration());
  for (int i = 0; i < 30'000 && cluster_.FactsOf(2).log_end < Offset(31); ++i)
    cluster_.RunFor(absl::Milliseconds(1));
  ASSERT_EQ(cluster_.FactsOf(2).log_end, Offset(31));
  cluster_.FilesOf(2)->plan()->SetCapacity(0);
  cluster_.RunFor(absl::Seconds(20));
  cluster_.FilesOf(2)->plan()->Clear();
  cluster_.RunFor(absl::Minutes(2));
  ASSERT_EQ(cluster_.state().isr.size(), 2u);
  EXPECT_TRUE(cluster_.BytesOf(1).ends_with(last_two));
}

TEST_F(LeaderRepairTest, WhatOnlyAFollowerHasStaysDamagedAfterARestart) {
  const auto leader = cluster_.PartitionOn(1);
  leader->loop()->PostAlways([leader] {
    EXPECT_OK(leader->RunOnLog(
        [](const PartitionSettings&, Offset, log::PartitionLog* log) {
          return log->cleaning().RollActive(log::RollWhen::kAlways).status();
        }));
  });
  cluster_.Produce(1, 6);
  cluster_.RunFor(absl::Seconds(1));
  StopLeader();
  ASSERT_OK(cluster_.FilesOf(1)->RemoveFile(FirstSegment()));
  cluster_.Start(1);
  cluster_.RunFor(absl::Seconds(1));
  ElectUnclean(absl::Seconds(1));
  cluster_.Start(2);
  const auto has_given_up = [this] { return IsIntact(3); };
  for (int i = 0; i < 30'000 && !has_given_up(); ++i)
    cluster_.RunFor(absl::Milliseconds(1));
  ASSERT_TRUE(has_given_up());
  ASSERT_EQ(cluster_.state().leader, BrokerId(1));
  StopLeader();
  cluster_.Start(1);
  cluster_.Elect(1, {1});
  cluster_.RunFor(absl::Seconds(15));
  ASSERT_FALSE(IsIntact(0));
  cluster_.RunFor(absl::Seconds(15));
  EXPECT_THAT(BatchesOn(1), testing::ElementsAre(0, 1, 2, 6));
  EXPECT_EQ(cluster_.BytesOf(2), cluster_.BytesOf(1));
}

TEST_F(LeaderRepairTest, ALogThatStillDoesNotOpenIsEmptiedByTheNextElection) {
  StopLeader();
  const std::string folder = "d/" + cluster_.key().ToString();
  cluster_.FilesOf(1)->FlipBits(folder + "/partition.metadata", 25, 1);
  cluster_.Start(1);
  cluster_.Start(2);
  cluster_.RunFor(absl::Seconds(1));
  ElectUnclean();
  EXPECT_FALSE(cluster_.PartitionOn(1)->Log().ok());
  EXPECT_THAT(cluster_.refusers(), testing::ElementsAre(1));
  EXPECT_THAT(BatchesOn(2), testing::ElementsAre(0, 1, 2));
  ElectUnclean();
  EXPECT_OK(cluster_.PartitionOn(1)->Log());
}

TEST_F(LeaderRepairTest, NothingIsGivenUpWhileAFollowerCopiesTowardsIt) {
  StartFollower();
  const std::string value(kMiB / 2, 'v');
  for (uint64_t ticket = 6; ticket < 26; ++ticket) {
    cluster_.ProduceKeyed(1, ticket, "key", value);
    cluster_.RunFor(absl::Milliseconds(100));
  }
  const std::string intact = cluster_.BytesOf(1);
  Damage(0, std::ssize(intact) - 1);
  Damage(0, kRecordByte, /*broker=*/2);
  cluster_.Isolate(2, true);
  ASSERT_FALSE(VerifyBatchesAt(*cluster_.PartitionOn(2), Offset(0), 1).ok());
  cluster_.RunFor(absl::Seconds(10));
  ASSERT_EQ(cluster_.FactsOf(2).log_end, Offset(0));
  ASSERT_FALSE(VerifyBatchesAt(*cluster_.PartitionOn(1), Offset(49), 1).ok());
  ElectUnclean(absl::ZeroDuration());
  cluster_.Isolate(2, false);
  for (int i = 0; i < 50'000 && cluster_.FactsOf(2).log_end < Offset(35); ++i)
    cluster_.RunFor(absl::Microseconds(100));
  cluster_.Isolate(2, true);
  cluster_.RunFor(absl::Minutes(2));
  ASSERT_THAT(cluster_.FactsOf(2).log_end.value(),
              testing::AllOf(testing::Ge(35), testing::Lt(49)));
  cluster_.Isolate(2, false);
  cluster_.RunFor(absl::Seconds(15));
  EXPECT_TRUE(cluster_.BytesOf(1) == intact);
}

TEST_F(LeaderRepairTest, NothingIsGivenUpWhileTheDiskOfAFollowerIsFull) {
  const std::string intact = cluster_.BytesOf(1);
  Damage(1);
  ASSERT_FALSE(IsIntact(1));
  cluster_.Start(2);
  cluster_.SetDiskFull(2, true);
  ElectUnclean(absl::Minutes(2));
  EXPECT_THAT(Awaited(), testing::ElementsAre(BrokerId(2)));
  cluster_.SetDiskFull(2, false);
  cluster_.RunFor(absl::Seconds(15));
  EXPECT_EQ(cluster_.BytesOf(1), intact);
  EXPECT_EQ(cluster_.BytesOf(2), intact);
}

TEST_F(LeaderRepairTest, AFollowerThatStopsIsAwaitedUntilTheNextElection) {
  Damage(1);
  ASSERT_FALSE(IsIntact(1));
  ElectUnclean();
  SetFollowerFenced(true);
  cluster_.RunFor(absl::Minutes(2));
  ASSERT_FALSE(IsIntact(1));
  ElectUnclean();
  EXPECT_THAT(BatchesOn(1), testing::ElementsAre(0, 2, 3, 4, 5));
  EXPECT_THAT(Awaited(), testing::IsEmpty());
}

TEST_F(LeaderRepairTest, AFollowerIsAskedForEachOfManyRanges) {
  for (uint64_t ticket = 6; ticket < 300; ++ticket) {
    cluster_.Produce(1, ticket);
    cluster_.RunFor(absl::Milliseconds(100));
  }
  StartFollower();
  // The follower also writes its buffered batches to the segment.
  cluster_.RunFor(absl::Minutes(2));
  for (int64_t batch = 1; batch < 290; batch += 3) {
    Damage(batch);
    Damage(batch, kRecordByte, /*broker=*/2);
  }
  Damage(298);
  cluster_.Isolate(2, true);
  ASSERT_FALSE(VerifyBatchesAt(*cluster_.PartitionOn(2), Offset(5), 1).ok());
  cluster_.RunFor(absl::Seconds(10));
  ASSERT_FALSE(IsIntact(1));
  ElectUnclean(absl::ZeroDuration());
  cluster_.Isolate(2, false);
  cluster_.RunFor(absl::Minutes(5));
  EXPECT_THAT(BatchesOn(1), testing::Contains(298));
  EXPECT_EQ(cluster_.state().isr.size(), 2u);
}

// The parameter is a byte of a batch. The wait for a follower has no time
// limit, so no kind of damage may keep the follower from answering.
class DamagedByteTest : public LeaderRepairTest,
                        public testing::WithParamInterface<int64_t> {};

TEST_P(DamagedByteTest, TheElectionEndsWithEqualLogs) {
  Damage(4, GetParam());
  Damage(1);
  ASSERT_FALSE(IsIntact(1));
  cluster_.Start(2);
  ElectUnclean(absl::Seconds(30));
  EXPECT_THAT(BatchesOn(1), testing::IsSupersetOf({0, 1, 2, 3, 5}));
  EXPECT_EQ(cluster_.BytesOf(2), cluster_.BytesOf(1));
  EXPECT_EQ(cluster_.state().isr.size(), 2u);
}

// The fields before the checksum, and the first one that it covers.
INSTANTIATE_TEST_SUITE_P(Header, DamagedByteTest,
                         testing::Range<int64_t>(0, 22));

// The leader has removed the batches before "needed", and a later tombstone.
// The follower has them all, and the former have the size of that batch.
class GapRepairTest : public testing::Test {
 protected:
  // Positions in a batch.
  static constexpr int64_t kMagicByte = 16;
  static constexpr int64_t kRecordByte = 70;

  void Fill(int superseded, int64_t value_bytes) {
    const std::string value(value_bytes, 'v');
    Produce("first", "value");
    for (int i = 0; i < superseded; ++i) Produce("before", value);
    Produce("needed", value);
    Produce("before", std::nullopt);
    for (int pass = 0; pass < 2; ++pass) {
      Produce("last", "value");
      cluster_.Compact(1);
      // The follower also writes its buffered batches to the segment.
      cluster_.RunFor(absl::Minutes(2));
    }
    intact_ = cluster_.BytesOf(1);
    ASSERT_FALSE(cluster_.KeysOn(1).contains("before"));
  }
  void Produce(const std::string& key,
               const std::optional<std::string>& value) {
    cluster_.ProduceKeyed(1, ++ticket_, key, value);
    cluster_.RunFor(absl::Milliseconds(100));
  }
  // Damages a byte of "needed" on the leader, and a key on the follower.
  void DamageAndRepair(int64_t leader_byte, const std::string& follower_key) {
    const std::string path =
        "d/" + cluster_.key().ToString() + "/00000000000000000000.log";
    cluster_.FilesOf(1)->FlipBits(
        path, support::HeaderOf(intact_).SizeBytes() + leader_byte, 1);
    cluster_.FilesOf(2)->FlipBits(
        path, static_cast<int64_t>(cluster_.BytesOf(2).find(follower_key)), 1);
    ASSERT_FALSE(
        VerifyBatchesAt(*cluster_.PartitionOn(2), Offset(0), 9 * kMiB).ok());
    cluster_.RunFor(absl::Seconds(30));
  }
  bool IsLeaderIntact() {
    return VerifyBatchesAt(*cluster_.PartitionOn(1), Offset(0), kMiB).ok();
  }

  CopyingCluster cluster_{1,
                          2,
                          {{"cleanup.policy", "compact"},
                           {"delete.retention.ms", "1"},
                           {"min.cleanable.dirty.ratio", "1"}},
                          image::kSafeguardsLevel};
  uint64_t ticket_ = 0;
  std::string intact_;
};

TEST_F(GapRepairTest, TheLeaderGetsItsBatchFromBehindALongGap) {
  Fill(/*superseded=*/15, /*value_bytes=*/100'000);
  DamageAndRepair(kRecordByte, "last");
  ASSERT_EQ(cluster_.state().isr.size(), 2u);
  EXPECT_TRUE(cluster_.BytesOf(1) == intact_);
}

TEST_F(GapRepairTest, TheLeaderRecognisesItsBatchDespiteADamagedHeader) {
  Fill(/*superseded=*/15, /*value_bytes=*/100'000);
  DamageAndRepair(kMagicByte, "last");
  ASSERT_EQ(cluster_.state().isr.size(), 2u);
  EXPECT_TRUE(cluster_.BytesOf(1) == intact_);
}

TEST_F(GapRepairTest, ASupersededBatchOfTheSameSizeDoesNotHideALoss) {
  Fill(/*superseded=*/1, /*value_bytes=*/100);
  DamageAndRepair(kRecordByte, "needed");
  EXPECT_FALSE(IsLeaderIntact());
}

TEST_F(GapRepairTest, ASupersededBatchDoesNotReplaceOneWithoutAnOffset) {
  Fill(/*superseded=*/1, /*value_bytes=*/100);
  // The first byte of the base offset.
  DamageAndRepair(0, "needed");
  EXPECT_FALSE(IsLeaderIntact());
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
