#include "broker/partition/core/repair_answers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

namespace barnabas::replica {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr BrokerId kLong(2);
constexpr BrokerId kShort(3);

OffsetRange Range(int64_t begin, int64_t end) {
  return {Offset(begin), Offset(end)};
}

class RepairAnswersTest : public testing::Test {
 protected:
  RepairAnswersTest() {
    answers_.Expect(kLong);
    answers_.Expect(kShort);
  }

  void Misfit(BrokerId follower, int64_t begin) {
    for (int i = 0; i < RepairAnswers::kMisfitsMax; ++i)
      answers_.OnMisfit(follower, Offset(begin));
  }
  void Nothing(BrokerId follower, int64_t begin) {
    answers_.OnNothing(follower, Offset(begin), Offset(begin));
  }
  RepairAnswers::Verdict Judge() const { return answers_.Judge(damage_); }

  RepairAnswers answers_;
  std::vector<DamagedRange> damage_ = {{Range(10, 20)}};
};

TEST_F(RepairAnswersTest, WithoutFollowersEverythingIsLost) {
  const RepairAnswers::Verdict verdict = RepairAnswers().Judge(damage_);
  EXPECT_THAT(verdict.awaited, IsEmpty());
  EXPECT_THAT(verdict.lost, ElementsAre(Range(10, 20)));
}

TEST_F(RepairAnswersTest, OnlyOffsetsAboveTheLongestLogAreLost) {
  answers_.OnBlocked(kLong, {Offset(17)});
  answers_.OnBlocked(kShort, {Offset(12)});
  EXPECT_THAT(answers_.Questions(damage_),
              ElementsAre(Range(10, 20), Range(17, 20)));
  Misfit(kLong, 10);
  Misfit(kShort, 10);
  Nothing(kLong, 17);
  EXPECT_THAT(Judge().awaited, ElementsAre(kShort));
  Nothing(kShort, 17);
  EXPECT_THAT(Judge().awaited, IsEmpty());
  EXPECT_THAT(Judge().lost, ElementsAre(Range(17, 20)));
  EXPECT_THAT(Judge().kept, ElementsAre(Range(10, 17)));

  damage_ = {{Range(10, 17)}};
  EXPECT_THAT(Judge().awaited, ElementsAre(kLong));
}

TEST_F(RepairAnswersTest, TheLossEndsWhereAnOldLogResumes) {
  answers_.OnBlocked(kLong, {Offset(10)});
  answers_.OnNothing(kLong, Offset(10), Offset(15));
  answers_.OnNothing(kShort, Offset(10), Offset(13));
  EXPECT_THAT(Judge().lost, ElementsAre(Range(10, 13)));
  EXPECT_THAT(Judge().kept, ElementsAre(Range(13, 20)));
}

TEST_F(RepairAnswersTest, ACopyThatDoesNotFitIsLostOnlyIfItBlocksItsFollower) {
  damage_.push_back({Range(30, 40)});
  answers_.OnBlocked(kLong, {Offset(10)});
  Misfit(kLong, 10);
  Misfit(kLong, 30);
  Nothing(kShort, 10);
  Nothing(kShort, 30);
  EXPECT_THAT(Judge().lost, ElementsAre(Range(10, 20)));
  EXPECT_THAT(Judge().kept, ElementsAre(Range(30, 40)));
}

TEST_F(RepairAnswersTest, NothingIsLostBehindTheBatchesOfAnOldLog) {
  damage_.push_back({Range(30, 40)});
  answers_.OnBlocked(kLong, {Offset(10)});
  answers_.OnNothing(kLong, Offset(10), Offset(15));
  Nothing(kShort, 10);
  Nothing(kLong, 30);
  Nothing(kShort, 30);
  EXPECT_THAT(Judge().lost, ElementsAre(Range(10, 15)));
  EXPECT_THAT(Judge().kept, ElementsAre(Range(15, 20), Range(30, 40)));
}

TEST_F(RepairAnswersTest, TheCopyOfAShorterFollowerIsNotGivenUp) {
  damage_.push_back({Range(30, 40)});
  answers_.OnBlocked(kLong, {Offset(30)});
  answers_.OnBlocked(kShort, {Offset(10)});
  Misfit(kLong, 10);
  Nothing(kLong, 30);
  Nothing(kShort, 10);
  Misfit(kShort, 30);
  EXPECT_THAT(Judge().lost, IsEmpty());
  EXPECT_THAT(Judge().awaited, ElementsAre(kShort, kLong));
}

TEST_F(RepairAnswersTest, ALogThatWasReplacedNoLongerKeepsOffsets) {
  answers_.OnBlocked(kLong, {Offset(20)});
  Misfit(kLong, 10);
  Nothing(kShort, 10);
  EXPECT_THAT(Judge().lost, IsEmpty());
  answers_.OnBlocked(kLong, {Offset(10)});
  EXPECT_THAT(Judge().lost, ElementsAre(Range(10, 20)));
}

}  // namespace
}  // namespace barnabas::replica
