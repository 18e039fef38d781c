#include "broker/authentication/fair_worker.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

// The worker is busy until `resume_`.
class FairWorkerTest : public testing::Test {
 protected:
  FairWorkerTest() {
    EXPECT_OK(worker_.Run("first", [this] {
      priority_ = getpriority(PRIO_PROCESS, 0);
      busy_.Notify();
      resume_.WaitForNotification();
    }));
    busy_.WaitForNotification();
  }

  int priority_ = 0;
  absl::Notification busy_;
  absl::Notification resume_;
  FairWorker worker_{"test", FairWorker::Priority::kLow};
};

TEST_F(FairWorkerTest, ServesAddressesInTurn) {
  std::string order;
  absl::Notification ended;
  for (const char* host : {"a", "a", "a", "b", "b", "c"})
    EXPECT_OK(worker_.Run(host, [&order, host] { order += host; }));
  EXPECT_OK(worker_.Run("a", [&] { ended.Notify(); }));
  resume_.Notify();
  ended.WaitForNotification();
  EXPECT_EQ(order, "abcaba");
}

TEST_F(FairWorkerTest, KeepsRoomForOtherAddresses) {
  const auto fill = [this](size_t host) {
    size_t count = 0;
    while (worker_.Run(absl::StrCat(host), [] {}).ok()) ++count;
    return count;
  };
  EXPECT_EQ(fill(0), FairWorker::kTasksOfHostMax);
  EXPECT_EQ(fill(1), FairWorker::kTasksOfHostMax);
  for (size_t i = 0; i < FairWorker::kTasksMax / 2; ++i)
    EXPECT_EQ(fill(i + 2), 1);
  EXPECT_EQ(CodeOf(worker_.Run("last", [] {})), ErrorCode::kOverloaded);
  resume_.Notify();
}

TEST_F(FairWorkerTest, LowersOnlyItsOwnPriority) {
  EXPECT_EQ(priority_, std::min(19, getpriority(PRIO_PROCESS, 0) + 10));
  resume_.Notify();
}

}  // namespace
}  // namespace barnabas::broker
