#include "broker/requests/partition_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "barnabas/v1/consumer.pb.h"
#include "proto/types/error.h"
#include "proto/types/units.h"
#include "tests/broker/requests/stored_partition.h"
#include "tests/support/batches.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

using record::Codec;
using support::HasErrorCode;
using support::TestRecord;

class PartitionReaderTest : public testing::Test {
 protected:
  void Store(const std::vector<TestRecord>& records,
             Codec codec = Codec::kNone) {
    stored_.Store(support::BatchOf(records, codec));
  }

  PartitionReader ReaderAt(int64_t offset) {
    return PartitionReader(stored_.partition(), Offset(offset), std::nullopt);
  }

  // Reads one structured response.
  v1::RecordBatch Read(const AnswerRoom& room, PartitionReader* reader) {
    v1::RecordBatch records;
    const absl::StatusOr<ReadResult> read =
        reader->ReadStructured(room, &buffers_, &records);
    EXPECT_OK(read);
    if (read.ok()) {
      EXPECT_EQ(read->bytes, static_cast<int64_t>(records.ByteSizeLong()));
      EXPECT_EQ(read->records, records.records_size());
    }
    return records;
  }

  StoredPartition stored_;
  BufferPool buffers_{kMiB};
};

TEST_F(PartitionReaderTest, ResponseSizeLimitCountsTheSentBytes) {
  const std::vector<TestRecord> records(
      4000, {1000, "key", std::string(100, 'v'), {}});
  int64_t stored = 0;
  for (const Codec codec : {Codec::kZstd, Codec::kNone, Codec::kGzip}) {
    Store(records, codec);
    stored += static_cast<int64_t>(records.size());
  }
  constexpr int64_t kRoom = 50'000;
  PartitionReader reader = ReaderAt(0);
  int64_t next = 0;
  while (next < stored) {
    const v1::RecordBatch answer = Read({.bytes = kRoom}, &reader);
    ASSERT_GT(answer.records_size(), 0) << "at offset " << next;
    EXPECT_LE(answer.ByteSizeLong(), kRoom);
    for (const v1::Record& record : answer.records()) {
      ASSERT_EQ(record.offset(), next);
      ++next;
    }
    EXPECT_EQ(reader.next(), Offset(next));
  }
  EXPECT_EQ(Read({.bytes = kRoom}, &reader).records_size(), 0);
  EXPECT_FALSE(reader.HoldsBatches());
}

TEST_F(PartitionReaderTest, ARecordAboveTheSizeLimitIsReturnedAlone) {
  Store({{1000, "a", "small", {}},
         {1000, "b", std::string(300'000, 'x'), {}},
         {1000, "c", "small", {}}},
        Codec::kLz4);
  PartitionReader reader = ReaderAt(0);
  EXPECT_EQ(Read({.bytes = 1000}, &reader).records_size(), 1);
  // The response already contains records.
  EXPECT_EQ(Read({.bytes = 1000, .oversize = false}, &reader).records_size(),
            0);
  const v1::RecordBatch large = Read({.bytes = 1000}, &reader);
  ASSERT_EQ(large.records_size(), 1);
  EXPECT_EQ(large.records(0).value().size(), 300'000u);
  const v1::RecordBatch last = Read({.bytes = 1000}, &reader);
  ASSERT_EQ(last.records_size(), 1);
  EXPECT_EQ(last.records(0).key(), "c");
}

TEST_F(PartitionReaderTest, ReleasedBatchesAreReadAgain) {
  Store(std::vector<TestRecord>(100, {1000, "k", "v", {}}), Codec::kSnappy);
  PartitionReader reader = ReaderAt(10);
  EXPECT_EQ(Read({.bytes = kMiB, .records = 30}, &reader).records_size(), 30);
  EXPECT_TRUE(reader.HoldsBatches());
  reader.Release();
  const v1::RecordBatch rest = Read({.bytes = kMiB}, &reader);
  ASSERT_EQ(rest.records_size(), 60);
  EXPECT_EQ(rest.records(0).offset(), 40);
}

// A message with a string that is not UTF-8 cannot be parsed.
TEST_F(PartitionReaderTest, HeaderNamesThatAreNotUtf8KeepTheirBytes) {
  Store({{1000, "k", "v", {{"caf\xe9", "1"}, {"plain", "2"}}}});
  PartitionReader reader = ReaderAt(0);
  v1::RecordBatch received;
  ASSERT_TRUE(received.ParseFromString(
      Read({.bytes = kMiB}, &reader).SerializeAsString()));
  ASSERT_EQ(received.records_size(), 1);
  const v1::Record& record = received.records(0);
  ASSERT_EQ(record.headers_size(), 2);
  EXPECT_EQ(record.headers(0).name(), "caf\xef\xbf\xbd");
  EXPECT_EQ(record.headers(0).raw_name(), "caf\xe9");
  EXPECT_EQ(record.headers(1).name(), "plain");
  EXPECT_EQ(record.headers(1).raw_name(), "");
}

TEST_F(PartitionReaderTest, RecordsBeforeADamagedBatchAreReturnedFirst) {
  Store({{1000, "k", "v", {}}});
  std::string damaged = support::SimpleBatch(3);
  damaged[record::kBatchHeaderBytes] = 127;
  support::Reseal(support::HeaderOf(damaged), &damaged);
  stored_.Store(std::move(damaged));
  PartitionReader reader = ReaderAt(0);
  EXPECT_EQ(Read({.bytes = kMiB}, &reader).records_size(), 1);
  v1::RecordBatch records;
  for (int i = 0; i < 2; ++i) {
    const auto read =
        reader.ReadStructured({.bytes = kMiB}, &buffers_, &records);
    EXPECT_THAT(read, HasErrorCode(ErrorCode::kCorruptRecord));
    EXPECT_EQ(OffsetRangeOf(read.status()),
              (OffsetRange{Offset(1), Offset(4)}));
    EXPECT_EQ(reader.next(), Offset(1));
  }
}

TEST_F(PartitionReaderTest, AnEncodedBatchThatDoesNotFitWaits) {
  stored_.Store(support::SimpleBatch(100));
  PartitionReader reader = ReaderAt(0);
  v1::FetchedPartition answer;
  ASSERT_OK_AND_ASSIGN(
      ReadResult read,
      FillAnswer(v1::LANE_ENCODED, {.bytes = 100, .oversize = false}, &buffers_,
                 &reader, &answer));
  EXPECT_EQ(read.bytes, 0);
  EXPECT_EQ(answer.next_offset(), 0);
  EXPECT_EQ(answer.high_watermark(), 100);
  ASSERT_OK_AND_ASSIGN(read, FillAnswer(v1::LANE_ENCODED, {.bytes = 100},
                                        &buffers_, &reader, &answer));
  EXPECT_GT(read.bytes, 100);
  EXPECT_EQ(read.encoded.size(), static_cast<size_t>(read.bytes));
  EXPECT_EQ(answer.next_offset(), 100);
}

}  // namespace
}  // namespace barnabas::broker
