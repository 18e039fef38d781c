#include "tools/cli/quorum/begin_plan.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "proto/types/error.h"
#include "tests/support/matchers.h"

namespace barnabas::cli {
namespace {

using support::HasErrorCode;
using support::IsOkAndHolds;

// One letter for each controller: 'e' is empty, 'w' has written an entry, 'c'
// has committed it, and '-' does not answer.
std::vector<ControllerAnswer> AnswersOf(const std::string& states) {
  std::vector<ControllerAnswer> answers;
  for (const char state : states) {
    v1::DescribeQuorumResponse quorum;
    quorum.set_cluster_id("ours");
    quorum.set_node_id(static_cast<int32_t>(answers.size()) + 1);
    quorum.set_log_end(state == 'e' ? 0 : 1);
    quorum.set_committed_end(state == 'c' ? 1 : 0);
    answers.push_back({{NodeId(quorum.node_id()), {"host", 9293}}, quorum});
    if (state != '-') continue;
    answers.back().quorum =
        MakeError(ErrorCode::kControllerNotAvailable, "it is down");
  }
  return answers;
}

TEST(BeginPlanTest, BeginsOnlyIfAllAnswerAndAreEmpty) {
  const std::string letters = "ewc-";
  for (int i = 0; i < 64; ++i) {
    const std::string states{letters[i % 4], letters[i / 4 % 4],
                             letters[i / 16]};
    ASSERT_OK_AND_ASSIGN(const BeginStep step,
                         PlanBegin(AnswersOf(states), "ours"));
    EXPECT_EQ(step == BeginStep::kBegin, states == "eee") << states;
  }
}

TEST(BeginPlanTest, OnlyACommittedEntryShowsThatTheClusterExists) {
  EXPECT_THAT(PlanBegin(AnswersOf("-ec"), ""),
              IsOkAndHolds(BeginStep::kExists));
  EXPECT_THAT(PlanBegin(AnswersOf("wee"), ""),
              IsOkAndHolds(BeginStep::kElecting));
  EXPECT_THAT(PlanBegin(AnswersOf("w--"), ""),
              IsOkAndHolds(BeginStep::kUnreachable));
}

TEST(BeginPlanTest, RefusesAnotherCluster) {
  std::vector<ControllerAnswer> answers = AnswersOf("eec");
  EXPECT_THAT(PlanBegin(answers, "theirs"),
              HasErrorCode(ErrorCode::kInconsistentClusterId));
  answers[2].quorum->set_cluster_id("theirs");
  EXPECT_THAT(PlanBegin(answers, ""),
              HasErrorCode(ErrorCode::kInconsistentClusterId));
}

TEST(BeginPlanTest, RefusesTwoAddressesOfOneController) {
  std::vector<ControllerAnswer> answers = AnswersOf("eee");
  answers[2].quorum = answers[0].quorum;
  EXPECT_THAT(PlanBegin(answers, ""), HasErrorCode(ErrorCode::kWrongIdentity));
}

}  // namespace
}  // namespace barnabas::cli
