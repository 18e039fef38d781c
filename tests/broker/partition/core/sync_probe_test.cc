#include "broker/partition/core/sync_probe.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "metadata/image/features.h"
#include "tests/metadata/image/image_builder.h"

namespace barnabas::replica {
namespace {

class SyncProbeTest : public ::testing::Test {
 protected:
  SyncProbeTest() {
    cluster_.Broker(100).Broker(101).Topic("t", {{100, 101}, {100, 101}});
  }

  void Set(int32_t partition, int32_t leader, const std::vector<int32_t>& isr) {
    cluster_.Add([&](internal::v1::ClusterRecord& record) {
      auto& change = *record.mutable_partition_change();
      change.set_topic_id(image::TestId(1).ToString());
      change.set_partition(partition);
      change.set_leader(leader);
      change.set_has_isr(true);
      change.mutable_isr()->Add(isr.begin(), isr.end());
    });
  }
  std::string Check() { return probe_.Check(cluster_.image()); }

  image::ImageBuilder cluster_{image::kReleasedLevel};
  SyncProbe probe_{BrokerId(101)};
};

TEST_F(SyncProbeTest, EachReplicaMustHaveBeenInSyncOnce) {
  Set(1, 100, {100});
  EXPECT_THAT(Check(),
              ::testing::EndsWith(
                  "since the start: 1; barnabas cluster health names them"));
  Set(0, 100, {100});
  Set(1, 100, {100, 101});
  EXPECT_EQ(Check(), "");
}

TEST_F(SyncProbeTest, PartitionsWithoutALeaderDoNotCount) {
  Set(0, -1, {100});
  EXPECT_EQ(Check(), "");
}

TEST_F(SyncProbeTest, LaterTroubleDoesNotCount) {
  EXPECT_EQ(Check(), "");
  Set(0, 100, {100});
  EXPECT_EQ(Check(), "");
}

TEST_F(SyncProbeTest, AClusterWithoutReplicationDoesNotWait) {
  cluster_ = image::ImageBuilder(image::kDrainingLevel);
  cluster_.Broker(100).Broker(101).Topic("t", {{100, 101}});
  Set(0, 100, {100});
  EXPECT_EQ(Check(), "");
}

}  // namespace
}  // namespace barnabas::replica
