#include "tools/mirror/restore_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/tools/mirror/mirror_fixture.h"
#include "tools/mirror/offset_sync.h"
#include "tools/mirror/promotion.h"

namespace barnabas::mirror {
namespace {

// The copy of "t" has the offsets 0 to 4, and "u" is empty. The target is below
// level 18 until a test upgrades it.
class RestoreCheckTest : public MirrorFixture {
 protected:
  void SetUp() override {
    MirrorFixture::SetUp();
    log_.Produce(2);
    log_.Produce(3);
    RunOnce();
  }
  void RunOnce() {
    SyncTopics();
    CopyWithNewCopier();
    OffsetSync(link_, absl::ZeroDuration()).Step(Described());
  }
  void Restore(int64_t lost_batches, bool emptied) {
    log_.Restore(lost_batches, emptied);
    other_.logs[0].Restore(0, /*emptied=*/false);
    source_.PublishRestore();
    target_.OnRestore();
  }
  absl::Status Accept() {
    return AcceptRecordLoss(link_, {Topic()}, /*dry_run=*/false);
  }

  sim::MirrorSource::Topic& other_ = source_.Create("u", false);
};

TEST_F(RestoreCheckTest, StopsAnEmptiedTopicBeforeTheFirstAppend) {
  Restore(0, /*emptied=*/true);
  log_.Produce(1);
  CopyWithNewCopier();
  EXPECT_EQ(
      Topic().copy().cause(),
      "the source was restored, and lacks the offsets 0 to 4 of partition 0");
  EXPECT_EQ(std::pair(Copy().start, Copy().end), std::pair(0L, 5L));
}

TEST_F(RestoreCheckTest, OnlyAnAcceptedLossIsCopied) {
  Restore(0, /*emptied=*/true);
  RunOnce();
  EXPECT_THAT(Accept(), support::HasErrorCode(ErrorCode::kUnsupportedFeature));
  target_.Upgrade();
  ASSERT_OK(ChangeAll(&target_, {ChangeOf(Topic(), v1::MIRROR_ACTION_RESUME)}));
  RunOnce();
  EXPECT_TRUE(IsStoppedByRestore(Topic()));
  ASSERT_OK(Accept());
  RunOnce();
  EXPECT_EQ(State(), v1::MIRROR_STATE_COPYING);
  EXPECT_EQ(Copy().start, 5);
}

TEST_F(RestoreCheckTest, ADryRunHasTheResultOfTheRealCall) {
  Restore(0, /*emptied=*/true);
  RunOnce();
  EXPECT_THAT(AcceptRecordLoss(link_, {Topic()}, /*dry_run=*/true),
              support::HasErrorCode(ErrorCode::kUnsupportedFeature));
  target_.Upgrade();
  ASSERT_OK(AcceptRecordLoss(link_, {Topic()}, /*dry_run=*/true));
  EXPECT_TRUE(IsStoppedByRestore(Topic()));
}

TEST_F(RestoreCheckTest, ADivergedTopicStaysStopped) {
  target_.Upgrade();
  Restore(1, /*emptied=*/false);
  log_.Produce(3);
  RunOnce();
  EXPECT_THAT(Accept(), support::HasErrorCode(ErrorCode::kLogTruncated));
  EXPECT_THAT(Topic().copy().cause(), testing::HasSubstr("offsets 2 to 4"));
}

TEST_F(RestoreCheckTest, AcceptsAHarmlessRestoreAndDetectsTheNextOne) {
  target_.Upgrade();
  Restore(0, /*emptied=*/false);
  RunOnce();
  log_.Trim(2);
  RunOnce();
  EXPECT_EQ(Copy().start, 2);
  Restore(0, /*emptied=*/true);
  RunOnce();
  EXPECT_TRUE(IsStoppedByRestore(Topic()));
}

TEST_F(RestoreCheckTest, CopiesNoSettingsOrOffsetsUntilTheOperatorDecides) {
  const auto& offsets =
      target_.copies().at(Topic(1).id()).logs[0].group_offsets;
  Restore(0, /*emptied=*/true);
  other_.own_settings["cleanup.policy"] = "compact";
  source_.CommitOffset("g", {"u", 0}, 0);
  RunOnce();
  EXPECT_FALSE(Topic(1).compacted());
  EXPECT_TRUE(offsets.empty());
  ASSERT_OK(FailOver(link_, {Topic()}, 0, absl::Seconds(1)));
  RunOnce();
  EXPECT_TRUE(Topic(1).compacted());
  EXPECT_FALSE(offsets.empty());
}

TEST_F(RestoreCheckTest, APromotionDetectsARestoreWithoutARunner) {
  const auto restore = [this](const CopiedTopics&, bool) {
    Restore(0, /*emptied=*/true);
    return absl::OkStatus();
  };
  EXPECT_THAT(Promote(link_, {Topic()}, {.unfenced = true, .verify = restore})
                  .ToString(),
              testing::HasSubstr(kRestoredCause));
  EXPECT_EQ(Copy().start, 0);
}

}  // namespace
}  // namespace barnabas::mirror
