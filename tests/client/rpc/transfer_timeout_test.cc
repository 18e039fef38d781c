#include "client/rpc/transfer_timeout.h"

#include <gtest/gtest.h>

#include "absl/time/time.h"

namespace barnabas::rpc {
namespace {

TEST(TransferTimeoutTest, DoublesUpToTheTimeOfTheLargestMessage) {
  TransferTimeout timeout;
  EXPECT_EQ(timeout.Extend(absl::Seconds(15)), absl::Seconds(15));
  timeout.OnExpired();
  EXPECT_EQ(timeout.Extend(absl::Seconds(15)), absl::Seconds(30));
  for (int i = 0; i < 100; ++i) timeout.OnExpired();
  EXPECT_EQ(timeout.Extend(absl::Seconds(15)), absl::Seconds(528));
  EXPECT_EQ(timeout.Extend(absl::Hours(1)), absl::Hours(1));
  EXPECT_EQ(timeout.Extend(absl::InfiniteDuration()), absl::InfiniteDuration());
}

TEST(TransferTimeoutTest, IsNormalAfterAMinuteOfOnlyQuickTransfers) {
  TransferTimeout timeout;
  timeout.OnExpired();
  timeout.OnTransferred(/*quick=*/true, absl::Seconds(100));
  timeout.OnTransferred(/*quick=*/false, absl::Seconds(170));
  timeout.OnTransferred(/*quick=*/true, absl::Seconds(171));
  timeout.OnTransferred(/*quick=*/true, absl::Seconds(230));
  EXPECT_EQ(timeout.Extend(absl::Seconds(15)), absl::Seconds(30));
  timeout.OnTransferred(/*quick=*/true, absl::Seconds(231));
  EXPECT_EQ(timeout.Extend(absl::Seconds(15)), absl::Seconds(15));
}

}  // namespace
}  // namespace barnabas::rpc
