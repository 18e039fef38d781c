#include "tools/mirror/record_copier.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/tools/mirror/mirror_fixture.h"

namespace barnabas::mirror {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// The copy has two batches and ends at offset 5. The copier is new.
class RecordCopierTest : public MirrorFixture {
 protected:
  void SetUp() override {
    MirrorFixture::SetUp();
    log_.Produce(2);
    log_.Produce(3);
    CopyWithNewCopier();
    Assign(&copier_);
  }

  RecordCopier copier_{link_};
};

TEST_F(RecordCopierTest, StaysUnknownUntilTheTargetReportsACopyingTopic) {
  ASSERT_OK(ChangeAll(&target_, {ChangeOf(Topic(), v1::MIRROR_ACTION_CLOSE)}));
  EXPECT_THAT(Round(&copier_), IsEmpty());
  ASSERT_OK(ChangeAll(&target_, {ChangeOf(Topic(), v1::MIRROR_ACTION_RESUME)}));
  EXPECT_THAT(Round(&copier_), ElementsAre("check", "fetch"));
}

TEST_F(RecordCopierTest, ChecksOnceAndThenOnlyFetches) {
  EXPECT_THAT(Round(&copier_), ElementsAre("check", "fetch"));
  log_.Produce(1);
  Assign(&copier_);
  EXPECT_THAT(Round(&copier_), ElementsAre("fetch"));
  EXPECT_EQ(Copy().end, 6);
}

TEST_F(RecordCopierTest, FetchesNothingWhileItCannotCheck) {
  log_.Elect(0, 0, /*lacks_trim=*/false);
  EXPECT_THAT(Round(&copier_), IsEmpty());
  EXPECT_THAT(messages_, HasSubstr("another leader"));
}

TEST_F(RecordCopierTest, ChecksAgainAfterAnError) {
  source_.error = absl::UnavailableError("the broker is down");
  Round(&copier_);
  EXPECT_THAT(Round(&copier_), ElementsAre("check", "fetch"));
}

TEST_F(RecordCopierTest, ChecksAgainAfterAnElection) {
  Round(&copier_);
  log_.Elect(0, 0, /*lacks_trim=*/false);
  Assign(&copier_);
  EXPECT_THAT(Round(&copier_), ElementsAre("check", "fetch"));
}

TEST_F(RecordCopierTest, ChecksAgainWithoutAWarningAfterAFasterCopier) {
  Round(&copier_);
  log_.Produce(1);
  CopyWithNewCopier();
  EXPECT_THAT(Round(&copier_), ElementsAre("fetch"));
  EXPECT_THAT(Round(&copier_), ElementsAre("check", "fetch"));
  EXPECT_EQ(messages_, "");
}

TEST_F(RecordCopierTest, StopsATruncatedTopicThatHasGrownAgain) {
  log_.Elect(0, 1, /*lacks_trim=*/false);
  log_.Produce(3);
  log_.Produce(3);
  Assign(&copier_);
  EXPECT_THAT(Round(&copier_), ElementsAre("check"));
  EXPECT_THAT(Topic().copy().cause(), HasSubstr("now ends at offset 2"));
}

TEST_F(RecordCopierTest, CopiesNothingFromANewTopicOfTheSameName) {
  Round(&copier_);
  sim::MirrorSourceLog& other = source_.Create("t", false).logs[0];
  other.Produce(5);
  other.Produce(1);
  Round(&copier_);
  EXPECT_EQ(Copy().end, 5);
  EXPECT_THAT(messages_, HasSubstr("created again"));
}

TEST_F(RecordCopierTest, StopsAtTheThirdDamagedAnswer) {
  log_.Produce(1);
  log_.Damage(3);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(State(), v1::MIRROR_STATE_COPYING);
    Round(&copier_);
  }
  EXPECT_THAT(Topic().copy().cause(), HasSubstr("offset 5 cannot be copied"));
}

TEST_F(RecordCopierTest, CountsOnlyDamagedAnswersInARow) {
  for (int i = 0; i < 3; ++i) {
    log_.Produce(1);
    log_.Damage(1);
    Round(&copier_);
    CopyWithNewCopier();
    Round(&copier_);
  }
  EXPECT_EQ(State(), v1::MIRROR_STATE_COPYING);
}

TEST_F(RecordCopierTest, RecordsWaitUntilTheCopyIsNoLongerCompacted) {
  auto& settings = source_.topics().front().own_settings;
  settings["cleanup.policy"] = "compact";
  SyncTopics();
  settings["cleanup.policy"] = "delete";
  log_.Produce(1);
  CopyWithNewCopier();
  EXPECT_EQ(Copy().end, 5);
  EXPECT_THAT(messages_, testing::HasSubstr("its new records wait"));
  SyncTopics();
  CopyWithNewCopier();
  EXPECT_EQ(Copy().end, 6);
}

TEST_F(RecordCopierTest, FetchesLessWhileAppendsAreSlow) {
  const auto limit_after = [this](int rounds) {
    for (int i = 0; i < rounds; ++i) {
      log_.Produce(1);
      copier_.CopyOnce({500'000, 500'000});
      copier_.Finish();
    }
    return source_.fetch_bytes_max;
  };
  target_.during_append = [this] { Wait(absl::Seconds(6)); };
  EXPECT_LT(limit_after(2), 100'000);
  target_.during_append = nullptr;
  EXPECT_EQ(limit_after(5), 500'000);
}

TEST_F(RecordCopierTest, KeepsOldRecordsAndStoresTheMissedOffsets) {
  target_.Upgrade();
  Assign(&copier_);
  log_.Produce(3);
  log_.Produce(3);
  log_.Trim(9);
  Round(&copier_);
  EXPECT_EQ(std::pair(Copy().start, Copy().end), std::pair(0L, 11L));
  EXPECT_THAT(messages_, HasSubstr("deleted the offsets 5 to 8"));
  ASSERT_EQ(Topic().copy().missed_size(), 1);
  EXPECT_EQ(Topic().copy().missed(0).ShortDebugString(), "begin: 5 end: 9");
}

}  // namespace
}  // namespace barnabas::mirror
