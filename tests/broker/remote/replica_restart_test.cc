#include "broker/remote/replica_restart.h"

#include <gmock/gmock.h>

#include "tests/broker/remote/agent_fixture.h"

namespace barnabas::broker {
namespace {

using testing::HasSubstr;

class ReplicaRestartTest : public AgentFixture {
 protected:
  ReplicaRestartTest() { SetReplicas({1}); }

  // Leaves five uploaded records on the leader's disk.
  void Upload() {
    // No backfill follows, because one batch is enough.
    cluster_.SetTopic("local.retention.bytes", "1");
    ProduceAndRun(0);
    cluster_.SetTopic("local.retention.ms", "86400000");
    RunSeconds(3);
  }
  void EvictAndUpload() {
    cluster_.SetTopic("local.retention.ms", "1000");
    ProduceAndRun(10);
    Upload();
    ASSERT_EQ(cluster_.FactsOf(1).log_start, Offset(5));
    ASSERT_EQ(RemoteEnd(), 10);
  }
  void ExpectInSyncFrom(int64_t offset) {
    EXPECT_EQ(cluster_.state().isr.size(), 2);
    EXPECT_EQ(cluster_.FactsOf(2).log_start, Offset(offset));
    EXPECT_THAT(FindingsOf(2), testing::Not(HasSubstr("the copy of")));
  }
};

TEST_F(ReplicaRestartTest, AMoveCopiesUploadedRecords) {
  Upload();
  // No backfill could bring them later.
  faults_[2].away = faults_[1].is_old = true;
  SetReplicas({1, 2}, {2});
  ExpectInSyncFrom(0);
}

TEST_F(ReplicaRestartTest, AMoveWaitsUntilItsTargetCanReadEvictedRecords) {
  EvictAndUpload();
  faults_[2].refuses_reads = true;
  SetReplicas({1, 2}, {2});
  EXPECT_EQ(cluster_.state().isr.size(), 1);
  EXPECT_THAT(FindingsOf(2), HasSubstr("cannot read the evicted records"));
  faults_[2] = {};
  RunSeconds(5);
  ExpectInSyncFrom(5);
}

TEST_F(ReplicaRestartTest, AMoveDoesNotWaitBelowTheMinimumOfInSyncReplicas) {
  EvictAndUpload();
  faults_[2].away = true;
  // The replica on broker 1 moves to broker 2, and broker 3 is down.
  cluster_.builder().FencedBroker(3);
  cluster_.Change([](internal::v1::PartitionChangeRecord& change) {
    change.set_has_replicas(true);
    for (const int32_t id : {3, 2, 1}) change.add_replicas(id);
    change.set_has_reassignment(true);
    change.add_adding(2);
    change.add_removing(1);
  });
  RunSeconds(15);
  ASSERT_EQ(cluster_.state().isr.size(), 1);
  cluster_.SetTopic("min.insync.replicas", "2");
  RunSeconds(15);
  ExpectInSyncFrom(5);
}

TEST_F(ReplicaRestartTest, ARepairWithoutTheStoreCopiesTheLeadersDisk) {
  EvictAndUpload();
  faults_[2].hangs = true;
  SetReplicas({1, 2});
  ExpectInSyncFrom(5);
}

TEST_F(ReplicaRestartTest, AnOlderLeaderDoesNotBlockARepair) {
  EvictAndUpload();
  faults_[2].away = faults_[1].is_old = true;
  SetReplicas({1, 2});
  ExpectInSyncFrom(10);
}

TEST(MustReadStore, ExemptsOnlyTheReplacementOfAFailedReplica) {
  image::PartitionState state;
  state.replicas = {BrokerId(1), BrokerId(2), BrokerId(3)};
  state.isr = {BrokerId(1)};
  state.adding = {BrokerId(3)};
  state.removing = {BrokerId(2)};
  EXPECT_FALSE(MustReadStore(state, BrokerId(3)));
  state.removing = {BrokerId(1)};
  EXPECT_TRUE(MustReadStore(state, BrokerId(3)));
}

TEST(RestartPermit, AGrantEndsWhenItExpiresOrIsOvertaken) {
  RestartPermit permit;
  permit.Grant({Offset(5)}, absl::Seconds(10));
  EXPECT_TRUE(permit.TryUse(Offset(5), absl::Seconds(1)).has_value());
  EXPECT_FALSE(permit.TryUse(Offset(6), absl::Seconds(2)).has_value());
  EXPECT_EQ(permit.FindRequest(absl::Seconds(3)).value().overtaken, 1);
  permit.Grant({}, absl::Seconds(10));
  EXPECT_FALSE(permit.TryUse(Offset(6), absl::Seconds(10)).has_value());
}

}  // namespace
}  // namespace barnabas::broker
