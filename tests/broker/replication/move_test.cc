// Tests of brokers while a replica moves, in simulated time.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/broker/replication/copying_cluster.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

class MoveTest : public testing::Test {
 protected:
  void Fill(int mebibytes) {
    for (int i = 0; i < 4 * mebibytes; ++i) {
      cluster_.ProduceKeyed(1, ++ticket_, "k", std::string(256 * kKiB, 'x'));
      cluster_.RunFor(absl::Milliseconds(50));
    }
  }
  void RemoveThird() {
    cluster_.Elect(1, {1, 2});
    cluster_.Reassign({1, 2});
    cluster_.RunFor(absl::Milliseconds(100));
  }
  // Returns what broker 3 has copied of 9 MiB soon after it began to replace
  // broker 2.
  int64_t CopiedSoon(bool second_is_down) {
    RemoveThird();
    Fill(9);
    if (second_is_down) {
      cluster_.Kill(2);
      cluster_.Elect(1, {1});
    }
    cluster_.Change([](internal::v1::PartitionChangeRecord& change) {
      change.set_has_replicas(true);
      for (const int32_t id : {1, 3, 2}) change.add_replicas(id);
      change.set_has_reassignment(true);
      change.add_adding(3);
      change.add_removing(2);
    });
    cluster_.RunFor(absl::Milliseconds(300));
    return cluster_.FactsOf(3).size_bytes;
  }
  int64_t Unfreed() { return cluster_.TableOf(3).moved_logs().bytes(); }

  CopyingCluster cluster_{1};
  uint64_t ticket_ = 0;
};

TEST_F(MoveTest, AMoveBeginsSlowlyBesideProducers) {
  EXPECT_LT(CopiedSoon(/*second_is_down=*/false), 5 * kMiB);
  cluster_.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster_.FactsOf(3).log_end, cluster_.FactsOf(1).log_end);
}

TEST_F(MoveTest, ARepairGetsTheWholeLimit) {
  EXPECT_GT(CopiedSoon(/*second_is_down=*/true), 9 * kMiB);
}

TEST_F(MoveTest, MetadataDoesNotWaitUntilTheOldLogIsFreed) {
  Fill(9);
  RemoveThird();
  EXPECT_EQ(cluster_.TableOf(3).image().version(), cluster_.image().version());
  EXPECT_GT(Unfreed(), 9 * kMiB);
  cluster_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Unfreed(), 0);
  EXPECT_TRUE(cluster_.FilesOf(3)->List("d/deleted")->empty());
}

TEST_F(MoveTest, AFullDiskIsFreedWithoutPauses) {
  Fill(9);
  cluster_.SetDiskFull(3, true);
  RemoveThird();
  EXPECT_TRUE(cluster_.FilesOf(3)->List("d/deleted")->empty());
}

TEST(ReturningReplicaTest, ItDoesNotJoinWithTheLogThatItHasYetToDelete) {
  CopyingCluster cluster(1, 2, {}, image::kBalanceLevel);
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Seconds(1));
  // Only the leader learns of both moves.
  std::vector<image::ClusterImage> images;
  for (const bool returns : {false, true}) {
    cluster.builder().Add([&](internal::v1::ClusterRecord& record) {
      auto& change = *record.mutable_partition_change();
      change.set_topic_id(cluster.key().topic.ToString());
      change.set_has_isr(true);
      change.add_isr(1);
      change.set_has_replicas(true);
      change.add_replicas(1);
      if (returns) change.add_replicas(2);
    });
    cluster.TableOf(1).Apply(images.emplace_back(cluster.image()), [] {});
    cluster.RunFor(absl::Seconds(2));
  }
  ASSERT_EQ(cluster.state().isr.size(), 1u);
  for (const image::ClusterImage& image : images) {
    cluster.TableOf(2).Apply(image, [] {});
    cluster.RunFor(absl::Seconds(2));
  }
  ASSERT_EQ(cluster.state().isr.size(), 2u);
  EXPECT_EQ(cluster.BytesOf(2), cluster.BytesOf(1));
}

TEST(ReturningReplicaTest, ItsEmptyLogDoesNotCountAsShortened) {
  CopyingCluster cluster(1, 3, {}, image::kBalanceLevel);
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Seconds(11));
  ASSERT_EQ(cluster.PartitionOn(3)->CommittedMark().end, Offset(5));
  cluster.Kill(3);
  cluster.Elect(1, {1, 2});
  cluster.Reassign({1, 2});
  cluster.Start(3);
  cluster.RunFor(absl::Seconds(1));
  cluster.Isolate(3, true);
  cluster.Reassign({1, 2, 3});
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster.PartitionOn(3)->CommittedMark().end, Offset(0));
}

}  // namespace
}  // namespace barnabas::broker
