#include "broker/partition/batch_cache.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "tests/support/batches.h"

namespace barnabas::broker {
namespace {

constexpr Offset kFarEnd(1'000'000);

std::string BytesOf(const CachedBatches& read) {
  std::string bytes;
  for (const CachedBatches::Piece& piece : read.pieces) bytes += piece.bytes;
  return bytes;
}

// The cache has room for four keepers, and each batch has ten records.
class BatchCacheTest : public testing::Test {
 protected:
  static constexpr int64_t kKeeperBytes = 1000;

  // Returns the batch as a log stores it, or nothing if the cache refuses it.
  std::string Add(int64_t base, std::shared_ptr<std::string> keeper = nullptr,
                  int64_t keeper_bytes = kKeeperBytes) {
    if (keeper == nullptr) keeper = std::make_shared<std::string>(sent_);
    const std::string_view bytes = *keeper;
    ProducedBatch batch;
    // The first cut is inside of the header.
    batch.slices = {bytes.substr(0, 20), bytes.substr(20, 50),
                    bytes.substr(70)};
    batch.keeper = keeper;
    batch.keeper_bytes = keeper_bytes;
    record::BatchHeader header = support::HeaderOf(sent_);
    header.base_offset = Offset(base);
    std::string stored = sent_;
    header.Write(stored.data());
    return cache_.Add(term_, header, batch) ? stored : "";
  }
  CachedBatches Read(int64_t from, Offset end = kFarEnd,
                     int64_t bytes_max = kMiB) const {
    return cache_.Read(term_, Offset(from), end, bytes_max);
  }

  const std::string sent_ = support::SimpleBatch(10);
  BatchCache cache_{{.bytes_max = 4 * kKeeperBytes, .batch_bytes_min = 0}};
  const BatchCache::Term term_ = cache_.NewTerm();
};

TEST_F(BatchCacheTest, ReturnsConsecutiveBatchesWithTheirStoredHeaders) {
  const std::string first = Add(0);
  const std::string second = Add(10);
  Add(30);
  const CachedBatches read = Read(0);
  EXPECT_EQ(BytesOf(read), first + second);
  EXPECT_EQ(read.bytes, 2 * std::ssize(sent_));
  EXPECT_EQ(read.next, Offset(20));
  EXPECT_TRUE(Read(5).empty());
  EXPECT_TRUE(cache_.Read(cache_.NewTerm(), Offset(0), kFarEnd, kMiB).empty());
}

TEST_F(BatchCacheTest, AReadKeepsItsLimits) {
  Add(0);
  Add(10);
  EXPECT_EQ(Read(0, Offset(19)).next, Offset(10));
  EXPECT_TRUE(Read(0, Offset(9)).empty());
  EXPECT_EQ(Read(0, kFarEnd, 1).next, Offset(10));
}

TEST_F(BatchCacheTest, TheOldestBatchesMakeRoom) {
  for (int i = 0; i < 6; ++i) Add(10 * i);
  EXPECT_TRUE(Read(10).empty());
  EXPECT_EQ(Read(20).next, Offset(60));
  EXPECT_EQ(cache_.held_bytes(), 4 * kKeeperBytes);
  cache_.Clear();
  EXPECT_EQ(cache_.held_bytes(), 0);
}

TEST_F(BatchCacheTest, BatchesOfOneRequestCountOnce) {
  const auto request = std::make_shared<std::string>(sent_);
  for (int i = 0; i < 6; ++i) Add(10 * i, request);
  EXPECT_EQ(Read(0).next, Offset(60));
  EXPECT_EQ(cache_.held_bytes(), kKeeperBytes);
}

TEST_F(BatchCacheTest, RefusesMemoryOfUnknownOrLargeSize) {
  EXPECT_EQ(Add(0, nullptr, 0), "");
  EXPECT_EQ(Add(0, nullptr, kKeeperBytes + 1), "");
}

TEST_F(BatchCacheTest, SlowReadersHoldAtMostTwiceItsSize) {
  const std::string first = Add(0);
  std::vector<CachedBatches> unsent = {Read(0)};
  for (int i = 1; i < 20; ++i) {
    Add(10 * i);
    unsent.push_back(Read(10 * i));
  }
  EXPECT_EQ(cache_.held_bytes(), 8 * kKeeperBytes);
  EXPECT_EQ(BytesOf(unsent.front()), first);
  unsent.clear();
  EXPECT_NE(Add(200), "");
}

}  // namespace
}  // namespace barnabas::broker
