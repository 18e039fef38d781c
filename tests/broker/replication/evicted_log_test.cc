// Tests of replicas that evict records, in simulated time. No test reads the
// store, so only its metadata and its manifest exist.
#include <gtest/gtest.h>

#include <cerrno>
#include <memory>
#include <optional>

#include "broker/remote/eviction.h"
#include "storage/log/format.h"
#include "storage/log/offset_file.h"
#include "storage/remote/manifest.h"
#include "tests/broker/replication/copying_cluster.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

class EvictedLogTest : public testing::Test {
 protected:
  static constexpr Offset kUploadedEnd{10};

  void Produce(uint64_t ticket) {
    cluster_.Produce(1, ticket);
    cluster_.RunFor(absl::Minutes(1));
  }

  void CommitManifest() {
    const auto manifest = std::make_shared<remote::Manifest>(
        remote::Manifest{cluster_.key(), Offset(0), kUploadedEnd});
    manifest->epochs.Assign(LeaderEpoch(0), Offset(0));
    cluster_.builder().Add([this](internal::v1::ClusterRecord& record) {
      auto& remote = *record.mutable_remote_partition();
      remote.set_topic_id(cluster_.key().topic.ToString());
      remote.set_version(cluster_.image().version().value() + 1);
      remote.set_manifest("first");
      remote.set_end(kUploadedEnd.value());
    });
    cluster_.ApplyMetadata();
    for (const int32_t broker : {1, 2, 3}) {
      cluster_.PartitionOn(broker)->tier().Set({.manifest = manifest});
      cluster_.PartitionOn(broker)->tier().set_evicts(true);
      cluster_.PartitionOn(broker)->tier().restart_permit().Grant(
          {}, absl::InfiniteDuration());
    }
    cluster_.RunFor(absl::Seconds(1));
  }

  // Returns the new log start.
  Offset EvictEarly(int32_t broker, bool disk_full) {
    const auto partition = cluster_.PartitionOn(broker);
    partition->loop()->PostAlways([this, partition, disk_full] {
      Evict(partition,
            {.limit = kUploadedEnd, .early_bytes = 1, .disk_full = disk_full},
            &workers_, [](const absl::Status& status) { EXPECT_OK(status); });
    });
    cluster_.RunFor(absl::Seconds(1));
    return cluster_.FactsOf(broker).log_start;
  }

  void EvictOn(int32_t broker) {
    ASSERT_EQ(EvictEarly(broker, /*disk_full=*/true), kUploadedEnd);
  }

  CopyingCluster cluster_{1, 3, {}, image::kRemoteLevel};
  support::SimWorkerPool workers_{cluster_.scheduler(), {}};
};

TEST_F(EvictedLogTest, TheLoopSyncsOnlyOnAFullDisk) {
  cluster_.SetTopic("flush", "os");
  cluster_.RunFor(absl::Seconds(1));
  cluster_.StallDisk(2, true);
  cluster_.StallDisk(3, true);
  Produce(1);
  Produce(2);
  CommitManifest();
  EXPECT_EQ(EvictEarly(2, /*disk_full=*/false), Offset(0));
  EXPECT_EQ(EvictEarly(3, /*disk_full=*/true), kUploadedEnd);
  cluster_.StallDisk(2, false);
  cluster_.StallDisk(3, false);
  cluster_.RunFor(absl::Seconds(5));
  EXPECT_EQ(EvictEarly(2, /*disk_full=*/false), kUploadedEnd);
}

TEST_F(EvictedLogTest, TheOldestSegmentGoesIfItIsMostOfTheLog) {
  for (uint64_t ticket = 1; ticket <= 7; ++ticket) {
    Produce(ticket);
    // Without a manifest, it only closes the segment.
    if (ticket >= 5) ASSERT_EQ(EvictEarly(2, /*disk_full=*/true), Offset(0));
  }
  CommitManifest();
  EvictOn(2);
}

TEST_F(EvictedLogTest, AFullFollowerLearnsTheHighWatermark) {
  Produce(1);
  cluster_.Isolate(3, true);
  cluster_.Produce(1, 2);
  cluster_.RunFor(absl::Milliseconds(200));
  cluster_.Isolate(2, true);
  cluster_.SetDiskFull(2, true);
  cluster_.Isolate(3, false);
  Produce(3);
  ASSERT_EQ(cluster_.FactsOf(2).log_end, kUploadedEnd);
  ASSERT_LT(cluster_.PartitionOn(2)->high_watermark(), kUploadedEnd);
  CommitManifest();
  cluster_.Isolate(2, false);
  cluster_.RunFor(absl::Minutes(1));
  EvictOn(2);
}

TEST_F(EvictedLogTest, ATrimEndsIfFollowersHaveEvictedMore) {
  Produce(1);
  Produce(2);
  CommitManifest();
  EvictOn(2);
  EvictOn(3);
  cluster_.Trim(1, Offset(5));
  std::optional<absl::Status> trimmed;
  const auto leader = cluster_.PartitionOn(1);
  leader->loop()->PostAlways([&] {
    leader->leader()->AwaitLogStart(
        Offset(5), [&](const absl::Status& status) { trimmed = status; });
  });
  cluster_.RunFor(2 * PartitionAcks::kWaitMax);
  EXPECT_EQ(trimmed, absl::OkStatus());
}

TEST_F(EvictedLogTest, AFollowerLearnsATombstoneFloorAboveTheRemoteEnd) {
  Produce(1);
  cluster_.Isolate(3, true);
  Produce(2);
  CommitManifest();
  EvictOn(1);
  Produce(3);
  // A log that has given up lost segments has such a floor.
  const Offset floor = cluster_.FactsOf(1).log_end;
  cluster_.Kill(1);
  ASSERT_OK(log::WriteOffsetFile(cluster_.FilesOf(1),
                                 "d/" + cluster_.key().ToString(),
                                 log::kTombstoneFloorFileName, floor));
  cluster_.Start(1);
  cluster_.Isolate(3, false);
  cluster_.RunFor(absl::Minutes(1));
  EXPECT_EQ(cluster_.FactsOf(3).tombstone_floor, floor);
  EXPECT_EQ(cluster_.FactsOf(3).log_end, floor);
}

TEST_F(EvictedLogTest, AFailedRestartLeavesNoMarkAboveTheLog) {
  Produce(1);
  cluster_.Isolate(3, true);
  Produce(2);
  CommitManifest();
  EvictOn(1);
  cluster_.FilesOf(3)->plan()->Fail({.action = support::FileAction::kWrite,
                                     .path_part = "first-producers",
                                     .error = ENOSPC});
  cluster_.Isolate(3, false);
  bool was_empty = false;
  for (int i = 0; i < 30'000; ++i) {
    cluster_.RunFor(absl::Milliseconds(1));
    const Offset end = cluster_.FactsOf(3).log_end;
    was_empty |= end == Offset(0);
    ASSERT_LE(cluster_.PartitionOn(3)->high_watermark(), end);
  }
  EXPECT_TRUE(was_empty);
  cluster_.FilesOf(3)->plan()->Clear();
  Produce(3);
  EXPECT_EQ(cluster_.BytesOf(3), cluster_.BytesOf(1));
}

}  // namespace
}  // namespace barnabas::broker
