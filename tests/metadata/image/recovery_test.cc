// Tests of the image with which a recovered quorum begins.
#include "metadata/image/recovery.h"

#include <gtest/gtest.h>

#include "metadata/image/features.h"
#include "metadata/image/history.h"
#include "metadata/image/invariants.h"
#include "metadata/image/snapshot.h"
#include "metadata/image/snapshot_bytes.h"
#include "tests/metadata/image/image_builder.h"
#include "tests/support/matchers.h"

namespace barnabas::image {
namespace {

ImageBuilder ThreeBrokers(int32_t level = kLogComparisonLevel) {
  ImageBuilder builder(level);
  builder.Broker(100).Broker(101).Broker(102);
  builder.Topic("t", {{100, 101, 102}}).Topic("single", {{102}});
  builder.Set(ConfigScope::kCluster, "", "num.partitions", "7");
  return builder;
}

RecoveryInputs InputsFor(const ImageBuilder& builder) {
  return {.source = builder.image(),
          .voters = {{NodeId(4), TestId(44), "four", 4}},
          .present = {BrokerId(100), BrokerId(101), BrokerId(102)},
          .span_id = 9};
}

const PartitionState& FirstOf(const ClusterImage& image,
                              std::string_view name) {
  return image.FindTopic(name)->partitions.front();
}

TEST(RecoveryTest, KeepsTopicsAndSettingsAndElectsNobody) {
  const RecoveryInputs inputs = InputsFor(ThreeBrokers());
  ASSERT_OK_AND_ASSIGN(const ClusterImage image, PlanRecoveredImage(inputs));
  EXPECT_OK(CheckInvariants(image));
  EXPECT_OK(CheckStep(inputs.source, image));
  EXPECT_EQ(image.voters(), inputs.voters);
  EXPECT_EQ(image.Settings(ConfigScope::kCluster, "").at("num.partitions"),
            "7");
  const PartitionState& partition = FirstOf(image, "t");
  EXPECT_FALSE(partition.HasLeader());
  EXPECT_EQ(partition.isr, std::vector{BrokerId(100)});
  EXPECT_TRUE(partition.unproven);
  EXPECT_FALSE(partition.synced);
  EXPECT_FALSE(FirstOf(image, "single").unproven);
  EXPECT_TRUE(image.FindBroker(BrokerId(100))->fenced);
  ASSERT_OK_AND_ASSIGN(const ClusterImage read,
                       ReadSnapshot(SnapshotBytes(image)));
  EXPECT_TRUE(SameImage(read, image));
  EXPECT_EQ(read.term(), Term(kRecoveryEpochMargin));
}

TEST(RecoveryTest, TheInSyncReplicaIsOneThatAnswers) {
  RecoveryInputs inputs = InputsFor(ThreeBrokers());
  inputs.present = {BrokerId(101)};
  ASSERT_OK_AND_ASSIGN(const ClusterImage image, PlanRecoveredImage(inputs));
  EXPECT_EQ(FirstOf(image, "t").isr, std::vector{BrokerId(101)});
  EXPECT_EQ(FirstOf(image, "single").isr, std::vector{BrokerId(102)});
}

TEST(RecoveryTest, WritesNothingOfAHigherLevel) {
  ASSERT_OK_AND_ASSIGN(const ClusterImage image,
                       PlanRecoveredImage(InputsFor(ThreeBrokers(5))));
  EXPECT_FALSE(FirstOf(image, "t").unproven);
}

TEST(RecoveryTest, TheMarginsBeginAboveAllKnownImages) {
  ImageBuilder other = ThreeBrokers();
  RecoveryInputs inputs = InputsFor(other);
  other.Add(
      [](auto& record) { record.mutable_producer_ids()->set_next(5000); });
  other.Add([&](auto& record) {
    record.mutable_partition_change()->set_topic_id(TestId(1).ToString());
    record.mutable_partition_change()->set_leader(101);
  });
  inputs.others = {other.image()};
  ASSERT_OK_AND_ASSIGN(const ClusterImage image, PlanRecoveredImage(inputs));
  EXPECT_EQ(image.totals().next_producer_id,
            ProducerId(5000 + kRecoveryProducerIdMargin));
  EXPECT_EQ(FirstOf(image, "t").leader_epoch,
            LeaderEpoch(1 + kRecoveryEpochMargin));
  EXPECT_EQ(image.version(),
            other.image().version().Plus(kRecoveryOffsetMargin));
  EXPECT_FALSE(Includes(HistoryOf(image), PositionOf(other.image())));
  EXPECT_TRUE(Continues(HistoryOf(image), PositionOf(other.image())));
  EXPECT_FALSE(Continues(HistoryOf(other.image()), PositionOf(image)));
}

TEST(RecoveryTest, ProducerIdsStayBelowTheirLimit) {
  ImageBuilder builder = ThreeBrokers();
  builder.Add([](auto& record) {
    record.mutable_producer_ids()->set_next(kRecoveredProducerIdEnd -
                                            kRecoveryProducerIdMargin);
  });
  EXPECT_THAT(PlanRecoveredImage(InputsFor(builder)),
              support::HasErrorCode(ErrorCode::kLimitExceeded));
}

}  // namespace
}  // namespace barnabas::image
