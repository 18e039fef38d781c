#include "storage/log/append_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/units.h"
#include "storage/record/batch_check.h"
#include "storage/record/batch_reader.h"
#include "tests/support/batches.h"
#include "tests/support/matchers.h"

namespace barnabas::log {
namespace {

using support::HasErrorCode;
using support::HeaderOf;
using support::SimpleBatch;

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr int64_t kNowMs = 1'700'000'000'000;

absl::Status Check(const std::string& batch, const LogConfig& config) {
  const std::string_view all = batch;
  const std::string_view slices[] = {all.substr(0, 70), all.substr(70)};
  return CheckRecords(HeaderOf(batch), slices, config, kNowMs).status();
}

std::vector<int32_t> RefusedBy(const absl::Status& status) {
  std::vector<int32_t> indexes;
  for (const RecordError& record : RecordErrorsOf(status)) {
    indexes.push_back(record.index);
  }
  return indexes;
}

TEST(AppendRulesTest, EveryRecordWithAWrongTimestampIsNamed) {
  LogConfig config;
  config.timestamp_before_max_ms = 1000;
  config.timestamp_after_max_ms = 500;
  for (const record::Codec codec :
       {record::Codec::kNone, record::Codec::kZstd}) {
    EXPECT_OK(Check(support::BatchOf({{kNowMs - 1000, "", "", {}},
                                      {kNowMs + 500, "", "", {}},
                                      {-1, "", "", {}}},
                                     codec),
                    config));
    const absl::Status refused =
        Check(support::BatchOf({{kNowMs, "", "", {}},
                                {kNowMs - 1001, "", "", {}},
                                {kNowMs, "", "", {}},
                                {kNowMs + 501, "", "", {}}},
                               codec),
              config);
    EXPECT_THAT(refused, HasErrorCode(ErrorCode::kInvalidTimestamp));
    EXPECT_THAT(RefusedBy(refused), ElementsAre(1, 3));
    EXPECT_THAT(RecordErrorsOf(refused)[0].message,
                HasSubstr("message.timestamp.before.max.ms"));
    EXPECT_THAT(RecordErrorsOf(refused)[1].message,
                HasSubstr("message.timestamp.after.max.ms"));
  }
}

TEST(AppendRulesTest, OneFutureRecordIsNamedIfOnlyTheHeaderIsRead) {
  LogConfig config;
  config.validates = false;
  const absl::Status refused = Check(
      support::BatchOf({{kNowMs, "", "", {}}, {kNowMs + kDayMs, "", "", {}}},
                       record::Codec::kGzip),
      config);
  EXPECT_THAT(refused, HasErrorCode(ErrorCode::kInvalidTimestamp));
  EXPECT_THAT(RefusedBy(refused), ElementsAre(1));
}

TEST(AppendRulesTest, TheHeaderGetsTheLargestTimestampOfTheRecords) {
  const std::string right = SimpleBatch(3, kNowMs);
  for (const int64_t claimed : {int64_t{-1}, kNowMs + 1, kNowMs + kDayMs}) {
    for (const int16_t attributes : {int16_t{0}, int16_t{1 << 3}}) {
      std::string batch = right;
      record::BatchHeader header = HeaderOf(batch);
      header.max_timestamp_ms = claimed;
      header.attributes = attributes;
      support::Reseal(header, &batch);
      const std::string_view all = batch;
      const auto checked =
          CheckRecords(HeaderOf(batch), {all.substr(0, 30), all.substr(30)},
                       LogConfig(), kNowMs);
      ASSERT_OK(checked);
      EXPECT_EQ(checked->header, HeaderOf(right));
    }
  }
}

TEST(AppendRulesTest, TheHeaderCannotHideAFutureRecord) {
  std::string batch =
      support::BatchOf({{kNowMs, "", "", {}}, {kNowMs + kDayMs, "", "", {}}});
  record::BatchHeader header = HeaderOf(batch);
  header.max_timestamp_ms = kNowMs;
  support::Reseal(header, &batch);
  EXPECT_THAT(RefusedBy(Check(batch, LogConfig())), ElementsAre(1));
}

// Damage within a batch shows whether its records were read.
TEST(AppendRulesTest, WithoutValidationOnlyRulesForRecordsReadABatch) {
  std::string batch = SimpleBatch(2, kNowMs);
  batch[record::kBatchHeaderBytes] = 127;
  LogConfig config;
  EXPECT_THAT(Check(batch, config), HasErrorCode(ErrorCode::kInvalidRecord));
  config.validates = false;
  EXPECT_OK(Check(batch, config));
  LogConfig recent = config;
  recent.timestamp_before_max_ms = kDayMs;
  EXPECT_THAT(Check(batch, recent), HasErrorCode(ErrorCode::kInvalidRecord));
  config.compaction.enabled = true;
  EXPECT_THAT(Check(batch, config), HasErrorCode(ErrorCode::kInvalidRecord));
}

TEST(AppendRulesTest, CompactedTopicsNameRecordsWithoutAKey) {
  LogConfig config;
  config.compaction.enabled = true;
  std::vector<support::TestRecord> records = {{kNowMs, "a", "1", {}},
                                              {kNowMs, std::nullopt, "1", {}}};
  for (const record::Codec codec :
       {record::Codec::kNone, record::Codec::kGzip, record::Codec::kSnappy,
        record::Codec::kLz4, record::Codec::kZstd}) {
    const absl::Status refused =
        Check(support::BatchOf(records, codec), config);
    EXPECT_THAT(refused, HasErrorCode(ErrorCode::kInvalidRecord));
    EXPECT_THAT(RefusedBy(refused), ElementsAre(1));
  }
  records[1].key = "";
  EXPECT_OK(Check(support::BatchOf(records), config));
  records.assign(5000, {kNowMs, std::nullopt, "1", {}});
  EXPECT_EQ(RefusedBy(Check(support::BatchOf(records), config)).size(),
            kRecordErrorsMax);
}

TEST(AppendRulesTest, LimitsCanBeInfinite) {
  LogConfig config;
  config.timestamp_before_max_ms = std::numeric_limits<int64_t>::max() - 1;
  config.timestamp_after_max_ms = std::numeric_limits<int64_t>::max();
  EXPECT_OK(Check(
      support::BatchOf(
          {{0, "", "", {}}, {std::numeric_limits<int64_t>::max(), "", "", {}}}),
      config));
}

TEST(AppendRulesTest, AppendTimeBatchesAreForAppendTimeTopics) {
  LogConfig config;
  record::BatchHeader header = HeaderOf(SimpleBatch(1, kNowMs));
  header.attributes = 1 << 3;
  EXPECT_THAT(CheckAppend(header, config),
              HasErrorCode(ErrorCode::kInvalidTimestamp));
  config.timestamp_type = record::TimestampType::kLogAppendTime;
  EXPECT_OK(CheckAppend(header, config));
}

TEST(AppendRulesTest, SizeIsLimitedByTopicAndSegment) {
  const std::string batch = SimpleBatch(10, kNowMs);
  const int64_t size = static_cast<int64_t>(batch.size());
  LogConfig config;
  config.message_bytes_max = size;
  EXPECT_OK(CheckAppend(HeaderOf(batch), config));
  config.message_bytes_max = size - 1;
  EXPECT_THAT(CheckAppend(HeaderOf(batch), config),
              HasErrorCode(ErrorCode::kBatchTooLarge));
  config = LogConfig();
  config.segment_bytes = size - 1;
  const absl::Status refused = CheckAppend(HeaderOf(batch), config);
  EXPECT_THAT(refused, HasErrorCode(ErrorCode::kBatchTooLarge));
  // The hint contains the setting that causes the error.
  EXPECT_THAT(HintOf(refused), HasSubstr("segment.bytes"));
}

TEST(AppendRulesTest, FollowerBatchesMustBeContiguous) {
  record::BatchHeader header = HeaderOf(SimpleBatch(1));
  header.base_offset = Offset(10);
  header.leader_epoch = LeaderEpoch(4);
  EXPECT_OK(CheckFollows(header, Offset(10), LeaderEpoch(4), /*gaps=*/false));
  EXPECT_THAT(CheckFollows(header, Offset(9), LeaderEpoch(4), /*gaps=*/false),
              HasErrorCode(ErrorCode::kInvalidRecord));
  EXPECT_THAT(CheckFollows(header, Offset(11), LeaderEpoch(4), /*gaps=*/false),
              HasErrorCode(ErrorCode::kInvalidRecord));
  EXPECT_THAT(CheckFollows(header, Offset(10), LeaderEpoch(5), /*gaps=*/false),
              HasErrorCode(ErrorCode::kInvalidRecord));
}

TEST(AppendRulesTest, GapsAreAllowedWithinTheRangeOfTheIndex) {
  constexpr int64_t kReach = std::numeric_limits<int32_t>::max();
  record::BatchHeader header = HeaderOf(SimpleBatch(1));
  header.leader_epoch = LeaderEpoch(4);
  const auto check = [&](int64_t base) {
    header.base_offset = Offset(base);
    return CheckFollows(header, Offset(10), LeaderEpoch(4), /*gaps=*/true);
  };
  EXPECT_THAT(check(9), HasErrorCode(ErrorCode::kInvalidRecord));
  EXPECT_OK(check(10));
  EXPECT_OK(check(11));
  EXPECT_OK(check(10 + kReach));
  EXPECT_THAT(check(11 + kReach), HasErrorCode(ErrorCode::kInvalidRecord));
  header.leader_epoch = LeaderEpoch(3);
  EXPECT_THAT(check(11), HasErrorCode(ErrorCode::kInvalidRecord));
}

TEST(AppendRulesTest, AStampedBatchIsValidAndHasTheTime) {
  std::string batch = SimpleBatch(5, 1000);
  record::BatchHeader header = HeaderOf(batch);
  const std::string_view all = batch;
  const std::string_view body[] = {all.substr(61, 10), all.substr(71)};
  StampAppendTime(body, kNowMs, &header);
  header.Write(batch.data());
  const std::string_view slices[] = {batch};
  ASSERT_OK(record::CheckBatch(slices).status());
  record::RecordReader reader;
  ASSERT_OK(reader.Open({header, batch}, true));
  record::RecordView record;
  ASSERT_THAT(reader.Next(&record), support::IsOkAndHolds(true));
  EXPECT_EQ(record.timestamp_ms, kNowMs);
}

}  // namespace
}  // namespace barnabas::log
