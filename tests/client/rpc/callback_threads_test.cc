#include "client/rpc/callback_threads.h"

#include <gtest/gtest.h>
#include <pthread.h>

#include <functional>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/sim_event_loop.h"
#include "tests/support/sim_scheduler.h"

namespace barnabas::rpc {
namespace {

class CallbackThreadsTest : public ::testing::Test {
 protected:
  CallbackThreads::Deps Deps() {
    return {&loop_,
            [this](std::function<void()> work) {
              posted_.push_back(std::move(work));
            },
            [this] { return used_; }};
  }

  // Answers the probes for `time` as a thread that uses `share` of a core. The
  // callbacks that keep a thread in reserve stay in posted_.
  void Answer(absl::Duration time, double share) {
    constexpr absl::Duration kStep = absl::Milliseconds(10);
    for (; time > absl::ZeroDuration(); time -= kStep) {
      const size_t before = posted_.size();
      scheduler_.RunFor(kStep);
      used_ += share * kStep;
      if (posted_.size() == before) continue;
      posted_.back()();
      posted_.pop_back();
      ++probes_;
    }
  }

  support::SimScheduler scheduler_{1};
  support::SimEventLoop loop_{&scheduler_};
  std::vector<std::function<void()>> posted_;
  absl::Duration used_;
  int probes_ = 0;
};

TEST_F(CallbackThreadsTest, ThreadsAreNeverIdleForASecond) {
  CallbackThreads threads(Deps());
  for (int i = 0; i < 20; ++i) {
    Answer(absl::Milliseconds(900), 0);
    EXPECT_GT(std::exchange(probes_, 0), 0);
  }
}

TEST_F(CallbackThreadsTest, TheReserveWorksWhileTheOtherThreadIsBusy) {
  CallbackThreads threads(Deps());
  Answer(absl::Seconds(10), 0.7);
  EXPECT_TRUE(threads.reserving());
  Answer(absl::Milliseconds(300), 1);
  ASSERT_FALSE(threads.reserving());
  ASSERT_EQ(posted_.size(), 1);
  // This returns only if the thread was released.
  posted_[0]();
  Answer(CallbackThreads::kReleaseTime, 0.1);
  EXPECT_TRUE(threads.reserving());
}

TEST_F(CallbackThreadsTest, TheReserveWorksWhileTheOtherThreadIsBlocked) {
  CallbackThreads threads(Deps());
  scheduler_.RunFor(absl::Milliseconds(200));
  ASSERT_FALSE(threads.reserving());
  posted_.at(0)();
  scheduler_.RunFor(absl::Minutes(1));
  EXPECT_FALSE(threads.reserving());
  EXPECT_EQ(posted_.size(), 2) << "probes must not accumulate";
}

// Another version of gRPC may have other threads, for which this class is
// wrong.
TEST_F(CallbackThreadsTest, ProbesReachThePollingThreadsOfGrpc) {
  const auto found = std::make_shared<std::promise<std::string>>();
  std::future<std::string> thread = found->get_future();
  RunOnCallbackThread([found] {
    char name[16] = {};
    pthread_getname_np(pthread_self(), name, sizeof(name));
    found->set_value(name);
  });
  EXPECT_EQ(thread.get(), "nexting_thread");
}

}  // namespace
}  // namespace barnabas::rpc
