#include "broker/partition/mirror_rules.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "proto/types/error.h"
#include "proto/types/limits.h"

namespace barnabas::broker {
namespace {

std::string EmptyMirroredBatch(int64_t base, record::BatchHeader header = {}) {
  header.base_offset = Offset(base);
  header.length = record::kBatchHeaderBytes - record::kBatchOverheadBytes;
  std::string bytes(record::kBatchHeaderBytes, '\0');
  header.Write(bytes.data());
  header.crc = record::BatchCrc({bytes});
  header.Write(bytes.data());
  return bytes;
}

TEST(MirrorRulesTest, BatchesMustBePlainAndContinueTheExpectedEnd) {
  const auto accepts = [](const std::string& batches, int64_t log_start = 0) {
    v1::MirrorBatches entry;
    entry.set_expected_end(5);
    entry.set_batches(batches);
    entry.set_log_start(log_start);
    return CheckMirrorBatches(entry).ok();
  };
  std::string first = EmptyMirroredBatch(5);
  EXPECT_TRUE(accepts(first + EmptyMirroredBatch(6), 7));
  EXPECT_FALSE(accepts(first, 7));
  EXPECT_FALSE(accepts(first + EmptyMirroredBatch(7)));
  EXPECT_FALSE(accepts(first + "cut"));
  EXPECT_FALSE(accepts(EmptyMirroredBatch(5, {.attributes = 1 << 5})));
  EXPECT_FALSE(accepts(EmptyMirroredBatch(5, {.producer_id = ProducerId(1)})));
  EXPECT_FALSE(accepts(
      EmptyMirroredBatch(5, {.last_offset_delta = kMirroredOffsetsMax})));
  first[30] = 1;
  EXPECT_FALSE(accepts(first));
}

TEST(MirrorRulesTest, OnlyAFailoverAppendsToAClosedTopic) {
  v1::MirrorBatches entry;
  entry.set_expected_end(5);
  v1::MirrorTopic topic;
  const auto accepts = [&] {
    return CheckMirrorAppend(&topic, entry, Offset(5)).ok();
  };
  topic.set_state(v1::MIRROR_STATE_COPYING);
  EXPECT_TRUE(accepts());
  EXPECT_EQ(CodeOf(CheckMirrorAppend(&topic, entry, Offset(6))),
            ErrorCode::kVersionMismatch);
  EXPECT_FALSE(CheckMirrorAppend(nullptr, entry, Offset(5)).ok());
  topic.set_state(v1::MIRROR_STATE_CLOSING);
  entry.set_batches("a batch");
  EXPECT_FALSE(accepts());
  entry.clear_batches();
  entry.set_log_start(3);
  EXPECT_TRUE(accepts());
  topic.set_failed_over(true);
  EXPECT_FALSE(accepts());
  entry.set_failover(true);
  EXPECT_TRUE(accepts());
  topic.set_state(v1::MIRROR_STATE_PROMOTED);
  EXPECT_FALSE(accepts());
}

TEST(MirrorRulesTest, ATrimSucceedsAfterTheAppendOfAnotherRunner) {
  v1::MirrorBatches entry;
  entry.set_expected_end(5);
  entry.set_log_start(3);
  v1::MirrorTopic topic;
  topic.set_state(v1::MIRROR_STATE_COPYING);
  EXPECT_TRUE(CheckMirrorAppend(&topic, entry, Offset(6)).ok());
  EXPECT_FALSE(CheckMirrorAppend(&topic, entry, Offset(4)).ok());
  entry.set_batches("a batch");
  EXPECT_FALSE(CheckMirrorAppend(&topic, entry, Offset(6)).ok());
}

}  // namespace

}  // namespace barnabas::broker
