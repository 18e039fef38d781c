// Tests of the comparison of histories.
#include "metadata/image/history.h"

#include <gtest/gtest.h>

#include "metadata/image/snapshot.h"
#include "metadata/image/snapshot_bytes.h"
#include "tests/metadata/image/image_builder.h"
#include "tests/support/matchers.h"

namespace barnabas::image {
namespace {

ImageBuilder& AddNoOp(ImageBuilder& builder) {
  return builder.Add([](auto& record) { record.mutable_no_op(); });
}

ImageBuilder& Elect(ImageBuilder& builder, uint64_t span_id) {
  const Term term = builder.image().term().Next();
  return AddNoOp(builder).Add([&](auto& record) {
    record.mutable_leader()->set_term(term.value());
    record.mutable_leader()->set_span_id(span_id);
  });
}

bool Has(const ClusterImage& controller, const ClusterImage& broker) {
  return Includes(HistoryOf(controller), PositionOf(broker));
}

ImageBuilder Started() {
  ImageBuilder builder;
  Elect(builder, 1).Broker(100);
  return builder;
}

TEST(HistoryTest, IncludesEveryEarlierImage) {
  ImageBuilder builder;
  std::vector<ClusterImage> images = {builder.image()};
  for (int i = 1; i < 4; ++i) {
    images.push_back(AddNoOp(builder).image());
    images.push_back(Elect(builder, i).image());
    images.push_back(builder.Broker(100 + i).image());
  }
  for (size_t i = 0; i < images.size(); ++i) {
    for (size_t j = 0; j < images.size(); ++j) {
      EXPECT_EQ(Has(images[i], images[j]), i >= j) << i << " " << j;
      EXPECT_FALSE(Contradicts(images[i], PositionOf(images[j])));
      EXPECT_FALSE(Contradicts(images[i], HistoryOf(images[j])));
    }
  }
}

TEST(HistoryTest, ARestoredCopyThatHasWrittenMoreLacksTheLostEntries) {
  ImageBuilder original = Started();
  ImageBuilder restored = original;
  original.Topic("late", {{100}});
  Elect(restored, 2).Broker(101).Broker(102);
  ASSERT_GT(restored.image().version(), original.image().version());
  EXPECT_FALSE(Has(restored.image(), original.image()));
  EXPECT_FALSE(Has(original.image(), restored.image()));
}

TEST(HistoryTest, TheSameTermAtTheSameOffsetDiffersByItsId) {
  ImageBuilder original = Started();
  ImageBuilder restored = original;
  Elect(original, 2).Broker(101);
  Elect(restored, 3).Broker(101).Broker(102);
  EXPECT_TRUE(Contradicts(original.image(), PositionOf(restored.image())));
  Elect(restored, 4);
  EXPECT_TRUE(Contradicts(original.image(), HistoryOf(restored.image())));
  EXPECT_FALSE(Has(restored.image(), original.image()));
}

TEST(HistoryTest, AnEmptyEntryDoesNotStandForAChangeAtItsOffset) {
  ImageBuilder original = Started();
  ImageBuilder restored = original;
  AddNoOp(original);
  restored.Topic("uncommitted", {{100}});
  EXPECT_FALSE(Has(restored.image(), original.image()));
  EXPECT_FALSE(Has(original.image(), restored.image()));
}

TEST(HistoryTest, ASnapshotKeepsTheHistory) {
  ImageBuilder builder = Started();
  Elect(builder, 2).Broker(101);
  ASSERT_OK_AND_ASSIGN(const ClusterImage read,
                       ReadSnapshot(SnapshotBytes(builder.image())));
  EXPECT_EQ(HistoryOf(read).spans_size(), 3);
  EXPECT_EQ(HistoryOf(read).SerializeAsString(),
            HistoryOf(builder.image()).SerializeAsString());
}

TEST(HistoryTest, ComparesOffsetsAfterASnapshotOfAnEarlierProgram) {
  ImageBuilder builder = Started();
  const ClusterImage earlier = builder.image();
  auto entries = SnapshotOf(builder.Broker(101).image());
  entries[0]
      .mutable_entry()
      ->mutable_records(0)
      ->mutable_bootstrap()
      ->clear_history();
  ASSERT_OK_AND_ASSIGN(const ClusterImage bare, ReplaySnapshot(entries));
  EXPECT_TRUE(Has(bare, earlier));
  EXPECT_TRUE(Has(builder.image(), bare));
  EXPECT_FALSE(Has(earlier, bare));
}

TEST(HistoryTest, ForgetsOldSpansAndStillAcceptsTheirPositions) {
  ImageBuilder builder = Started();
  const ClusterImage old = builder.image();
  for (size_t i = 0; i < kSpansMax + 5; ++i) Elect(builder, 2 + i);
  EXPECT_EQ(HistoryOf(builder.image()).spans().size(), int{kSpansMax});
  EXPECT_TRUE(Has(builder.image(), old));
}

}  // namespace
}  // namespace barnabas::image
