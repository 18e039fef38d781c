#include "broker/cluster/outdated_controllers.h"

#include <gtest/gtest.h>

#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

TEST(OutdatedControllersTest, OneEmptyControllerOfThreeIsNoReason) {
  OutdatedControllers outdated;
  const absl::Status first = MakeError(ErrorCode::kNotFormatted, "1 is empty");
  EXPECT_FALSE(outdated.OnSessionFailed(first, 3));
  EXPECT_FALSE(outdated.OnSessionFailed(first, 3));
  EXPECT_TRUE(outdated.status().ok());
  EXPECT_TRUE(outdated.OnSessionFailed(
      MakeError(ErrorCode::kNotFormatted, "2 is empty"), 3));
  EXPECT_FALSE(outdated.status().ok());
}

TEST(OutdatedControllersTest, LastsUntilTheBrokerRegisters) {
  OutdatedControllers outdated;
  const absl::Status older = MakeError(ErrorCode::kVersionMismatch, "older");
  EXPECT_TRUE(outdated.OnSessionFailed(older, 3));
  EXPECT_FALSE(
      outdated.OnSessionFailed(MakeError(ErrorCode::kNotController, "no"), 3));
  EXPECT_FALSE(outdated.OnSessionFailed(older, 3));
  EXPECT_FALSE(outdated.status().ok());
  outdated.OnRegistered();
  EXPECT_TRUE(outdated.status().ok());
}

}  // namespace
}  // namespace barnabas::broker
