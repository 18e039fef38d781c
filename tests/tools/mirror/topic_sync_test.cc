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

TEST_F(TopicSyncTest, StoresAnOwnSettingThatEqualsTheDefault) {
  source_.Create("u", false);
  for (sim::MirrorSource::Topic& topic : source_.topics())
    topic.own_settings["retention.bytes"] = "-1";
  SyncTopics();
  for (const int index : {0, 1}) {
    const auto& stored =
        target_.image().Settings(image::ConfigScope::kTopic, Topic(index).id());
    EXPECT_TRUE(stored.contains("retention.bytes"));
    EXPECT_FALSE(stored.contains("cleanup.policy"));
  }
  const auto version = target_.image().version();
  SyncTopics();
  EXPECT_EQ(target_.image().version(), version);
}

}  // namespace
}  // namespace barnabas::mirror
