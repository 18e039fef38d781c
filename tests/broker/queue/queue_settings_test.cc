#include "broker/queue/queue_settings.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "metadata/image/features.h"
#include "tests/metadata/image/image_builder.h"

namespace barnabas::queue {
namespace {

using image::ConfigScope;

TEST(QueueSettingsTest, AQueueOverridesTheCluster) {
  image::ImageBuilder cluster(image::kQueuesLevel);
  cluster.Set(ConfigScope::kCluster, "", "share.delivery.count.limit", "7")
      .Set(ConfigScope::kGroup, "q", "share.delivery.count.limit", "9");
  EXPECT_EQ(SettingsOf(cluster.image(), "q").deliveries_max, 9);
  EXPECT_EQ(SettingsOf(cluster.image(), "other").deliveries_max, 7);
}

TEST(QueueSettingsTest, TheStartMayBeADurationOfIso8601) {
  const std::map<std::string, int64_t> ages = {{"PT1H", 3'600'000},
                                               {"p1dt1m", 86'460'000},
                                               {"PT0.5S", 500},
                                               {"P0D", 0},
                                               {"", -1},
                                               {"P", -1},
                                               {"PT", -1},
                                               {"1h", -1},
                                               {"P1H", -1},
                                               {"PT-1S", -1},
                                               {"PT1S1H", -1}};
  for (const auto& [text, age_ms] : ages) {
    EXPECT_EQ(config::ParseStartRule("by_duration:" + text)
                  .value_or(config::StartRule{.age_ms = -1})
                  .age_ms,
              age_ms)
        << text;
  }
}

}  // namespace
}  // namespace barnabas::queue
