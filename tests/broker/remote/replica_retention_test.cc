#include <gmock/gmock.h>

#include "tests/broker/remote/agent_fixture.h"

namespace barnabas::broker {
namespace {

using testing::HasSubstr;

class ReplicaRetentionTest : public AgentFixture {
 protected:
  ReplicaRetentionTest() { ProduceAndRun(2); }
};

TEST_F(ReplicaRetentionTest, EvictsOnlyCommittedChunks) {
  faults_[2].delays_commits = true;
  ProduceAndRun(1);
  Evict();
  EXPECT_EQ(cluster_.FactsOf(1).log_start, Offset(5));
}

TEST_F(ReplicaRetentionTest, EvictsNothingWhileTheStoreHangs) {
  faults_[2].hangs = true;
  RunSeconds(40);
  Evict();
  EXPECT_EQ(cluster_.FactsOf(1).log_start, Offset(5));
  EXPECT_EQ(cluster_.FactsOf(2).log_start, Offset(0));
  EXPECT_THAT(FindingsOf(2), HasSubstr("the store does not answer"));
}

TEST_F(ReplicaRetentionTest, KeepsTheRecordsOfASlowCut) {
  Evict();
  bool began = false;
  faults_[1].on_pause = [&began] { began = true; };
  for (int i = 0; i < 100 && !began; ++i)
    cluster_.RunFor(absl::Milliseconds(100));
  ProduceAndRun(0);
  cluster_.RunFor(absl::Milliseconds(2900));
  ASSERT_EQ(cluster_.FactsOf(2).log_start, Offset(10));
  EXPECT_EQ(cluster_.FactsOf(1).log_start, Offset(5));
  faults_[1] = {};
  RunSeconds(10);
  EXPECT_EQ(cluster_.FactsOf(1).log_start, Offset(10));
}

TEST_F(ReplicaRetentionTest, RecordsExpiredChunksAsATrim) {
  cluster_.SetTopic("retention.ms", "1000");
  RunSeconds(10);
  EXPECT_EQ(cluster_.state().log_start, Offset(5));
}

TEST_F(ReplicaRetentionTest, AReadOnlyClusterAppliesNoRetention) {
  cluster_.builder().Add([this](internal::v1::ClusterRecord& record) {
    *record.mutable_remote_store() = cluster_.image().remote_store();
    record.mutable_remote_store()->set_version(
        cluster_.image().version().Next().value());
    record.mutable_remote_store()->set_read_only(true);
  });
  cluster_.SetTopic("retention.ms", "1000");
  RunSeconds(10);
  EXPECT_EQ(cluster_.state().log_start, Offset(0));
}

TEST_F(ReplicaRetentionTest, TheEndOfTieringTrimsTheEvictedRecords) {
  Evict();
  TurnTieringOff();
  EXPECT_EQ(cluster_.state().log_start, Offset(5));
  EXPECT_EQ(RemoteEnd(), 0);
}

TEST_F(ReplicaRetentionTest, NothingIsTrimmedAfterTieringIsOnAgain) {
  Evict();
  cluster_.SetTopic("local.retention.ms", "-2");
  RunSeconds(3);
  faults_[2].on_call = [this] {
    cluster_.SetTopic("remote.storage.enable", "true");
  };
  TurnTieringOff();
  EXPECT_EQ(cluster_.state().log_start, Offset(0));
  EXPECT_EQ(RemoteEnd(), 5);
}

}  // namespace
}  // namespace barnabas::broker
