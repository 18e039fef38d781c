#include <gmock/gmock.h>

#include "broker/archive/catalog.h"
#include "proto/types/internal_topics.h"
#include "tests/broker/remote/agent_fixture.h"

namespace barnabas::broker {
namespace {

using testing::HasSubstr;

// The topic is compacted, so its records go into bundles. Each piece fills one.
class PointKeeperTest : public AgentFixture {
 protected:
  PointKeeperTest() {
    cluster_.SetTopic("cleanup.policy", "compact");
    RunSeconds(10);
  }

  std::string NewestName() const {
    return cluster_.image().remote_store().point();
  }
  // Produces a record, and returns the name of a new point or an empty text.
  std::string PointWithin(int seconds) {
    const std::string before = NewestName();
    cluster_.ProduceKeyed(cluster_.state().leader.value(), ++produced_, "key",
                          "value");
    RunSeconds(seconds);
    return NewestName() == before ? "" : NewestName();
  }
  // A coordinator on broker 2 continues during each pause below `needed_ms_`.
  void AddCoordinator() {
    cluster_.builder().Topic(kTransactionsTopic, {{2}});
    cluster_.ApplyMetadata();
    faults_[2].on_answer = [this](const RemoteCall& call,
                                  absl::StatusOr<RemoteAnswer>& answer) {
      if (call.cut().step() != internal::v1::CutCall::STEP_RESUME) return;
      pause_ms_ = call.cut().pause_ms();
      for (auto& each : *answer->mutable_partitions())
        each.set_end(each.end() + (pause_ms_ < needed_ms_ ? 1 : 0));
    };
  }

  uint64_t produced_ = 0;
  int64_t needed_ms_ = 0;
  int64_t pause_ms_ = 0;
};

TEST_F(PointKeeperTest, ThePauseFollowsTheSpeedOfTheBrokers) {
  AddCoordinator();
  needed_ms_ = 900;
  EXPECT_THAT(PointWithin(10), HasSubstr("complete"));
  needed_ms_ = 0;
  RunSeconds(20);
  EXPECT_EQ(pause_ms_, 250);
}

TEST_F(PointKeeperTest, APointIsPartialIfTheLongestPauseExpires) {
  AddCoordinator();
  needed_ms_ = 9000;
  EXPECT_THAT(PointWithin(20), HasSubstr("partial"));
  EXPECT_THAT(FindingsOf(1), HasSubstr("paused for 8s"));
}

TEST_F(PointKeeperTest, ASlowUploadOutlastsTheTimeoutAndALostAnswer) {
  cluster_.builder().Set(image::ConfigScope::kCluster, "",
                         "remote.upload.max.bytes.per.second", "2");
  cluster_.ApplyMetadata();
  // This bundle delays the next one by more than half a minute.
  ASSERT_THAT(PointWithin(6), HasSubstr("complete"));
  int uploads = 0;
  int results = 0;
  faults_[1].on_answer = [&](const RemoteCall& call,
                             absl::StatusOr<RemoteAnswer>& answer) {
    uploads += call.bundle().partitions_size();
    if (answer.ok() && answer->bundles_size() > 0 && ++results == 1)
      answer = SilentStore();
  };
  EXPECT_THAT(PointWithin(45), HasSubstr("complete"));
  EXPECT_EQ(uploads, 1);
  EXPECT_EQ(results, 2);
}

TEST_F(PointKeeperTest, SingleFailedWritesDoNotRestartALargePartition) {
  faults_[1].refuses_each_nth_bundle = 10;
  for (int i = 0; i < 40; ++i)
    cluster_.ProduceKeyed(1, ++produced_, std::to_string(i), "value");
  EXPECT_THAT(PointWithin(20), HasSubstr("complete"));
  EXPECT_GT(Sent("bundles/"), 20);
  archive::Point point;
  ASSERT_TRUE(point.ParseFromString(objects()[NewestName()]));
  for (const internal::v1::Bundle& each : point.bundles())
    EXPECT_EQ(Stored(each.name()), 1);
}

TEST_F(PointKeeperTest, AnUploadThatHangsIsGivenUp) {
  cluster_.Elect(2, {1, 2});
  RunSeconds(10);
  faults_[2].hangs = true;
  EXPECT_THAT(PointWithin(70), HasSubstr("partial"));
}

TEST_F(PointKeeperTest, AnOlderLeaderGivesOnlyTheResult) {
  faults_[1].is_old = true;
  EXPECT_THAT(PointWithin(10), HasSubstr("complete"));
}

TEST_F(PointKeeperTest, TheKeeperIsABrokerThatCanUseTheStore) {
  for (const int32_t able : {2, 1}) {
    faults_[able].away = false;
    faults_[3 - able].away = true;
    cluster_.Elect(able, {1, 2});
    RunSeconds(20);
    EXPECT_THAT(PointWithin(10), HasSubstr("complete")) << able;
  }
}

TEST_F(PointKeeperTest, ALostClaimIsWrittenAgain) {
  objects().erase(archive::ClaimOf(cluster_.image()));
  EXPECT_THAT(PointWithin(15), HasSubstr("complete"));
  EXPECT_EQ(Stored(archive::ClaimOf(cluster_.image())), 1);
}

TEST_F(PointKeeperTest, AStoreWithoutTheNewestPointIsNotClaimed) {
  ASSERT_THAT(PointWithin(10), HasSubstr("complete"));
  objects().erase(archive::ClaimOf(cluster_.image()));
  objects().erase(NewestName());
  EXPECT_EQ(PointWithin(15), "");
  EXPECT_THAT(FindingsOf(1), HasSubstr(archive::ClaimOf(cluster_.image())));
}

TEST_F(PointKeeperTest, TheLostClaimOfARestoreDoesNotReturnTheStore) {
  const std::string other =
      archive::ClaimName(9000, cluster_.image().cluster_id(), image::TestId(9));
  objects()[other] =
      objects()[archive::PointName{9001, 0, 1, 7, 1, true, "ab"}.ToString()] =
          "x";
  RunSeconds(10);
  for (const std::string& lost : {other, archive::ClaimOf(cluster_.image())}) {
    objects().erase(lost);
    EXPECT_EQ(PointWithin(10), "") << lost;
  }
  EXPECT_EQ(Stored("claims/"), 0);
}

}  // namespace
}  // namespace barnabas::broker
