#include <gmock/gmock.h>

#include "tests/broker/remote/agent_fixture.h"

namespace barnabas::broker {
namespace {

using testing::HasSubstr;

// The topic is compacted, so its records go into bundles.
class AbandonedPointsTest : public AgentFixture {
 protected:
  AbandonedPointsTest() {
    cluster_.SetTopic("cleanup.policy", "compact");
    RunSeconds(10);
    points_ = Stored("points/");
    faults_[1].prefix = "bundles/";
    cluster_.ProduceKeyed(1, 1, "key", "value");
  }

  void ExpectStallThatEnds() {
    EXPECT_THAT(FindingsOf(1), HasSubstr("no complete restore point"));
    faults_[1] = {};
    RunSeconds(15);
    EXPECT_THAT(FindingsOf(1),
                testing::Not(HasSubstr("no complete restore point")));
    EXPECT_THAT(cluster_.image().remote_store().point(), HasSubstr("complete"));
  }

  int64_t points_ = 0;
};

TEST_F(AbandonedPointsTest, FailedBundlesLeaveOnePartialPoint) {
  faults_[1].refuses_reads = true;
  RunSeconds(60);
  EXPECT_LE(Stored("bundles/"), 1);
  EXPECT_EQ(Stored("points/"), points_ + 1);
  ExpectStallThatEnds();
  EXPECT_EQ(Stored("bundles/"), 1);
}

TEST_F(AbandonedPointsTest, AttemptsSlowDownIfBundlesCannotBeDeleted) {
  faults_[1].refuses_reads = faults_[1].refuses_deletions = true;
  RunSeconds(180);
  EXPECT_LE(Stored("bundles/"), 7);
  ExpectStallThatEnds();
}

TEST_F(AbandonedPointsTest, APointInDoubtKeepsItsNameAndItsBundles) {
  faults_[1].prefix = "points/";
  faults_[1].loses_write_answers = true;
  RunSeconds(60);
  EXPECT_EQ(Stored("bundles/"), 1);
  EXPECT_EQ(Stored("points/"), points_ + 1);
  ExpectStallThatEnds();
  EXPECT_EQ(Stored("bundles/"), Sent("bundles/"));
}

}  // namespace
}  // namespace barnabas::broker
