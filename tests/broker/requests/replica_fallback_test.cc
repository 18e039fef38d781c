#include "broker/requests/replica_fallback.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "barnabas/v1/consumer.pb.h"
#include "broker/partition/batch_verification.h"
#include "broker/requests/partition_reader.h"
#include "proto/types/error.h"
#include "proto/types/units.h"
#include "tests/broker/replication/copying_cluster.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

// Three brokers with four batches of five records. Broker 1 leads.
class ReplicaFallbackTest : public testing::TestWithParam<v1::Lane> {
 protected:
  ReplicaFallbackTest() {
    for (uint64_t ticket = 0; ticket < 4; ++ticket) cluster_.Produce(1, ticket);
    cluster_.RunFor(absl::Seconds(2));
    intact_ = cluster_.BytesOf(1);
  }

  // Changes a byte of the second batch.
  void Flip(int32_t broker, int64_t byte, uint8_t mask = 1) {
    cluster_.FilesOf(broker)->FlipBits(
        absl::StrCat("d/", cluster_.key().ToString(),
                     "/00000000000000000000.log"),
        std::ssize(intact_) / 4 + byte, mask);
  }
  // Reads from broker 1 until an error or the end, as a service does.
  absl::Status ReadFromOffset(int64_t from) {
    const std::shared_ptr<Partition> partition = cluster_.PartitionOn(1);
    PartitionReader reader(partition, Offset(from), Offset(20));
    absl::Status status;
    for (int i = 0; i < 20 && status.ok() && !reader.AtEnd(); ++i) {
      v1::FetchedPartition answer;
      status =
          FillAnswer(GetParam(), {.bytes = kMiB}, &buffers_, &reader, &answer)
              .status();
    }
    reached_ = reader.next();
    return fallback_.ForReader(partition, status);
  }

  CopyingCluster cluster_{1};
  BufferPool buffers_{kMiB};
  ReplicaFallback fallback_{
      {.self = BrokerId(1), .image = [this] { return cluster_.image(); }}};
  std::string intact_;
  Offset reached_;
};

TEST_P(ReplicaFallbackTest, TheReaderRetriesAndTheLogIsRepaired) {
  Flip(1, 70);
  EXPECT_THAT(ReadFromOffset(0),
              support::HasErrorCode(ErrorCode::kLeaderNotAvailable));
  EXPECT_EQ(reached_, Offset(5));
  cluster_.RunFor(absl::Seconds(10));
  EXPECT_NE(cluster_.state().leader, BrokerId(1));
  EXPECT_EQ(cluster_.state().isr.size(), 3u);
  EXPECT_EQ(cluster_.BytesOf(1), intact_);
}

TEST_P(ReplicaFallbackTest, ADamagedControlBitHidesNoRecords) {
  Flip(1, 22, 1 << 5);
  EXPECT_THAT(ReadFromOffset(0),
              support::HasErrorCode(ErrorCode::kLeaderNotAvailable));
  EXPECT_EQ(reached_, Offset(5));
}

TEST_P(ReplicaFallbackTest, TheReaderWaitsForAReplicaThatIsDown) {
  cluster_.Kill(2);
  cluster_.Kill(3);
  cluster_.Elect(1, {1});
  Flip(1, 70);
  for (int attempt = 0; attempt < 3; ++attempt) {
    EXPECT_THAT(ReadFromOffset(5),
                support::HasErrorCode(ErrorCode::kLeaderNotAvailable));
    cluster_.RunFor(absl::Seconds(1));
  }
  EXPECT_FALSE(fallback_.CheckStart(cluster_.PartitionOn(1), Offset(5)).ok());
  EXPECT_OK(fallback_.CheckStart(cluster_.PartitionOn(1), Offset(10)));
  cluster_.Start(2);
  cluster_.RunFor(absl::Seconds(10));
  EXPECT_EQ(cluster_.state().leader, BrokerId(2));
  EXPECT_EQ(cluster_.BytesOf(1), intact_);
}

TEST_P(ReplicaFallbackTest, WithoutAnIntactCopyTheReaderMaySkip) {
  for (const int32_t broker : {3, 2, 1}) {
    Flip(broker, 70);
  }
  for (const int32_t broker : {3, 2}) {
    EXPECT_FALSE(
        VerifyBatchesAt(*cluster_.PartitionOn(broker), Offset(5), 1).ok());
  }
  absl::Status error;
  for (int attempt = 0; attempt < 10; ++attempt) {
    cluster_.RunFor(absl::Seconds(1));
    error = ReadFromOffset(5);
  }
  EXPECT_THAT(error, support::HasErrorCode(ErrorCode::kCorruptRecord));
  EXPECT_EQ(OffsetRangeOf(error), (OffsetRange{Offset(5), Offset(10)}));
  EXPECT_OK(ReadFromOffset(10));
}

TEST_P(ReplicaFallbackTest, TheReaderWaitsForACopyFromSetAside) {
  Flip(1, 70);
  for (const int32_t broker : {3, 2}) {
    Flip(broker, 70 + std::ssize(intact_) / 4);
    EXPECT_FALSE(
        VerifyBatchesAt(*cluster_.PartitionOn(broker), Offset(10), 1).ok());
  }
  cluster_.RunFor(absl::Milliseconds(200));
  while (cluster_.state().leader == BrokerId(1)) {
    ASSERT_THAT(ReadFromOffset(5),
                support::HasErrorCode(ErrorCode::kLeaderNotAvailable));
    cluster_.RunFor(absl::Milliseconds(100));
  }
}

TEST_P(ReplicaFallbackTest, ALookupByTimeFindsDamage) {
  cluster_.FilesOf(1)->FlipBits(absl::StrCat("d/", cluster_.key().ToString(),
                                             "/00000000000000000000.log"),
                                70, 1);
  EXPECT_TRUE(IsConfirmedDamage(
      FindTime(*cluster_.PartitionOn(1), 0).WithoutWaiting().status()));
  cluster_.RunFor(absl::Seconds(10));
  EXPECT_EQ(cluster_.BytesOf(1), intact_);
}

TEST_P(ReplicaFallbackTest, AWrongSuspicionChangesNothing) {
  for (const int64_t offset : {-1, 0, 7, 20, 1000}) {
    EXPECT_OK(VerifyBatchesAt(*cluster_.PartitionOn(1), Offset(offset), kMiB));
  }
  cluster_.RunFor(absl::Seconds(2));
  EXPECT_EQ(cluster_.state().leader, BrokerId(1));
}

INSTANTIATE_TEST_SUITE_P(Lanes, ReplicaFallbackTest,
                         testing::Values(v1::LANE_STRUCTURED,
                                         v1::LANE_ENCODED));

}  // namespace
}  // namespace barnabas::broker
