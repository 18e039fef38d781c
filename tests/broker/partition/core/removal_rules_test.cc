#include "broker/partition/core/removal_rules.h"

#include <gtest/gtest.h>

namespace barnabas::replica {
namespace {

// A log of epoch 3 that ends at 100, with the high watermark 80.
Divergence DivergesAt(int64_t begin, int refusals = 0) {
  return {.begin = Offset(begin),
          .log_end = Offset(100),
          .last_epoch = LeaderEpoch(3),
          .committed = {Offset(80), LeaderEpoch(3)},
          .refusals = refusals};
}

TEST(RemovalRulesTest, OnlyUncommittedOrTrimmedRecordsAreDeleted) {
  EXPECT_EQ(DecideRemoval(DivergesAt(80), {.available = true}),
            Removal::kDelete);
  EXPECT_EQ(DecideRemoval(DivergesAt(79), {.available = true}),
            Removal::kRefuse);
  EXPECT_EQ(
      DecideRemoval(DivergesAt(0), {.available = true, .trimmed = Offset(80)}),
      Removal::kDelete);
}

TEST(RemovalRulesTest, OnlyALaterLossPermitsToSetCommittedRecordsAside) {
  EXPECT_EQ(DecideRemoval(DivergesAt(0),
                          {.available = true, .loss_epoch = LeaderEpoch(3)}),
            Removal::kRefuse);
  EXPECT_EQ(DecideRemoval(DivergesAt(0),
                          {.available = true, .loss_epoch = LeaderEpoch(4)}),
            Removal::kSetAside);
}

TEST(RemovalRulesTest, RecordsAreSetAsideIfNoComparisonHelps) {
  EXPECT_EQ(DecideRemoval(DivergesAt(0), {.available = false}),
            Removal::kSetAside);
  EXPECT_EQ(DecideRemoval(DivergesAt(0, kRefusalsMax), {.available = true}),
            Removal::kSetAside);
}

TEST(RemovalRulesTest, RecordsFromBeforeAComparisonMayBeCommitted) {
  RecordedCauses causes{.available = true, .compared_epoch = LeaderEpoch(5)};
  EXPECT_EQ(DecideRemoval(DivergesAt(90), causes), Removal::kSetAside);
  causes.below_minimum = true;
  EXPECT_EQ(DecideRemoval(DivergesAt(90), causes), Removal::kRefuse);
  EXPECT_EQ(DecideRemoval(DivergesAt(90, 1), causes), Removal::kSetAside);
}

}  // namespace

}  // namespace barnabas::replica
