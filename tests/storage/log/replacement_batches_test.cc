#include "storage/log/replacement_batches.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "storage/record/marker.h"
#include "tests/support/batches.h"

namespace barnabas::log {
namespace {

using testing::ElementsAre;

ProducerId Id(int producer) {
  return TransactionalProducerId(producer, PartitionIndex(0));
}

OffsetRange Range(int64_t begin, int64_t end) {
  return {Offset(begin), Offset(end)};
}

AbortedTransaction Abort(int producer, int64_t first, int64_t marker) {
  return {Id(producer), Offset(first), Offset(marker), Offset(first)};
}

record::BatchHeader At(int64_t offset, const std::string& batch) {
  record::BatchHeader header = support::HeaderOf(batch);
  header.base_offset = Offset(offset);
  return header;
}

record::BatchHeader Data(int producer, int64_t offset) {
  return At(offset,
            support::BatchOf({{1, "key", "value", {}}}, record::Codec::kNone,
                             {Id(producer), ProducerEpoch(0), 0}));
}

record::BatchHeader Marker(int producer, int64_t offset, bool commit) {
  return At(offset, record::BuildMarker({Id(producer), ProducerEpoch(0),
                                         TransactionNumber(0), commit},
                                        /*timestamp_ms=*/1));
}

std::string Describe(std::string_view batch) {
  const record::BatchHeader header = support::HeaderOf(batch);
  const std::string offset = absl::StrCat(header.base_offset.value());
  if (record::BatchCrc({&batch, 1}) != header.crc) return offset + " damaged";
  if (!header.IsMarker()) return offset + " empty";
  const record::Marker marker = record::ReadMarker(header, {&batch, 1}).value();
  return absl::StrCat(offset, marker.commit ? " commit " : " abort ",
                      marker.producer == Id(1) ? 1 : 2);
}

std::vector<std::string> Replace(const AbortedList& aborted,
                                 const std::vector<record::BatchHeader>& intact,
                                 OffsetRange damaged,
                                 const std::vector<OffsetRange>& kept = {},
                                 const std::map<Offset, ProducerId>& open = {},
                                 Offset guessed_end = Offset(9)) {
  ReplacementBatches replacements({}, aborted);
  for (const record::BatchHeader& header : intact)
    replacements.NoteIntact(header);
  DamagedSpan span;
  span.offsets = damaged;
  const auto built = replacements.Build(
      {span}, {kept, kept.empty() ? kNoOffset : kept[0].end, open}, guessed_end,
      EpochHistory());
  if (!built.ok()) return {std::string(built.status().message())};
  std::vector<std::string> batches;
  for (const std::string& batch : built->front().batches)
    batches.push_back(Describe(batch));
  return batches;
}

TEST(ReplacementBatchesTest, NoMarkerIsMadeAmongTheOffsetsOfAnotherReplica) {
  EXPECT_THAT(Replace({Abort(2, 1, 3)}, {Data(1, 0), Data(2, 1)}, Range(2, 9),
                      {Range(2, 5), Range(7, 9)}),
              ElementsAre("2 damaged", "5 commit 1", "6 empty", "7 damaged"));
}

TEST(ReplacementBatchesTest, ACommitDoesNotEndTheNextTransactionOfAReplica) {
  EXPECT_THAT(
      Replace({Abort(1, 3, 6)}, {Data(1, 0)}, Range(1, 7), {Range(1, 5)}),
      ElementsAre("1 damaged", "5 empty", "6 abort 1"));
  EXPECT_THAT(Replace({Abort(1, 3, 7)}, {Data(1, 0), Marker(1, 7, false)},
                      Range(1, 7), {Range(1, 5)}),
              ElementsAre("1 damaged", "5 empty"));
}

TEST(ReplacementBatchesTest, ATransactionOfUnknownOutcomeGetsNoCommit) {
  // Only the other replica has the second transaction of producer 1.
  EXPECT_THAT(Replace({}, {Data(1, 0), Data(2, 1)}, Range(2, 9), {Range(2, 5)},
                      {{Offset(1), Id(2)}, {Offset(3), Id(1)}}),
              ElementsAre("2 damaged", "5 abort 1", "6 commit 2", "7 empty"));
  // Recovery has guessed an abort at offset 1.
  EXPECT_THAT(Replace({Abort(1, 0, 1)}, {Data(1, 0)}, Range(1, 9),
                      {Range(1, 5)}, {{Offset(0), Id(1)}}),
              ElementsAre("1 damaged", "5 abort 1", "6 empty"));
  EXPECT_THAT(Replace({Abort(1, 3, 8)}, {}, Range(1, 9), {Range(1, 5)},
                      {{Offset(3), Id(1)}}),
              ElementsAre("1 damaged", "5 empty", "8 abort 1"));
}

TEST(ReplacementBatchesTest, ATransactionThatNoIndexListsGetsItsCommit) {
  EXPECT_THAT(Replace({}, {}, Range(2, 9), {Range(2, 5)}, {{Offset(3), Id(1)}},
                      /*guessed_end=*/Offset(2)),
              ElementsAre("2 damaged", "5 commit 1", "6 empty"));
}

// The restored log has aborted the transaction of producer 2 at offset 3.
// Before the restore, its marker was at offset 2.
TEST(ReplacementBatchesTest, AMarkerFromBeforeARestoreDisplacesNoOtherOne) {
  const std::vector intact = {Data(1, 0), Data(2, 1), Marker(2, 3, false)};
  EXPECT_THAT(Replace({Abort(1, 0, 2), Abort(2, 1, 2), Abort(2, 1, 3)}, intact,
                      Range(2, 3)),
              ElementsAre("2 abort 1"));
  EXPECT_THAT(Replace({Abort(2, 1, 2), Abort(2, 1, 3)}, intact, Range(2, 3)),
              ElementsAre("2 commit 1"));
  EXPECT_THAT(
      Replace({Abort(2, 1, 2), Abort(2, 1, 3)},
              {Data(1, 0), Data(2, 1), Marker(1, 2, true), Marker(2, 3, false)},
              Range(4, 5)),
      ElementsAre("4 empty"));
}

}  // namespace
}  // namespace barnabas::log
