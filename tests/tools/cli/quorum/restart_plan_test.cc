#include "tools/cli/quorum/restart_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace barnabas::cli {
namespace {

// The answer of a controller that has caught up, in a quorum of three.
v1::DescribeQuorumResponse CaughtUp(int32_t id) {
  v1::DescribeQuorumResponse answer;
  answer.set_node_id(id);
  answer.set_directory_id(std::to_string(id));
  answer.set_leader_id(1);
  answer.set_committed_end(10);
  answer.set_log_end(10);
  for (int32_t each = 1; each <= 3; ++each) {
    v1::QuorumReplica* voter = answer.add_replicas();
    voter->set_id(each);
    voter->set_directory_id(std::to_string(each));
    voter->set_voter(true);
  }
  return answer;
}

TEST(RestartPlan, AVoterMayStopIfAMajorityRemains) {
  EXPECT_EQ(RestartObstacle(CaughtUp(3), {CaughtUp(1), CaughtUp(2)}), "");
  EXPECT_EQ(RestartObstacle(CaughtUp(3), {CaughtUp(1)}),
            "1 of 3 voters would remain, which is no majority; down or behind: "
            "controller 2");
}

TEST(RestartPlan, AVoterCountsOnlyWithItsDirectoryALeaderAndAllEntries) {
  std::vector<v1::DescribeQuorumResponse> unfit(3, CaughtUp(2));
  unfit[0].set_directory_id("new");
  unfit[1].set_leader_id(-1);
  unfit[2].set_log_end(9);
  for (const auto& second : unfit) {
    EXPECT_THAT(RestartObstacle(CaughtUp(3), {CaughtUp(1), second}),
                testing::HasSubstr("controller 2"));
  }
}

TEST(RestartPlan, AControllerWithoutAVoteMayAlwaysStop) {
  v1::DescribeQuorumResponse own = CaughtUp(3);
  own.set_directory_id("new");
  EXPECT_EQ(RestartObstacle(own, {}), "");
  EXPECT_EQ(RestartObstacle({}, {}), "");
}

}  // namespace
}  // namespace barnabas::cli
