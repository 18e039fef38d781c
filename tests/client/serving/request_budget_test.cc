#include "client/serving/request_budget.h"

#include <gtest/gtest.h>

#include <memory>

#include "tests/support/matchers.h"

namespace barnabas::rpc {
namespace {

using support::HasErrorCode;

class RequestBudgetTest : public ::testing::Test {
 protected:
  absl::StatusOr<Reservation> Reserve(const char* client, int64_t mib,
                                      bool relayed = false) {
    return budget_->Reserve(client, mib * kMiB, relayed);
  }

  // 300 MiB for one client, and 400 MiB for all.
  const std::shared_ptr<RequestBudget> budget_ =
      std::make_shared<RequestBudget>(1200 * kMiB);
};

TEST_F(RequestBudgetTest, ARequestThatNeverFitsMustNotBeRepeated) {
  EXPECT_THAT(Reserve("a", 301), HasErrorCode(ErrorCode::kMessageTooLarge));
}

TEST_F(RequestBudgetTest, OneClientLeavesMemoryForOthers) {
  const auto held = Reserve("a", 300);
  EXPECT_THAT(Reserve("a", 1), HasErrorCode(ErrorCode::kOverloaded));
  EXPECT_OK(Reserve("b", 100));
  EXPECT_THAT(Reserve("b", 101), HasErrorCode(ErrorCode::kOverloaded));
}

TEST_F(RequestBudgetTest, AnAnsweredRequestReleasesItsMemory) {
  for (int i = 0; i < 3; ++i) EXPECT_OK(Reserve("a", 300));
}

TEST_F(RequestBudgetTest, SmallAndRelayedRequestsPassAFullBudget) {
  const auto first = Reserve("a", 300);
  const auto second = Reserve("b", 100);
  EXPECT_OK(budget_->Reserve("a", RequestBudget::kSmallBytes, false));
  EXPECT_OK(Reserve("a", 100, /*relayed=*/true));
  EXPECT_THAT(Reserve("c", 101, /*relayed=*/true),
              HasErrorCode(ErrorCode::kOverloaded));
}

TEST_F(RequestBudgetTest, OthersCannotShutOutAClientThatUsesLittle) {
  const auto first = Reserve("a", 300);
  EXPECT_FALSE(Reserve("c", 12).value()->scarce);
  const auto second = Reserve("b", 100);
  EXPECT_OK(Reserve("c", 12));
  EXPECT_THAT(Reserve("c", 13), HasErrorCode(ErrorCode::kOverloaded));
}

TEST_F(RequestBudgetTest, MemoryIsScarceAboveHalfOfABound) {
  const auto held = Reserve("a", 150);
  EXPECT_FALSE(held.value()->scarce);
  EXPECT_TRUE(Reserve("a", 1).value()->scarce);
  EXPECT_FALSE(Reserve("b", 50).value()->scarce);
  EXPECT_TRUE(Reserve("b", 51).value()->scarce);
}

}  // namespace
}  // namespace barnabas::rpc
