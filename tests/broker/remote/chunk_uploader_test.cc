#include <gmock/gmock.h>

#include "tests/broker/remote/agent_fixture.h"

namespace barnabas::broker {
namespace {

using testing::HasSubstr;

class ChunkUploaderTest : public AgentFixture {
 protected:
  void ExpectStallThatEnds() {
    EXPECT_EQ(RemoteEnd(), 0);
    EXPECT_THAT(FindingsOf(1), HasSubstr("the upload of t:0 is delayed"));
    faults_[1] = faults_[2] = {};
    RunSeconds(70);
    EXPECT_EQ(RemoteEnd(), 5);
    EXPECT_THAT(FindingsOf(1), testing::Not(HasSubstr("upload")));
  }
};

TEST_F(ChunkUploaderTest, WritesNothingWithoutAUsableWitness) {
  faults_[2].away = true;
  RunSeconds(6);
  ProduceAndRun(60);
  EXPECT_EQ(Sent(uploads_), 0);
  ExpectStallThatEnds();
}

TEST_F(ChunkUploaderTest, AsksAgainWithTheSameObjects) {
  faults_[2].refuses_reads = true;
  ProduceAndRun(60);
  ExpectStallThatEnds();
  EXPECT_EQ(Sent(uploads_), 2);
}

TEST_F(ChunkUploaderTest, ReplacesAProposalThatIsTooOld) {
  faults_[2].refuses_reads = true;
  ProduceAndRun(10);
  clock_.SetAheadMs(-2 * kHourMs);
  RunSeconds(20);
  ExpectStallThatEnds();
  EXPECT_EQ(Sent(uploads_), 4);
  EXPECT_EQ(Stored(uploads_), 2);
}

TEST_F(ChunkUploaderTest, ReplacesAProposalWithTrimmedRecords) {
  faults_[2].refuses_reads = true;
  ProduceAndRun(5);
  ProduceAndRun(5);
  cluster_.Change([](auto& change) { change.set_log_start(5); });
  RunSeconds(10);
  faults_[2] = {};
  RunSeconds(10);
  EXPECT_EQ(RemoteEnd(), 10);
  EXPECT_EQ(Stored(uploads_), 2);
}

TEST_F(ChunkUploaderTest, DeletesObjectsWithWrongBytes) {
  faults_[1].damages_writes = true;
  ProduceAndRun(60);
  EXPECT_LE(Stored(uploads_), 2);
  ExpectStallThatEnds();
}

TEST_F(ChunkUploaderTest, DeletesFailedWritesThatArriveLate) {
  faults_[1].writes_late = true;
  ProduceAndRun(60);
  EXPECT_LE(Stored(uploads_), 4);
  ExpectStallThatEnds();
}

TEST_F(ChunkUploaderTest, SlowsDownIfItCannotDelete) {
  faults_[1].loses_write_answers = faults_[1].refuses_deletions = true;
  ProduceAndRun(180);
  EXPECT_LE(Stored(uploads_), 2 * 7);
  ExpectStallThatEnds();
}

TEST_F(ChunkUploaderTest, DeletesNothingThatAnOlderWitnessHasSeen) {
  faults_[2].is_old = faults_[1].damages_writes = true;
  ProduceAndRun(60);
  EXPECT_EQ(Stored(uploads_), Sent(uploads_));
  EXPECT_LE(Stored(uploads_), 2 * 5);
  ExpectStallThatEnds();
}

TEST_F(ChunkUploaderTest, KeepsObjectsWhoseCommitIsInDoubt) {
  faults_[2].delays_commits = true;
  ProduceAndRun(30);
  cluster_.SetTopic("remote.log.copy.disable", "true");
  RunSeconds(20);
  faults_[2] = {};
  RunSeconds(5);
  EXPECT_EQ(RemoteEnd(), 5);
  EXPECT_EQ(Stored(uploads_), 2);
}

TEST_F(ChunkUploaderTest, DeletesTheProposalOfAnEndedEpoch) {
  faults_[2].delays_commits = true;
  ProduceAndRun(30);
  ASSERT_EQ(Stored(uploads_), 2);
  faults_[2].away = true;
  cluster_.Elect(2, {1, 2});
  RunSeconds(5);
  EXPECT_EQ(Stored(uploads_), 0);
  EXPECT_THAT(FindingsOf(1), testing::Not(HasSubstr("the upload of")));
}

TEST_F(ChunkUploaderTest, ForgetsAMissingWitnessWhileTheStoreIsAway) {
  cluster_.builder().FencedBroker(3);
  SetReplicas({1, 3});
  ProduceAndRun(30);
  faults_[1].away = true;
  RunSeconds(30);
  ASSERT_THAT(FindingsOf(1), HasSubstr("no follower can check it"));
  SetReplicas({1, 2});
  EXPECT_THAT(FindingsOf(1), testing::Not(HasSubstr("no follower")));
  EXPECT_THAT(FindingsOf(1), HasSubstr("cannot use the store"));
}

TEST_F(ChunkUploaderTest, ReportsAWriteThatHangs) {
  faults_[1].hangs = true;
  ProduceAndRun(30);
  EXPECT_THAT(FindingsOf(1), HasSubstr("t:0 is delayed: the store does not"));
}

}  // namespace
}  // namespace barnabas::broker
