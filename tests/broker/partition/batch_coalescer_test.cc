#include "broker/partition/batch_coalescer.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "proto/types/error.h"
#include "storage/record/batch_check.h"
#include "storage/record/batch_reader.h"

namespace barnabas::broker {
namespace {

constexpr int64_t kNow = 1700000000000;

ProducedBatch Structured(uint64_t ticket,
                         const std::vector<std::string>& values) {
  ProducedBatch batch;
  batch.ticket = ticket;
  batch.records = std::make_unique<v1::RecordBatch>();
  for (const std::string& value : values) {
    batch.records->add_records()->set_value(value);
  }
  return batch;
}

TEST(BatchCoalescer, StoresSmallBatchesTogetherAndTellsWhoIsWhere) {
  BatchCoalescer gathering;
  ProducedBatch first = Structured(1, {"a", "b"});
  ProducedBatch second = Structured(2, {"c"});
  ASSERT_TRUE(gathering.Add(&first, {}, kNow).ok());
  ASSERT_TRUE(gathering.Add(&second, {}, kNow).ok());
  const std::vector<GatheredBatch> drained = gathering.Drain(1 << 20);
  ASSERT_EQ(drained.size(), 1u);
  EXPECT_TRUE(gathering.Empty());
  const std::string_view bytes = drained[0].bytes;
  const auto header = record::CheckBatch({&bytes, 1});
  ASSERT_TRUE(header.ok()) << header.status();
  EXPECT_EQ(header->record_count, 3);
  EXPECT_EQ(header->max_timestamp_ms, kNow);
  ASSERT_EQ(drained[0].parts.size(), 2u);
  EXPECT_EQ(drained[0].parts[0].from.ticket, 1u);
  EXPECT_EQ(drained[0].parts[0].count, 2);
  EXPECT_EQ(drained[0].parts[1].first, 2);
}

TEST(BatchCoalescer, CutsAtTheLargestBatchBetweenSenders) {
  BatchCoalescer gathering;
  log::LogConfig config;
  config.message_bytes_max = 1000;
  for (uint64_t i = 0; i < 4; ++i) {
    ProducedBatch batch = Structured(i, {std::string(400, 'x')});
    ASSERT_TRUE(gathering.Add(&batch, config, kNow).ok());
  }
  const std::vector<GatheredBatch> drained = gathering.Drain(1000);
  ASSERT_EQ(drained.size(), 2u);
  for (const GatheredBatch& batch : drained) {
    EXPECT_LE(batch.bytes.size(), 1000u);
    EXPECT_EQ(batch.parts.size(), 2u);
  }
}

TEST(BatchCoalescer, RefusesOneWithoutTouchingTheOthers) {
  BatchCoalescer gathering;
  log::LogConfig config;
  config.message_bytes_max = 1000;
  ProducedBatch good = Structured(1, {"a"});
  ASSERT_TRUE(gathering.Add(&good, config, kNow).ok());
  ProducedBatch large = Structured(2, {std::string(2000, 'x')});
  EXPECT_EQ(CodeOf(gathering.Add(&large, config, kNow)),
            ErrorCode::kBatchTooLarge);
  ProducedBatch late = Structured(3, {"c"});
  late.records->mutable_records(0)->set_timestamp_ms(
      kNow + config.timestamp_after_max_ms + 1);
  EXPECT_EQ(CodeOf(gathering.Add(&late, config, kNow)),
            ErrorCode::kInvalidTimestamp);
  ProducedBatch empty = Structured(4, {});
  EXPECT_EQ(CodeOf(gathering.Add(&empty, config, kNow)),
            ErrorCode::kInvalidRecord);
  EXPECT_EQ(gathering.Drain(1000).size(), 1u);
}

TEST(BatchCoalescer, NamesEachRecordThatBreaksARule) {
  log::LogConfig config;
  config.message_bytes_max = 1000;
  ProducedBatch batch = Structured(1, {"a", std::string(2000, 'x'), "c", "d"});
  batch.records->mutable_records(2)->set_timestamp_ms(-5);
  const absl::Status refused =
      CheckStructured(*batch.records, config, kNow).status();
  EXPECT_EQ(CodeOf(refused), ErrorCode::kBatchTooLarge);
  const std::vector<RecordError> named = RecordErrorsOf(refused);
  ASSERT_EQ(named.size(), 2u);
  EXPECT_EQ(named[0].index, 1);
  EXPECT_EQ(named[1].index, 2);
}

TEST(BatchCoalescer, StoresAHeaderNameByItsBytes) {
  BatchCoalescer gathering;
  ProducedBatch batch = Structured(1, {"a"});
  v1::Header* header = batch.records->mutable_records(0)->add_headers();
  header->set_name("caf\xef\xbf\xbd");
  header->set_raw_name("caf\xe9");
  ASSERT_TRUE(gathering.Add(&batch, {}, kNow).ok());
  const std::vector<GatheredBatch> drained = gathering.Drain(1 << 20);
  ASSERT_EQ(drained.size(), 1u);
  record::RecordReader reader;
  const std::string_view bytes = drained[0].bytes;
  ASSERT_TRUE(
      reader.Open({*record::BatchHeader::Parse(bytes), bytes}, true).ok());
  record::RecordView record;
  ASSERT_TRUE(reader.Next(&record).value_or(false));
  ASSERT_EQ(record.headers.size(), 1u);
  EXPECT_EQ(record.headers[0].name, "caf\xe9");
}

}  // namespace
}  // namespace barnabas::broker
