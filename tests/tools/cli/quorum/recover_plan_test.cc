// Tests of the decisions of `quorum recover`.
#include "tools/cli/quorum/recover_plan.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "proto/types/error.h"
#include "tests/support/matchers.h"

namespace barnabas::cli {
namespace {

using ::barnabas::support::HasErrorCode;
using ::barnabas::support::IsOkAndHolds;

class RecoverPlanTest : public ::testing::Test {
 protected:
  // Adds a node of a cluster with the voters 1 to 3. Its metadata ends at
  // `version`. If `restored`, the entries from 10 on were written after a
  // restore.
  internal::v1::DescribeMetadataResponse& Add(int32_t id, int64_t version,
                                              bool restored = false) {
    auto& answer = nodes_[id].answer;
    answer.Clear();
    answer.set_node_id(id);
    answer.set_controller(id < 100);
    answer.set_directory_id(std::to_string(id));
    if (version < 0) return answer;
    for (const int32_t voter : {1, 2, 3}) {
      answer.add_voters()->set_node_id(voter);
      answer.mutable_voters(voter - 1)->set_directory_id(std::to_string(voter));
    }
    answer.set_time_ms(version + (restored ? 1000 : 0));
    answer.mutable_history()->set_version(version);
    answer.mutable_history()->add_spans()->set_last(restored ? 9 : version);
    if (!restored) return answer;
    auto* const span = answer.mutable_history()->add_spans();
    span->set_begin(10);
    span->set_last(version);
    span->set_id(7);
    return answer;
  }

  absl::StatusOr<int32_t> Source() {
    return PlanRecoverySource(nodes_, std::nullopt);
  }

  NodeMetadataMap nodes_;
};

TEST_F(RecoverPlanTest, TheNewestBrokerIsTheSourceIfAllControllersAreEmpty) {
  for (const int32_t id : {1, 2, 3}) Add(id, -1);
  EXPECT_THAT(Source(), HasErrorCode(ErrorCode::kInvalidRequest));
  Add(100, 12);
  Add(101, 20);
  EXPECT_THAT(Source(), IsOkAndHolds(101));
  EXPECT_OK(CheckQuorumIsLost(nodes_));
}

TEST_F(RecoverPlanTest, ALongerHistoryOfRestoredControllersLoses) {
  for (const int32_t id : {1, 2, 3}) Add(id, 50, /*restored=*/true);
  Add(100, 50, /*restored=*/true);
  Add(101, 20);
  EXPECT_THAT(Source(), IsOkAndHolds(101));
  EXPECT_OK(CheckQuorumIsLost(nodes_));
  EXPECT_EQ(RelationToSource(nodes_[1], nodes_[101]), "DIFFERENT");
  EXPECT_THAT(PlanRecoverySource(nodes_, 2), IsOkAndHolds(2));
  EXPECT_THAT(CheckSourceIsClear(nodes_, 101),
              HasErrorCode(ErrorCode::kInvalidRequest));
  Add(100, 5);
  EXPECT_OK(CheckSourceIsClear(nodes_, 101)) << "no broker has followed them";
}

TEST_F(RecoverPlanTest, TheHistoryOfMostBrokersWins) {
  Add(100, 20);
  Add(101, 50, /*restored=*/true);
  Add(102, 49, /*restored=*/true);
  EXPECT_THAT(Source(), IsOkAndHolds(101));
}

TEST_F(RecoverPlanTest, AnIntactControllerWinsOverTwoRestoredOnes) {
  Add(1, 50, /*restored=*/true);
  Add(2, 50, /*restored=*/true);
  Add(3, 20);
  EXPECT_THAT(Source(), IsOkAndHolds(3));
  EXPECT_OK(CheckQuorumIsLost(nodes_));
}

TEST_F(RecoverPlanTest, RefusesWhileAMajorityCanContinue) {
  Add(100, 20);
  Add(1, 20);
  EXPECT_OK(CheckQuorumIsLost(nodes_)) << "a minority";
  Add(2, 5);
  EXPECT_THAT(CheckQuorumIsLost(nodes_),
              HasErrorCode(ErrorCode::kNothingToChange));
  Add(2, 20).set_directory_id("new");
  EXPECT_OK(CheckQuorumIsLost(nodes_)) << "another directory has no vote";
  Add(2, 20).set_outdated("a broker that has stopped had more");
  EXPECT_OK(CheckQuorumIsLost(nodes_));
  Add(1, 5);
  Add(2, 5);
  EXPECT_OK(CheckQuorumIsLost(nodes_)) << "the broker has more";
}

}  // namespace
}  // namespace barnabas::cli
