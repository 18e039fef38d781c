#include "broker/replication/isr_reporter.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <utility>

#include "broker/partition/leader_role.h"
#include "proto/types/error.h"
#include "tests/support/matchers.h"
#include "tests/support/sim_event_loop.h"

namespace barnabas::broker {
namespace {

TEST(IsrReporterTest, ASuccessorIsNotProposedAfterItsLeaderHasGoneOn) {
  support::SimScheduler scheduler(1);
  ControllerChoice controllers({"controller:9293"});
  int calls = 0;
  IsrReporter reporter(
      {.broker = BrokerId(1), .epoch = [] { return BrokerEpoch(1); }},
      {.loop = std::make_shared<support::SimEventLoop>(&scheduler),
       .controllers = &controllers,
       .call = [&](const auto&, const auto&, IsrReporter::Answer answer) {
         ++calls;
         answer(MakeError(ErrorCode::kNotController, "there is an election"));
       }});
  internal::v1::PartitionProposal proposal;
  proposal.set_successor(2);
  absl::Status result;
  reporter.Propose(proposal,
                   [&](const absl::Status& status, bool) { result = status; });
  scheduler.RunFor(LeaderRole::kYieldDecisionMax);
  EXPECT_GT(std::exchange(calls, 0), 1);
  scheduler.RunFor(absl::Minutes(1));
  EXPECT_EQ(calls, 0);
  EXPECT_THAT(result, support::HasErrorCode(ErrorCode::kRequestTimedOut));
}

}  // namespace
}  // namespace barnabas::broker
