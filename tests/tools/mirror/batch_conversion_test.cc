#include "tools/mirror/batch_conversion.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "storage/record/batch_check.h"
#include "storage/record/batch_reader.h"
#include "tests/support/batches.h"
#include "tests/support/matchers.h"

namespace barnabas::mirror {
namespace {

using support::HasErrorCode;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr int16_t kAppendTime = 1 << 3, kTransactional = 1 << 4,
                  kDeleteHorizon = 1 << 6;

std::string OfProducer(std::string batch, int64_t producer,
                       int attributes = kTransactional) {
  record::BatchHeader header = support::HeaderOf(batch);
  header.attributes = static_cast<int16_t>(header.attributes | attributes);
  header.producer_id = ProducerId(producer);
  header.producer_epoch = ProducerEpoch(2);
  header.base_sequence = 77;
  support::Reseal(header, &batch);
  return batch;
}

std::string BatchAt(int64_t base, int count, int32_t epoch = 3) {
  return support::Stored(support::SimpleBatch(count), Offset(base),
                         LeaderEpoch(epoch));
}

std::string MarkerAt(int64_t base, int64_t producer, bool commit) {
  return support::Stored(
      OfProducer(record::BuildControlBatch(commit ? 1 : 0, "", 0), producer),
      Offset(base), LeaderEpoch(3));
}

Converted Convert(const std::string& batches, CopyPosition position = {},
                  FetchedPartition fetched = {.stable_end = 100,
                                              .high_watermark = 100}) {
  fetched.batches = batches;
  return ConvertBatches(fetched, position, /*leader_epoch=*/5);
}

// Returns "BEGIN-END:RECORDS" for each batch.
std::vector<std::string> RangesOf(const Converted& converted) {
  std::vector<std::string> ranges;
  record::BatchReader reader(converted.batches);
  while (const auto batch = reader.Next().value()) {
    EXPECT_OK(record::CheckBatch({batch->bytes}));
    ranges.push_back(absl::StrCat(batch->header.base_offset.value(), "-",
                                  batch->header.NextOffset().value(), ":",
                                  batch->header.record_count));
  }
  return ranges;
}

TEST(BatchConversionTest, ChangesOnlyTheProducerAndItsAttributes) {
  for (int codec = 0; codec <= 4; ++codec) {
    std::string expected = support::Stored(
        support::BatchOf({{7, "k", std::string(500, 'v'), {{"h", "x"}}}},
                         static_cast<record::Codec>(codec)),
        Offset(0), LeaderEpoch(3));
    const std::string original =
        OfProducer(expected, 9, kAppendTime | kTransactional | kDeleteHorizon);
    record::BatchHeader header = support::HeaderOf(expected);
    header.attributes |= kAppendTime;
    header.base_sequence = 3;
    support::Reseal(header, &expected);
    EXPECT_EQ(Convert(original).batches, expected) << "codec " << codec;
  }
}

TEST(BatchConversionTest, DropsOnlyTheAbortedTransactionsOfAProducer) {
  const Converted converted = Convert(
      OfProducer(BatchAt(4, 2), 1) + OfProducer(BatchAt(6, 1), 2) +
          MarkerAt(7, 1, false) + OfProducer(BatchAt(8, 2), 1) +
          MarkerAt(10, 1, true) + OfProducer(BatchAt(11, 3), 1),
      {4, 3},
      {.stable_end = 20, .high_watermark = 20, .aborted = {{1, 11}, {1, 0}}});
  EXPECT_THAT(RangesOf(converted),
              ElementsAre("4-6:0", "6-7:1", "7-8:0", "8-10:2", "10-14:0"));
}

TEST(BatchConversionTest, FillsALargeGapInSeveralCalls) {
  constexpr int64_t kStart = (int64_t{1} << 34) + 5;
  const FetchedPartition bounds{{}, kStart, kStart + 1, kStart + 1};
  const Converted first = Convert(BatchAt(kStart, 1), {}, bounds);
  EXPECT_EQ(RangesOf(first).size(), 16);
  EXPECT_THAT(
      RangesOf(Convert(BatchAt(kStart, 1), first.position, bounds)),
      ElementsAre("17179869184-17179869189:0", "17179869189-17179869190:1"));
}

TEST(BatchConversionTest, FillsUpToTheLogStartOnlyIfTheLogIsEmpty) {
  EXPECT_THAT(RangesOf(Convert("", {}, {{}, 8, 8, 8})), ElementsAre("0-8:0"));
  EXPECT_THAT(RangesOf(Convert("", {}, {{}, 8, 8, 9})), IsEmpty());
  EXPECT_THAT(RangesOf(Convert(BatchAt(6, 3), {}, {{}, 8, 9, 9})),
              ElementsAre("0-6:0", "6-9:3"));
}

TEST(BatchConversionTest, IgnoresABatchThatIsCutAnywhere) {
  const std::string last = BatchAt(2, 1);
  for (size_t size = 0; size < last.size(); ++size) {
    const Converted converted = Convert(BatchAt(0, 2) + last.substr(0, size));
    EXPECT_OK(converted.fault) << size;
    EXPECT_EQ(converted.position.end, 2) << size;
  }
}

TEST(BatchConversionTest, ToleratesAppendsDuringTheFetch) {
  const Converted converted = Convert(BatchAt(0, 2) + BatchAt(2, 1), {},
                                      {.stable_end = 2, .high_watermark = 0});
  EXPECT_OK(converted.fault);
  EXPECT_THAT(RangesOf(converted), ElementsAre("0-2:2"));
}

TEST(BatchConversionTest, KeepsTheBatchesBeforeADamagedOne) {
  std::string batches = BatchAt(0, 2) + BatchAt(2, 1);
  batches.back() ^= 1;
  const Converted converted = Convert(batches + BatchAt(3, 1));
  EXPECT_THAT(converted.fault, HasErrorCode(ErrorCode::kCorruptRecord));
  EXPECT_THAT(RangesOf(converted), ElementsAre("0-2:2"));
}

TEST(BatchConversionTest, NamesOldFormatsThatAreShorterThanAHeader) {
  std::string message(34, '\0');
  message[11] = 22;
  for (const char magic : {'\0', '\1'}) {
    message[16] = magic;
    EXPECT_THAT(Convert(message).fault,
                HasErrorCode(ErrorCode::kUnsupportedBatchFormat));
  }
}

TEST(BatchConversionTest, CopiesNothingIfOffsetsOrEpochsContradictEachOther) {
  for (const std::string& second :
       {BatchAt(0, 2), BatchAt(1, 2), BatchAt(200, 1), BatchAt(2, 1, 2),
        BatchAt(2, 1, 6)}) {
    const Converted converted = Convert(BatchAt(0, 2) + second);
    EXPECT_THAT(converted.fault, HasErrorCode(ErrorCode::kCorruptRecord));
    EXPECT_THAT(RangesOf(converted), IsEmpty());
  }
}

TEST(BatchConversionTest, RefusesImpossibleBounds) {
  EXPECT_THAT(Convert("", {}, {{}, INT64_MAX, INT64_MAX, INT64_MAX}).fault,
              HasErrorCode(ErrorCode::kCorruptRecord));
}

}  // namespace
}  // namespace barnabas::mirror
