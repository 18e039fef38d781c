#include "tools/mirror/topic_sync.h"

#include <gtest/gtest.h>

#include "tests/tools/mirror/mirror_fixture.h"

namespace barnabas::mirror {
namespace {

using TopicSyncTest = MirrorFixture;

TEST_F(TopicSyncTest, StopsATopicThatStaysAbsent) {
  TopicSync sync(link_);
  source_.Delete("t");
  sync.Step(Described(), {});
  EXPECT_EQ(State(), v1::MIRROR_STATE_COPYING);
  Wait(TopicSync::kAbsenceMax);
  sync.Step(Described(), {});
  EXPECT_EQ(Topic().copy().cause(), "the topic was deleted at the source");
}

TEST_F(TopicSyncTest, DoesNotCountTheDelayOfAnAnswerAsAbsence) {
  TopicSync sync(link_);
  source_.topics_answer = [this] {
    Wait(TopicSync::kAbsenceMax);
    return SourceTopics();
  };
  sync.Step(Described(), {});
  sync.Step(Described(), {});
  EXPECT_EQ(State(), v1::MIRROR_STATE_COPYING);
}

}  // namespace
}  // namespace barnabas::mirror
