#include "storage/record/record_scan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "proto/types/limits.h"
#include "storage/record/batch_filter.h"
#include "storage/record/schema_frame.h"
#include "tests/support/batches.h"
#include "tests/support/matchers.h"

namespace barnabas::record {
namespace {

// Each slice has its own memory, so a sanitizer sees a read beyond its end.
absl::StatusOr<RecordScan> ScanInSlices(std::string_view batch, size_t size) {
  std::vector<std::vector<char>> copies;
  std::vector<std::string_view> slices;
  for (size_t at = 0; at < batch.size(); at += size) {
    const std::string_view part = batch.substr(at, size);
    slices.emplace_back(copies.emplace_back(part.begin(), part.end()).data(),
                        part.size());
  }
  return ScanRecords(support::HeaderOf(batch), slices, kInflatedBytesMax);
}

TEST(RecordScanTest, AgreesWithTheReaderOnIntactAndChangedBatches) {
  std::mt19937_64 random(44);
  for (int round = 0; round < 3000; ++round) {
    SCOPED_TRACE(round);
    const auto codec = static_cast<Codec>(round % 4 == 0 ? random() % 5 : 0);
    std::string batch =
        round % 4 == 1
            ? support::SimpleBatch(70)
            : support::BatchOf(support::RandomRecords(6, &random), codec);
    for (int i = 0; i < round % 3; ++i) {
      batch[kBatchHeaderBytes + random() % (batch.size() - kBatchHeaderBytes)] =
          static_cast<char>(random());
    }
    support::Reseal(support::HeaderOf(batch), &batch);
    const auto records = support::ReadRecords(batch);
    for (const size_t size : {batch.size(), 1 + random() % 200}) {
      const auto scan = ScanInSlices(batch, size);
      if (!records.ok()) {
        ASSERT_FALSE(scan.ok() && scan->rising);
        continue;
      }
      ASSERT_OK(scan);
      RecordScan expected;
      for (const support::TestRecord& each : *records) {
        expected.smallest_ms =
            std::min(expected.smallest_ms, each.timestamp_ms);
        expected.largest_ms = std::max(expected.largest_ms, each.timestamp_ms);
        if (!each.key.has_value()) expected.all_have_keys = false;
      }
      ASSERT_EQ(scan->smallest_ms, expected.smallest_ms);
      ASSERT_EQ(scan->largest_ms, expected.largest_ms);
      ASSERT_EQ(scan->all_have_keys, expected.all_have_keys);
    }
  }
}

TEST(RecordScanTest, NeedsTheWholeStreamOfEachCodecWithinTheLimit) {
  for (const Codec codec :
       {Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd}) {
    const std::string batch =
        support::BatchOf({{1, "k", std::string(300'000, 'v'), {}}}, codec);
    const BatchHeader header = support::HeaderOf(batch);
    EXPECT_EQ(DefectOf({header, batch}), "");
    EXPECT_NE(DefectOf({header, batch.substr(0, batch.size() - 1)}), "");
    EXPECT_NE(DefectOf({header, batch + "x"}), "");
    EXPECT_THAT(ScanRecords(header, {batch}, 200'000),
                support::HasErrorCode(ErrorCode::kCorruptRecord));
  }
}

TEST(RecordScanTest, FramesAreFoundWhereverSlicesEnd) {
  const std::string guid(kSchemaGuidBytes, '\1');
  const std::string id = SchemaIdPrefix(7);
  const std::string name(kValueSchemaHeader);
  const std::vector<support::TestRecord> records = {
      {1, "k", id + std::string(300, 'v'), {}},
      {1, std::nullopt, std::nullopt, {}},
      {1, "", id.substr(0, 4), {}},
      {1,
       "k",
       "v",
       {{name, id}, {"a", "b"}, {name, guid + "rest"}, {name, std::nullopt}}},
      {1, "k", id, {{name + "s", guid}}},
      {1, std::nullopt, id, {}}};
  for (const Codec codec : {Codec::kNone, Codec::kZstd}) {
    const std::string batch = support::BatchOf(records, codec);
    for (size_t size = 1; size <= batch.size(); ++size) {
      std::vector<std::string_view> slices;
      for (size_t at = 0; at < batch.size(); at += size)
        slices.push_back(std::string_view(batch).substr(at, size));
      std::vector<std::string> found;
      EXPECT_OK(ScanFrames(
          support::HeaderOf(batch), slices, [&](const RecordView& each) {
            const auto frame =
                SchemaFrameOf(each.value.value_or(""), each.headers, name);
            found.emplace_back(frame.has_value() ? frame->name : "");
          }));
      ASSERT_THAT(found, testing::ElementsAre(id, "", "", guid, id, id))
          << size;
    }
  }
}

TEST(RecordScanTest, AWrongLargestTimestampIsADefectOnlyWithCreateTime) {
  const std::string batch = support::SimpleBatch(3);
  BatchHeader header = support::HeaderOf(batch);
  --header.max_timestamp_ms;
  EXPECT_THAT(DefectOf({header, batch}), testing::HasSubstr("timestamp"));
  header.attributes = 1 << 3;
  EXPECT_EQ(DefectOf({header, batch}), "");
}

TEST(RecordScanTest, CompactionLeavesNoDefects) {
  const std::string batch = support::BatchOf(
      {{5, "a", "1", {}}, {9, "b", std::nullopt, {}}, {7, "c", "3", {}}},
      Codec::kLz4);
  BatchFilter filter;
  for (int kept = 0; kept < 8; ++kept) {
    const auto left = filter.Apply(
        {support::HeaderOf(batch), batch},
        [kept](const RecordView& each) {
          return (kept >> each.offset.value() & 1) != 0;
        },
        /*horizon_ms=*/100'000);
    ASSERT_OK(left);
    EXPECT_EQ(DefectOf({left->header, left->bytes}), "") << kept;
  }
}

}  // namespace
}  // namespace barnabas::record
