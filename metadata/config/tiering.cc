#include "metadata/config/tiering.h"

#include "absl/strings/match.h"
#include "metadata/config/effective.h"
#include "proto/types/internal_topics.h"

namespace barnabas::config {

bool IsTiered(const image::ClusterImage& image,
              const image::TopicState& topic) {
  const Setting& setting =
      *FindSetting(image::ConfigScope::kTopic, kTieringKey);
  return Effective(image, setting, topic.id.ToString()).value == "true" &&
         FindInternalTopic(topic.name) == nullptr;
}

Tiering TieringOf(const image::ClusterImage& image,
                  const image::TopicState& topic) {
  const v1::TopicConfig set = TopicConfigOf(image, topic.id);
  return {.enabled = IsTiered(image, topic),
          .copies = set.remote_log_copy_disable() != "true",
          .compacts = absl::StrContains(set.cleanup_policy(), "compact"),
          .deletes_on_disable = set.remote_log_delete_on_disable() == "true",
          .local_ms = set.local_retention_ms(),
          .local_bytes = set.local_retention_bytes()};
}

}  // namespace barnabas::config
