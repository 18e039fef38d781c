#include "storage/env/loop_watch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/support/sim_event_loop.h"
#include "tests/support/sim_scheduler.h"

namespace barnabas::env {
namespace {

class LoopWatchTest : public ::testing::Test {
 protected:
  LoopWatchTest() {
    watch_.Add("reader", &loop_);
    scheduler_.RunFor(absl::Seconds(30));
  }

  support::SimScheduler scheduler_{1};
  support::SimEventLoop timers_{&scheduler_};
  support::SimEventLoop loop_{&scheduler_};
  std::vector<std::string> reports_;
  LoopWatch watch_{&timers_, [this](const std::string& fault) {
                     reports_.push_back(fault);
                   }};
};

TEST_F(LoopWatchTest, ReportsAStuckLoopAfterTenSecondsAndItsRecovery) {
  loop_.SetPaused(true);
  scheduler_.RunFor(absl::Seconds(9));
  EXPECT_TRUE(reports_.empty());
  scheduler_.RunFor(absl::Seconds(3));
  loop_.SetPaused(false);
  scheduler_.RunFor(absl::Seconds(2));
  EXPECT_THAT(reports_,
              ::testing::ElementsAre(::testing::HasSubstr("reader"), ""));
}

TEST_F(LoopWatchTest, APauseOfTheWholeProcessDoesNotCount) {
  loop_.SetPaused(true);
  scheduler_.RunFor(absl::Seconds(2));
  timers_.SetPaused(true);
  scheduler_.RunFor(absl::Minutes(1));
  timers_.SetPaused(false);
  scheduler_.RunFor(absl::Seconds(2));
  EXPECT_TRUE(reports_.empty());
}

}  // namespace
}  // namespace barnabas::env
