// A truncation looks for its batch and reads the earlier markers again. It may
// find damage in both.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "proto/types/transactions.h"
#include "storage/record/marker.h"
#include "tests/broker/replication/copying_cluster.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

TEST(DamagedMarkerTest, ALogThatCannotBeTruncatedIsCopiedAgain) {
  CopyingCluster cluster(1, 3, {{"flush", "os"}}, image::kRemoteLevel);
  std::string marker =
      record::BuildMarker({ProducerId(kTransactionalProducersBegin),
                           ProducerEpoch(0), TransactionNumber(1), true},
                          1);
  // The leader epoch, which the checksum does not cover.
  marker.replace(12, 4, 4, '\0');
  const std::string_view slice = marker;
  cluster.PartitionOn(1)->loop()->PostAlways([&] {
    EXPECT_OK(cluster.PartitionOn(1)->RunOnReplica(
        [&](const PartitionSettings&, Offset, log::PartitionLog* log) {
          return log->AppendAsFollower(
              {.header = *record::BatchHeader::Parse(marker),
               .slices = {&slice, 1}});
        }));
  });
  cluster.RunFor(absl::Milliseconds(1));
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Seconds(1));
  cluster.Isolate(1, true);
  cluster.Produce(1, 2);
  cluster.RunFor(absl::Seconds(1));
  cluster.FilesOf(1)->FlipBits(
      "d/" + cluster.key().ToString() + "/00000000000000000000.log", 70, 1);
  ASSERT_GT(cluster.FactsOf(1).log_end, cluster.FactsOf(2).log_end);
  cluster.Elect(2, {2, 3});
  cluster.Isolate(1, false);
  cluster.Produce(2, 3);
  cluster.RunFor(absl::Minutes(1));
  ASSERT_FALSE(cluster.FactsOf(1).failed);
  EXPECT_EQ(cluster.state().isr.size(), 3);
  EXPECT_EQ(cluster.BytesOf(1), cluster.BytesOf(2));
}

TEST(DamagedHeaderTest, ALogThatCannotBeTruncatedIsCopiedAgain) {
  CopyingCluster cluster(1, 3, {{"flush", "os"}}, image::kRemoteLevel);
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Seconds(1));
  const auto committed = static_cast<int64_t>(cluster.BytesOf(1).size());
  cluster.Isolate(1, true);
  cluster.Produce(1, 2);
  cluster.RunFor(absl::Seconds(1));
  ASSERT_GT(cluster.FactsOf(1).log_end, cluster.FactsOf(2).log_end);
  // The base offset of the first batch that the next leader lacks becomes 0.
  cluster.FilesOf(1)->FlipBits(
      "d/" + cluster.key().ToString() + "/00000000000000000000.log",
      committed + 7, static_cast<uint8_t>(cluster.FactsOf(2).log_end.value()));
  cluster.Elect(2, {2, 3});
  cluster.Isolate(1, false);
  cluster.Produce(2, 3);
  cluster.RunFor(absl::Minutes(1));
  EXPECT_EQ(cluster.state().isr.size(), 3);
  EXPECT_EQ(cluster.BytesOf(1), cluster.BytesOf(2));
}

TEST(DamagedHeaderTest, TheCauseNamesWhatAnUncleanElectionRemoves) {
  CopyingCluster cluster(1, 3, {{"min.insync.replicas", "1"}},
                         image::kRemoteLevel);
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Seconds(1));
  const auto common = static_cast<int64_t>(cluster.BytesOf(1).size());
  cluster.Isolate(1, true);
  cluster.Elect(1, {1});
  cluster.Produce(1, 2);
  cluster.RunFor(absl::Seconds(1));
  ASSERT_EQ(cluster.PartitionOn(1)->high_watermark(), Offset(10));
  const std::string folder = cluster.key().ToString();
  cluster.FilesOf(1)->FlipBits("d/" + folder + "/00000000000000000000.log",
                               common + 7, 5);
  cluster.Change([&](internal::v1::PartitionChangeRecord& change) {
    change.mutable_loss()->set_leader_epoch(
        cluster.state().leader_epoch.value() + 1);
  });
  cluster.Elect(2, {2, 3});
  cluster.Isolate(1, false);
  cluster.RunFor(absl::Minutes(1));
  ASSERT_EQ(cluster.state().isr.size(), 3);
  const auto cause =
      cluster.FilesOf(1)->disk().Find("d/set-aside/" + folder + "/cause");
  ASSERT_NE(cause, nullptr);
  EXPECT_THAT(cause->durable,
              testing::HasSubstr("from offset 5 on may have been committed"));
}

}  // namespace
}  // namespace barnabas::broker
