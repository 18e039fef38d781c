// Which reads of a partition come from the BatchCache.
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "broker/requests/partition_reader.h"
#include "tests/broker/requests/stored_partition.h"
#include "tests/support/batches.h"

namespace barnabas::broker {
namespace {

class CachedReadsTest : public testing::Test {
 protected:
  CachedReadsTest() { live_.UseCache(); }

  ReadResult Read(PartitionReader& reader) {
    return reader.ReadEncoded({.bytes = kMiB}, &buffers_).value();
  }
  // Leaves the offsets 10 to 19 in the cache, and `live_` before them.
  void CacheSecondBatch() {
    stored_.Store(support::SimpleBatch(10));
    ASSERT_FALSE(Read(live_).encoded.empty());
    ASSERT_EQ(Read(live_).bytes, 0);
    stored_.Store(support::SimpleBatch(10));
  }
  bool IsCached() const {
    return !stored_.partition()->ReadRecent(Offset(10), kMiB).empty();
  }

  StoredPartition stored_;
  BufferPool buffers_{kMiB};
  PartitionReader live_{stored_.partition(), Offset(0), std::nullopt};
};

TEST_F(CachedReadsTest, NothingIsKeptWithoutAReader) {
  stored_.Store(support::SimpleBatch(10));
  EXPECT_EQ(stored_.cache().held_bytes(), 0);
}

TEST_F(CachedReadsTest, OnlyALiveReaderGetsTheCacheAndItEqualsTheLog) {
  CacheSecondBatch();
  const ReadResult recent = Read(live_);
  std::string bytes;
  for (const auto& piece : recent.cached.pieces) bytes += piece.bytes;
  EXPECT_EQ(recent.records, 10);
  EXPECT_EQ(live_.next(), Offset(20));

  PartitionReader late(stored_.partition(), Offset(10), std::nullopt);
  late.UseCache();
  const ReadResult from_log = Read(late);
  EXPECT_TRUE(from_log.cached.empty());
  EXPECT_EQ(from_log.encoded, bytes);
}

TEST_F(CachedReadsTest, ABatchThatDoesNotFitWaitsForTheNextResponse) {
  CacheSecondBatch();
  EXPECT_EQ(
      live_.ReadEncoded({.bytes = 1, .oversize = false}, &buffers_)->bytes, 0);
  EXPECT_EQ(live_.next(), Offset(10));
}

TEST_F(CachedReadsTest, TrimmedBatchesAreNotReturned) {
  CacheSecondBatch();
  ASSERT_TRUE(IsCached());
  EXPECT_OK(stored_.partition()->RunOnLog(
      [](const PartitionSettings&, Offset, log::PartitionLog* log) {
        return log->AdvanceStart(Offset(20));
      }));
  EXPECT_FALSE(IsCached());
}

TEST_F(CachedReadsTest, BatchesOfAnEarlierLeadershipAreNotReturned) {
  CacheSecondBatch();
  Partition& partition = *stored_.partition();
  EXPECT_FALSE(
      partition.ReadRecentToEnd(LeaderEpoch(3), Offset(10), kMiB).empty());
  EXPECT_TRUE(
      partition.ReadRecentToEnd(LeaderEpoch(2), Offset(10), kMiB).empty());
  Leadership leadership;
  leadership.epoch = LeaderEpoch(4);
  partition.Lead(leadership);
  EXPECT_FALSE(IsCached());
  leadership.leading = true;
  leadership.epoch = LeaderEpoch(5);
  leadership.in_sync = 1;
  partition.Lead(leadership);
  EXPECT_FALSE(IsCached());
}

}  // namespace
}  // namespace barnabas::broker
