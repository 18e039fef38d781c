#include "broker/remote/log_backfill.h"

#include <gmock/gmock.h>

#include "tests/broker/remote/agent_fixture.h"

namespace barnabas::broker {
namespace {

using testing::HasSubstr;

class LogBackfillTest : public AgentFixture {
 protected:
  LogBackfillTest() {
    for (int i = 0; i < 3; ++i) ProduceAndRun(2);
    bytes_ = cluster_.BytesOf(1);
  }

  // Only the leader can evict.
  void EvictOnTheLeader() {
    faults_[2].away = true;
    RunSeconds(15);
    Evict();
    ASSERT_EQ(cluster_.FactsOf(1).log_start, Offset(15));
    ASSERT_EQ(cluster_.FactsOf(2).log_start, Offset(0));
  }
  void RemoveLocalRetention() {
    cluster_.SetTopic("local.retention.ms", "-2");
    RunSeconds(20);
  }
  void ExpectAllRecordsWithoutTheStore() {
    EXPECT_EQ(RemoteEnd(), 0);
    EXPECT_EQ(cluster_.BytesOf(1), bytes_);
    EXPECT_EQ(cluster_.BytesOf(2), bytes_);
  }

  std::string bytes_;
};

TEST_F(LogBackfillTest, AllReplicasGetTheRecordsBack) {
  Evict();
  RemoveLocalRetention();
  EXPECT_EQ(cluster_.BytesOf(1), bytes_);
  EXPECT_EQ(cluster_.BytesOf(2), bytes_);
}

TEST_F(LogBackfillTest, ItStopsAtTheLocalRetention) {
  Evict();
  cluster_.SetTopic("local.retention.bytes", "1");
  RemoveLocalRetention();
  EXPECT_EQ(cluster_.FactsOf(2).log_start, Offset(10));
}

TEST_F(LogBackfillTest, EvictedRecordsAreNotCopiedAgain) {
  Evict();
  const support::FaultPlan& plan = *cluster_.FilesOf(2)->plan();
  const int64_t renames = plan.CountOf(support::FileAction::kRename);
  RunSeconds(60);
  EXPECT_EQ(plan.CountOf(support::FileAction::kRename), renames);
}

TEST_F(LogBackfillTest, AChunkWithOldTimestampsHidesNoEarlierOne) {
  cluster_.ProduceAt(1, /*ticket=*/100, clock_.WallMs() - 30 * kDayMs);
  RunSeconds(2);
  ProduceAndRun(2);
  bytes_ = cluster_.BytesOf(1);
  Evict();
  RemoveLocalRetention();
  TurnTieringOff();
  ExpectAllRecordsWithoutTheStore();
}

TEST_F(LogBackfillTest, TheChunksAfterALostOneAreCopied) {
  Evict();
  objects().erase(
      cluster_.PartitionOn(1)->tier().manifest()->chunks.at(1).object.NameIn(
          cluster_.key()));
  RemoveLocalRetention();
  EXPECT_EQ(cluster_.FactsOf(2).log_start, Offset(10));
  EXPECT_THAT(FindingsOf(2), HasSubstr("the backfill of t:0 is delayed"));
}

TEST_F(LogBackfillTest, RecordsThatWereEvictedEarlyAreNotCopiedAgain) {
  Evict();
  cluster_.SetTopic("local.retention.ms", "86400000");
  RunSeconds(5);
  ASSERT_EQ(cluster_.FactsOf(2).log_start, Offset(0));
  SetDiskUse(2, 85);
  RunSeconds(5);
  SetDiskUse(2, 30);
  RunSeconds(20);
  EXPECT_EQ(cluster_.FactsOf(2).log_start, Offset(15));
}

TEST_F(LogBackfillTest, ItWaitsForSpace) {
  Evict();
  SetDiskUse(2, 95);
  RemoveLocalRetention();
  EXPECT_THAT(FindingsOf(2), HasSubstr("more than 90 % of the disk"));
  SetDiskUse(2, 85);
  RunSeconds(15);
  EXPECT_EQ(cluster_.BytesOf(2), bytes_);
}

TEST_F(LogBackfillTest, AMoveEndsIfItsTargetHasAsMuchAsTheLeader) {
  SetReplicas({1});
  Evict();
  SetDiskUse(1, 95);
  SetDiskUse(2, 95);
  RemoveLocalRetention();
  SetReplicas({1, 2}, {2});
  EXPECT_EQ(cluster_.state().isr.size(), 2);
}

TEST_F(LogBackfillTest, AStallIsAFindingThatEnds) {
  Evict();
  faults_[2].refuses_reads = faults_[1].refuses_reads = true;
  RemoveLocalRetention();
  EXPECT_THAT(FindingsOf(2), HasSubstr("the backfill of t:0 is delayed"));
  faults_[1] = faults_[2] = {};
  RunSeconds(20);
  EXPECT_EQ(FindingsOf(2), "");
}

TEST_F(LogBackfillTest, AReplicaReplacesAStoreThatHangs) {
  EvictOnTheLeader();
  faults_[1].hangs = true;
  RemoveLocalRetention();
  RunSeconds(240);
  EXPECT_EQ(cluster_.BytesOf(1), bytes_);
}

TEST_F(LogBackfillTest, TheEndOfTieringKeepsWhatAnyReplicaHas) {
  EvictOnTheLeader();
  faults_[1].away = true;
  TurnTieringOff();
  ExpectAllRecordsWithoutTheStore();
}

TEST_F(LogBackfillTest, TheEndOfTieringWaitsForAStoreThatIsAway) {
  Evict();
  faults_[1].away = faults_[2].away = true;
  RemoveLocalRetention();
  TurnTieringOff();
  EXPECT_THAT(FindingsOf(1), HasSubstr("the end of tiering of t:0"));
  faults_[1] = faults_[2] = {};
  RunSeconds(30);
  ExpectAllRecordsWithoutTheStore();
}

TEST_F(LogBackfillTest, TheEndOfTieringWaitsForAFolderThatIsNotMounted) {
  Evict();
  const auto unmounted = std::exchange(objects(), {});
  RemoveLocalRetention();
  TurnTieringOff();
  EXPECT_THAT(FindingsOf(1), HasSubstr("the end of tiering of t:0"));
  objects() = unmounted;
  RunSeconds(30);
  ExpectAllRecordsWithoutTheStore();
}

TEST_F(LogBackfillTest, TheOperatorCanGiveUpALostStore) {
  Evict();
  objects().clear();
  RemoveLocalRetention();
  TurnTieringOff();
  EXPECT_THAT(FindingsOf(2), HasSubstr("the backfill of t:0 is delayed"));
  cluster_.SetTopic("local.retention.bytes", "0");
  RunSeconds(30);
  EXPECT_EQ(cluster_.state().log_start, Offset(15));
  EXPECT_EQ(RemoteEnd(), 0);
}

TEST_F(LogBackfillTest, AMoveDoesNotBlockTheEndOfALostStore) {
  SetReplicas({1});
  Evict();
  objects().clear();
  RemoveLocalRetention();
  SetReplicas({1, 2}, {2});
  TurnTieringOff();
  EXPECT_EQ(cluster_.state().log_start, Offset(0));
  cluster_.SetTopic("local.retention.bytes", "0");
  RunSeconds(30);
  EXPECT_EQ(RemoteEnd(), 0);
  EXPECT_EQ(cluster_.state().isr.size(), 2);
}

TEST_F(LogBackfillTest, TheTargetOfAMoveJoinsAfterItsBackfill) {
  SetReplicas({1});
  Evict();
  // The leader's backfill must not give the target a complete log to copy.
  faults_[1].away = true;
  cluster_.builder().Set(image::ConfigScope::kCluster, "",
                         "replica.catchup.max.bytes.per.second", "1");
  RemoveLocalRetention();
  SetReplicas({1, 2}, {2});
  EXPECT_EQ(cluster_.FactsOf(2).log_end, Offset(15));
  EXPECT_EQ(cluster_.state().isr.size(), 1);
  cluster_.builder().Set(image::ConfigScope::kCluster, "",
                         "replica.catchup.max.bytes.per.second", "-1");
  cluster_.ApplyMetadata();
  RunSeconds(10);
  EXPECT_EQ(cluster_.state().isr.size(), 2);
  EXPECT_EQ(cluster_.BytesOf(2), bytes_);
}

// Each chunk has ten offsets and 100 bytes, and its end is its time.
remote::Manifest ManifestOfChunks(int count) {
  remote::Manifest manifest;
  for (int64_t end = 10; end <= 10 * int64_t{count}; end += 10) {
    manifest.end = Offset(end);
    manifest.chunks.push_back({manifest.end, end, {}, end, 100});
  }
  return manifest;
}

TEST(PlanBackfill, WantsThePartOfAChunkOnlyWithAnEarlierOne) {
  const auto wanted = [](int64_t oldest_ms) {
    return PlanBackfill(ManifestOfChunks(4), {},
                        {.absent = {Offset(0), Offset(35)},
                         .kept = {.oldest_ms = oldest_ms},
                         .now_ms = 50})
        .wanted;
  };
  EXPECT_EQ(wanted(31), Offset(35));
  EXPECT_EQ(wanted(30), Offset(20));
}

TEST(PlanBackfill, TakesWholeChunksUpToTheSizeOfAStep) {
  const BackfillPlan plan =
      PlanBackfill(ManifestOfChunks(9), {},
                   {.absent = {Offset(3), Offset(80)}, .step_bytes = 250});
  EXPECT_EQ(plan.wanted, Offset(3));
  EXPECT_EQ(plan.step, Offset(60));
}

TEST(PlanBackfill, EndsAStepBeforeAnUnreadPage) {
  remote::Manifest manifest = ManifestOfChunks(6);
  const remote::ManifestEntries page(manifest.chunks.begin() + 2,
                                     manifest.chunks.begin() + 4);
  manifest.pages = {manifest.chunks[1], manifest.chunks[3]};
  manifest.chunks.erase(manifest.chunks.begin(), manifest.chunks.begin() + 4);
  EXPECT_EQ(PlanBackfill(manifest, page,
                         {.absent = {Offset(0), Offset(40)}, .step_bytes = 999})
                .step,
            Offset(20));
}

}  // namespace
}  // namespace barnabas::broker
