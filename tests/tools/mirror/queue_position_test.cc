#include "tools/mirror/queue_position.h"

#include <gtest/gtest.h>

#include <numeric>

#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/text.h"

namespace barnabas::mirror {
namespace {

// The partition has 5 unread offsets, and lists `listed` unfinished records.
v1::QueueProgress ProgressWith(int64_t next,
                               const std::vector<int64_t>& unfinished,
                               int listed = 1000) {
  v1::QueueProgress progress;
  progress.set_start_offset(unfinished.empty() ? next : unfinished[0]);
  progress.set_next_offset(next);
  progress.set_end_offset(next + 5);
  progress.set_backlog(5);
  progress.set_delayed(std::ssize(unfinished));
  for (const int64_t offset : unfinished)
    if (progress.records_size() < listed)
      progress.add_records()->set_offset(offset);
  return progress;
}

std::vector<int64_t> FirstOffsets(int count) {
  std::vector<int64_t> offsets(count);
  std::iota(offsets.begin(), offsets.end(), 0);
  return offsets;
}

TEST(QueuePositionTest, IsExactWithUpTo200UnfinishedRecords) {
  EXPECT_EQ(PositionOf(ProgressWith(900, {})), (QueuePosition{900}));
  EXPECT_EQ(PositionOf(ProgressWith(900, FirstOffsets(200))),
            (QueuePosition{900, FirstOffsets(200)}));
}

TEST(QueuePositionTest, EndsBeforeTheRecordsThatItCannotList) {
  EXPECT_EQ(PositionOf(ProgressWith(900, FirstOffsets(201))),
            (QueuePosition{200, FirstOffsets(200)}));
  EXPECT_EQ(PositionOf(ProgressWith(900, {3, 8, 20}, /*listed=*/2)),
            (QueuePosition{9, {3, 8}}));
  EXPECT_EQ(PositionOf(ProgressWith(900, {3, 8}, /*listed=*/0)),
            (QueuePosition{3}));
}

TEST(QueuePositionTest, KeepsItsFormat) {
  const std::pair<QueuePosition, CommittedOffset> kCases[] = {
      {{50, {7, 9, 39}}, {50, "1:4:7,2,30"}},
      {{50, {0, 9, 39}, {0, 39}}, {50, "1:4:+0,9,+30"}},
      {{50, {0}}, {50, "1:4:0"}},
      {{50}, {50, "1:4:"}},
      {{.removed = true}, {0, "1:4:removed"}}};
  for (const auto& [position, committed] : kCases) {
    EXPECT_EQ(EncodePosition(position, 4), committed);
    EXPECT_EQ(DecodePosition(committed, 4).value(), position);
  }
}

TEST(QueuePositionTest, TheLongestOneFitsIntoACommit) {
  QueuePosition position{INT64_MAX, FirstOffsets(kUnfinishedOffsetsMax)};
  for (int64_t& offset : position.unfinished)
    offset *= INT64_MAX / kUnfinishedOffsetsMax;
  position.requeued = position.unfinished;
  EXPECT_LE(EncodePosition(position, INT64_MAX).metadata.size(),
            kCommitMetadataBytesMax);
}

TEST(QueuePositionTest, AnotherGenerationIsIgnored) {
  EXPECT_EQ(DecodePosition({50, "1:4:7"}, 5).value(), std::nullopt);
  EXPECT_EQ(DecodePosition({0, "1:4:removed"}, 0).value(), std::nullopt);
}

TEST(QueuePositionTest, ALoweredOffsetDropsTheLaterRecords) {
  EXPECT_EQ(DecodePosition({9, "1:0:7,2,9223372036854775807"}, 0).value(),
            (QueuePosition{9, {7}}));
}

TEST(QueuePositionTest, MalformedMetadataIsAnError) {
  for (const char* text :
       {"", "2:0:", "1:x:", "1:0", "1:0:-1", "1:0:3,0", "1:0:3,", "1:0::"})
    EXPECT_EQ(CodeOf(DecodePosition({50, text}, 0).status()),
              ErrorCode::kWrongMirrorState)
        << text;
}

TEST(QueuePositionTest, LongNamesGetDifferentValidGroups) {
  std::string name;
  for (int i = 0; i < 127; ++i) name += "é";
  const std::string group = PositionGroupOf(name + "a");
  EXPECT_LE(group.size(), kGroupNameBytesMax);
  EXPECT_TRUE(IsUtf8(group));
  EXPECT_TRUE(IsPositionGroup(group));
  EXPECT_NE(group, PositionGroupOf(name + "b"));
}

TEST(QueuePositionTest, CountsRepeatedAndSkippedOffsets) {
  // Since the checkpoint, 2, 10 and 12 were finished, and 4 was redriven.
  const PositionDifference later =
      DifferenceOf({10, {2, 6}}, ProgressWith(13, {4, 6, 11}));
  EXPECT_EQ(later.repeated, 3);
  EXPECT_EQ(later.skipped, 1);
  const PositionDifference reset = DifferenceOf({10, {6}}, ProgressWith(5, {}));
  EXPECT_EQ(reset.repeated, 0);
  EXPECT_EQ(reset.skipped, 4);
}

}  // namespace
}  // namespace barnabas::mirror
