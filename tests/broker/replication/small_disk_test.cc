// A follower replaces its damaged log on a disk that is too small for both the
// old log and the new one.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/partition/batch_verification.h"
#include "storage/log/file_names.h"
#include "tests/broker/replication/copying_cluster.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

class SmallDiskTest : public testing::Test {
 protected:
  // Broker 1 leads with twenty batches. The disk of broker 2 has room for eight
  // more.
  void Fill(int32_t brokers, const std::string& segment_bytes) {
    cluster_.emplace(1, brokers, Settings{{"segment.bytes", segment_bytes}},
                     image::kSafeguardsLevel);
    for (uint64_t ticket = 0; ticket < 20; ++ticket) {
      cluster_->ProduceKeyed(1, ticket, absl::StrCat(ticket),
                             std::string(kValueBytes, 'v'));
      cluster_->RunFor(absl::Milliseconds(100));
    }
    intact_ = cluster_->BytesOf(1);
    support::FaultFiles* const files = cluster_->FilesOf(2);
    files->plan()->SetCapacity(files->disk().UsedBytes() + 8 * kValueBytes);
  }
  // Damages the first batch of a segment.
  void Damage(int32_t broker, Offset base) {
    cluster_->FilesOf(broker)->FlipBits(
        absl::StrCat("d/", cluster_->key().ToString(), "/",
                     log::FileName(base, ".log")),
        100, 1);
  }
  void ReplaceTheLogOfBroker2() {
    Damage(2, Offset(0));
    ASSERT_FALSE(VerifyBatchesAt(*cluster_->PartitionOn(2), Offset(0), 1).ok());
    cluster_->RunFor(absl::Minutes(2));
  }

  using Settings = std::vector<std::pair<std::string, std::string>>;
  static constexpr int64_t kValueBytes = 30000;

  std::optional<CopyingCluster> cluster_;
  std::string intact_;
};

TEST_F(SmallDiskTest, TheOldLogKeepsTheBatchThatTheLeaderHasLost) {
  // Each segment has two batches.
  Fill(2, "65536");
  Damage(1, Offset(16));
  ReplaceTheLogOfBroker2();
  ASSERT_EQ(cluster_->state().isr.size(), 2u);
  EXPECT_TRUE(cluster_->BytesOf(1) == intact_);
  EXPECT_TRUE(cluster_->BytesOf(2) == intact_);
}

TEST_F(SmallDiskTest, AnOldLogOfOneSegmentStaysIfOnlyTheLeaderIsInSync) {
  Fill(2, "1048576");
  ReplaceTheLogOfBroker2();
  EXPECT_EQ(cluster_->state().isr.size(), 1u);
  EXPECT_TRUE(cluster_->FilesOf(2)->Exists(
      absl::StrCat("d/set-aside/", cluster_->key().ToString(), "/",
                   log::FileName(Offset(0), ".log"))));
}

TEST_F(SmallDiskTest, AnOldLogGivesWayIfTwoOtherReplicasAreInSync) {
  Fill(3, "1048576");
  ReplaceTheLogOfBroker2();
  ASSERT_EQ(cluster_->state().isr.size(), 3u);
  EXPECT_TRUE(cluster_->BytesOf(2) == intact_);
}

}  // namespace
}  // namespace barnabas::broker
