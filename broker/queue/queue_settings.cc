#include "broker/queue/queue_settings.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "metadata/config/effective.h"
#include "proto/types/error.h"

namespace barnabas::queue {

QueueSettings SettingsOf(const image::ClusterImage& image,
                         std::string_view queue) {
  const v1::GroupConfig config = config::GroupConfigOf(image, queue);
  return {.start = config::ParseStartRule(config.share_auto_offset_reset())
                       .value_or(config::StartRule()),
          .read_committed = config.share_isolation_level() == "read_committed",
          .lease_ms = config.share_record_lock_duration_ms(),
          .deliveries_max = config.share_delivery_count_limit(),
          .leased_max = config.share_partition_max_record_locks(),
          .renews = config.share_renew_acknowledge_enable() == "true",
          .backoff_ms_min = config.queue_backoff_min_ms(),
          .backoff_ms_max = config.queue_backoff_max_ms(),
          .ordered = config.queue_order() == "key",
          .dead_letter_topic = config.errors_deadletterqueue_topic_name(),
          .copies_records =
              config.errors_deadletterqueue_copy_record_enable() == "true"};
}

bool IsQueueSetting(std::string_view key) {
  return key.starts_with("share.") || key.starts_with("queue.") ||
         key.starts_with("errors.deadletterqueue.");
}

absl::Status CheckDeadLetterTopic(const image::ClusterImage& image,
                                  const std::string& topic) {
  const image::TopicState* const found = image.FindTopic(topic);
  if (found == nullptr) {
    return MakeError(
        ErrorCode::kUnknownTopic,
        absl::StrCat("the dead-letter topic ", topic, " does not exist"),
        absl::StrCat("`barnabas topic create ", topic, " -c ",
                     kTakesDeadLettersKey, "=true`"));
  }
  const v1::TopicConfig config = config::TopicConfigOf(image, found->id);
  if (config.errors_deadletterqueue_group_enable() != "true") {
    return MakeError(
        ErrorCode::kInvalidSetting,
        absl::StrCat("topic ", topic, " does not permit dead letters"),
        absl::StrCat("`barnabas config set topic/", topic, " ",
                     kTakesDeadLettersKey, "=true`"));
  }
  if (absl::StrContains(config.cleanup_policy(), "compact")) {
    return MakeError(
        ErrorCode::kInvalidSetting,
        absl::StrCat(
            "the dead-letter topic ", topic,
            " is compacted, so it would refuse or remove dead letters"),
        absl::StrCat("`barnabas config set topic/", topic,
                     " cleanup.policy=delete`, or name another topic"));
  }
  return absl::OkStatus();
}

absl::Status ReadsOwnDeadLetters(const std::string& topic) {
  return MakeError(ErrorCode::kInvalidSetting,
                   absl::StrCat("the queue reads topic ", topic,
                                ", so that topic cannot get its dead letters"),
                   absl::StrCat("name another topic in ", kDeadLetterTopicKey));
}

}  // namespace barnabas::queue
