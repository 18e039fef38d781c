#include "tools/mirror/copy_trimmer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/tools/mirror/mirror_fixture.h"

namespace barnabas::mirror {
namespace {

// The copy has the offsets 0 to 4.
class CopyTrimmerTest : public MirrorFixture {
 protected:
  void SetUp() override {
    MirrorFixture::SetUp();
    log_.Produce(2);
    log_.Produce(3);
    CopyWithNewCopier();
  }
  absl::Status TrimTo(int64_t start) {
    return trimmer_.OnCheckpoint({Topic()}, {{"t", std::vector{start}}});
  }

  CopyTrimmer trimmer_{link_, absl::Minutes(1)};
};

TEST_F(CopyTrimmerTest, TrimsATopicOnceInAnInterval) {
  log_.Trim(4);
  EXPECT_OK(TrimTo(1));
  EXPECT_OK(TrimTo(3));
  EXPECT_EQ(Copy().start, 1);
  Wait(absl::Minutes(1));
  EXPECT_OK(TrimTo(3));
  EXPECT_EQ(Copy().start, 3);
}

TEST_F(CopyTrimmerTest, KeepsTheCopyOfATruncatedSource) {
  log_.Elect(0, 1, /*lacks_trim=*/false);
  source_.PublishMetadata();
  log_.Trim(2);
  EXPECT_FALSE(TrimTo(2).ok());
  EXPECT_EQ(Copy().start, 0);
}

TEST_F(CopyTrimmerTest, KeepsTheCopyOfARestoredSource) {
  log_.Restore(0, /*emptied=*/true);
  source_.PublishRestore();
  // The leader does not know yet that the topic stops.
  target_.set_metadata_delay(absl::Seconds(1));
  EXPECT_FALSE(TrimTo(5).ok());
  EXPECT_EQ(Copy().start, 0);
}

TEST_F(CopyTrimmerTest, IgnoresTheLogStartOfANewTopicOfTheSameName) {
  SourceTopics next = source_.Topics({}, -1).value();
  source_.Create("t", false, /*start=*/5);
  const SourceTopics newest = source_.Topics({}, -1).value();
  source_.topics_answer = [&] { return std::exchange(next, newest); };
  EXPECT_FALSE(TrimTo(5).ok());
  EXPECT_EQ(Copy().start, 0);
}

TEST(SizeRetentionTest, KeepsTheLimitAndOneSegment) {
  EXPECT_EQ((SizeRetention{-1, 100}).StartBySize(10, 110, 1000), 10);
  EXPECT_EQ((SizeRetention{900, 100}).StartBySize(10, 110, 1000), 10);
  EXPECT_EQ((SizeRetention{400, 100}).StartBySize(10, 110, 1000), 60);
}

}  // namespace
}  // namespace barnabas::mirror
