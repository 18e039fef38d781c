#include "client/consumer/first_turn.h"

#include <gtest/gtest.h>

#include <array>

namespace barnabas::client {
namespace {

using enum FirstTurn::Records;

constexpr int32_t kWaits = -1;
constexpr int32_t kNoChoice = -2;

class FirstTurnTest : public testing::Test {
 protected:
  // Returns the chosen partition, kWaits or kNoChoice.
  int32_t Choose(const std::array<FirstTurn::Records, 3>& records) {
    const FirstTurn::Choice choice = turn_.Choose(
        [&](const ConsumerPartition& each) {
          return records.at(static_cast<size_t>(each.partition));
        },
        now_);
    timers_ += choice.needs_timer ? 1 : 0;
    if (choice.waits) return kWaits;
    return choice.partition ? choice.partition->partition : kNoChoice;
  }

  FirstTurn turn_{{{"orders", 0}, {"orders", 1}, {"orders", 2}}};
  absl::Duration now_;
  int timers_ = 0;
};

TEST_F(FirstTurnTest, ChoosesTheFirstPartitionWithRecordsOnce) {
  EXPECT_EQ(Choose({kNone, kReady, kExpected}), 1);
  EXPECT_EQ(Choose({kExpected, kReady, kReady}), kNoChoice);
}

TEST_F(FirstTurnTest, TheWaitBeginsWhenRecordsHaveArrived) {
  EXPECT_EQ(Choose({kExpected, kExpected, kExpected}), kNoChoice);
  now_ += 10 * FirstTurn::kPatience;
  EXPECT_EQ(Choose({kExpected, kExpected, kReady}), kWaits);
  EXPECT_EQ(Choose({kReady, kExpected, kReady}), 0);
}

TEST_F(FirstTurnTest, ASlowLeaderDelaysTheOthersOnlyForAMoment) {
  EXPECT_EQ(Choose({kExpected, kExpected, kReady}), kWaits);
  now_ += FirstTurn::kPatience / 2;
  EXPECT_EQ(Choose({kExpected, kReady, kReady}), kWaits);
  now_ += FirstTurn::kPatience / 2;
  EXPECT_EQ(Choose({kExpected, kReady, kReady}), 1);
  EXPECT_EQ(timers_, 1);
}

TEST_F(FirstTurnTest, RecordsWaitUntilTheStartsOfAllPartitionsAreCommitted) {
  EXPECT_EQ(Choose({kReady, kReady, kHeld}), kWaits);
  EXPECT_EQ(Choose({kReady, kReady, kExpected}), 0);
}

TEST_F(FirstTurnTest, TheOrderEndsIfNoPartitionHasRecords) {
  EXPECT_EQ(Choose({kNone, kNone, kNone}), kNoChoice);
  EXPECT_EQ(Choose({kHeld, kExpected, kReady}), kNoChoice);
}

}  // namespace
}  // namespace barnabas::client
