#include "controller/planner/remote_planner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "metadata/image/features.h"
#include "tests/controller/planner/replan.h"

namespace barnabas::planner {
namespace {

class RemotePlannerTest : public testing::Test {
 protected:
  // The proposal continues a committed manifest.
  RemotePlannerTest() {
    proposal_.set_topic_id(image::TestId(1).ToString());
    builder_.Broker(1)
        .Broker(2)
        .Broker(3)
        .Topic("t", {{1, 2}})
        .Set(image::ConfigScope::kTopic, proposal_.topic_id(),
             "remote.storage.enable", "true");
    next_.set_manifest("reference");
    next_.set_end(10);
    Apply({PlanAs(2).value()}, builder_);
    next_.set_version(builder_.image().version().value());
    next_.set_stamp(next_.version());
    next_.set_end(20);
  }
  absl::StatusOr<internal::v1::ClusterRecord> PlanAs(int32_t witness) {
    return PlanRemoteRecord(ContextOf(builder_), BrokerId(witness), proposal_);
  }

  image::ImageBuilder builder_{image::kRemoteLevel};
  internal::v1::PartitionProposal proposal_;
  image::RemotePartition& next_ = *proposal_.mutable_remote();
};

TEST_F(RemotePlannerTest, OnlyAReplicaIsAWitness) {
  EXPECT_OK(PlanAs(2));
  EXPECT_THAT(PlanAs(3), support::HasErrorCode(ErrorCode::kIneligibleReplica));
}

TEST_F(RemotePlannerTest, AManifestHasOneSuccessor) {
  Apply({PlanAs(2).value()}, builder_);
  next_.set_stamp(builder_.image().version().value());
  EXPECT_THAT(PlanAs(2), support::HasErrorCode(ErrorCode::kVersionMismatch));
}

TEST_F(RemotePlannerTest, AnotherLeaderEpochIsFenced) {
  proposal_.set_leader_epoch(7);
  EXPECT_THAT(PlanAs(2), support::HasErrorCode(ErrorCode::kFencedLeaderEpoch));
}

TEST_F(RemotePlannerTest, NoRecordIsDroppedWithoutATrim) {
  next_.set_start(1);
  EXPECT_FALSE(PlanAs(2).ok());
  next_.set_start(0);
  next_.set_end(9);
  EXPECT_FALSE(PlanAs(2).ok());
  next_.clear_manifest();
  EXPECT_FALSE(PlanAs(2).ok());
}

}  // namespace
}  // namespace barnabas::planner
