#include "broker/peer/call_order.h"

#include <gtest/gtest.h>

#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

class CallOrderTest : public testing::Test {
 protected:
  static uint64_t First(int32_t broker, int64_t start_ms = 0) {
    return FirstCallNumber(BrokerId(broker), absl::FromUnixMillis(start_ms));
  }

  bool Admits(uint64_t number) {
    call_.set_number(number);
    const absl::Status status = order_.Admit(call_, now_);
    EXPECT_TRUE(status.ok() || CodeOf(status) == ErrorCode::kRequestTimedOut);
    return status.ok();
  }

  CallOrder order_;
  transaction::Call call_;
  absl::Duration now_;
};

TEST_F(CallOrderTest, OnlyALaterCallOfTheSameBrokerOvertakes) {
  EXPECT_TRUE(Admits(First(1'000'000) + 5));
  EXPECT_TRUE(Admits(First(1) + 1));
  EXPECT_FALSE(Admits(First(1'000'000) + 4));
  EXPECT_TRUE(Admits(First(1'000'000) + 6));
}

TEST_F(CallOrderTest, OlderBrokersAndSingleAttemptsHaveNoOrder) {
  EXPECT_TRUE(Admits(5));
  EXPECT_TRUE(Admits(4));
  EXPECT_TRUE(Admits(First(1) + 5));
  call_.mutable_subject()->set_once(true);
  EXPECT_TRUE(Admits(First(1) + 4));
}

TEST_F(CallOrderTest, ARestartedBrokerIsAdmitted) {
  for (int64_t start_ms = 0; start_ms < 100; ++start_ms) {
    EXPECT_TRUE(Admits(First(1, start_ms) + 1));
    EXPECT_TRUE(Admits(First(1, start_ms) + 1000));
  }
  EXPECT_FALSE(Admits(First(1, 99) + 1));
  now_ += CallOrder::kMemory;
  EXPECT_TRUE(Admits(First(1, 99) + 1));
}

}  // namespace
}  // namespace barnabas::broker
