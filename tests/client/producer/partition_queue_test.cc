#include "client/producer/partition_queue.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "storage/env/system_clock.h"

namespace barnabas::client {
namespace {

using Appended = PartitionQueue::Appended;

constexpr int64_t kNoLimit = 1 << 20;

class PartitionQueueTest : public ::testing::Test {
 protected:
  Appended Add(int64_t bytes, int64_t grant) {
    const std::string value(bytes - MemoryFor({}), 'v');
    const ProducerRecord record{.value = value};
    return queue_.Append({.records = {&record, 1}, .bytes = bytes}, grant);
  }

  // Takes all batches, including the open one.
  std::optional<GatheredBatch> TakeAll() {
    return queue_.TakeFirst(absl::ZeroDuration(), kNoLimit).batch;
  }

  const env::SystemClock clock_;
  FlushTracker ledger_;
  PartitionQueue queue_{{{.batch_bytes = 1000}, &clock_, &ledger_}};
};

TEST_F(PartitionQueueTest, AnEmptyOneGivesNothing) {
  EXPECT_FALSE(TakeAll().has_value());
  EXPECT_EQ(queue_.accepted(), 0);
}

TEST_F(PartitionQueueTest, TheSenderIsToldOnceUntilItFindsNothing) {
  EXPECT_EQ(Add(100, 100), Appended::kTakenNotify);
  EXPECT_EQ(Add(100, 100), Appended::kTaken);
  EXPECT_TRUE(TakeAll().has_value());
  EXPECT_EQ(Add(100, 100), Appended::kTaken);
  EXPECT_TRUE(TakeAll().has_value());
  EXPECT_FALSE(TakeAll().has_value());
  EXPECT_EQ(Add(100, 100), Appended::kTakenNotify);
}

TEST_F(PartitionQueueTest, WithoutMemoryNothingIsTaken) {
  EXPECT_EQ(Add(100, 0), Appended::kNoMemory);
  EXPECT_EQ(queue_.accepted(), 0);
  EXPECT_FALSE(TakeAll().has_value());
}

TEST_F(PartitionQueueTest, AGrantServesSeveralRecords) {
  EXPECT_EQ(Add(100, 250), Appended::kTakenNotify);
  EXPECT_EQ(Add(100, 0), Appended::kTaken);
  EXPECT_EQ(Add(100, 0), Appended::kNoMemory);
  EXPECT_EQ(Add(100, 100), Appended::kTaken);
  EXPECT_EQ(queue_.accepted(), 3);
}

// Otherwise a producer for many partitions would lose its memory to them.
TEST_F(PartitionQueueTest, WhatIsLeftOfAGrantLeavesWithTheLastBatch) {
  EXPECT_EQ(Add(100, 100), Appended::kTakenNotify);
  // The second record opens another batch.
  EXPECT_EQ(Add(950, 2000), Appended::kTaken);
  const std::optional<GatheredBatch> first = TakeAll();
  ASSERT_TRUE(first.has_value());
  EXPECT_EQ(first->batch->reserved_bytes, 100);
  const std::optional<GatheredBatch> last = TakeAll();
  ASSERT_TRUE(last.has_value());
  EXPECT_EQ(last->batch->reserved_bytes, 2000);
  EXPECT_EQ(Add(100, 0), Appended::kNoMemory);
}

TEST_F(PartitionQueueTest, WhatExpiresTakesItsMemoryAlong) {
  EXPECT_EQ(Add(100, 500), Appended::kTakenNotify);
  const std::vector<GatheredBatch> expired =
      queue_.Expire(absl::InfiniteDuration());
  ASSERT_EQ(expired.size(), 1u);
  EXPECT_EQ(expired[0].batch->reserved_bytes, 500);
}

TEST_F(PartitionQueueTest, OnceShutNeitherRecordNorGrantIsTaken) {
  queue_.Shut();
  EXPECT_EQ(Add(100, 100), Appended::kShut);
  EXPECT_FALSE(TakeAll().has_value());
  EXPECT_EQ(queue_.accepted(), 0);
}

TEST_F(PartitionQueueTest, WhatIsTooLargeForTheFrameStays) {
  EXPECT_EQ(Add(100, 100), Appended::kTakenNotify);
  const PartitionQueue::Taken taken =
      queue_.TakeFirst(absl::ZeroDuration(), /*bytes_max=*/10);
  EXPECT_TRUE(taken.no_room);
  EXPECT_FALSE(taken.batch.has_value());
  EXPECT_TRUE(TakeAll().has_value());
}

TEST_F(PartitionQueueTest, SendWaitsUntilTheSenderHasCaughtUp) {
  EXPECT_EQ(Add(500'000, 500'000), Appended::kTakenNotify);
  EXPECT_EQ(Add(500'000, 500'000), Appended::kTakenBehind);
  std::thread sender([this] { TakeAll(); });
  queue_.AwaitSender(absl::Hours(1));
  EXPECT_EQ(Add(100, 100), Appended::kTaken);
  sender.join();
}

TEST_F(PartitionQueueTest, SendWaitsOnlyOnceForASenderThatTakesNothing) {
  EXPECT_EQ(Add(500'000, 500'000), Appended::kTakenNotify);
  EXPECT_EQ(Add(500'000, 500'000), Appended::kTakenBehind);
  queue_.AwaitSender(absl::ZeroDuration());
  EXPECT_EQ(Add(500'000, 500'000), Appended::kTaken);
  EXPECT_TRUE(TakeAll().has_value());
  EXPECT_EQ(Add(500'000, 500'000), Appended::kTakenBehind);
}

}  // namespace
}  // namespace barnabas::client
