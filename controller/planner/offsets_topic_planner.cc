#include "controller/planner/offsets_topic_planner.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "controller/planner/partition_planner.h"
#include "controller/planner/reassignment_planner.h"
#include "controller/planner/setting_effects.h"
#include "controller/planner/topic_creation.h"
#include "metadata/config/effective.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "proto/types/internal_topics.h"
#include "proto/types/status_macros.h"

namespace barnabas::planner {
namespace {

constexpr int32_t kReplicas = 3;
constexpr char kOffsetsMinInSync[] = "min.insync.replicas";

// Other values would lose or refuse commits. The topic has its own values, so
// the cluster's defaults do not apply.
constexpr std::pair<const char*, const char*> kFixedSettings[] = {
    {"cleanup.policy", "compact"},
    {"flush", "disk"},
    {"unclean.leader.election.enable", "false"},
    // All records of a rebalance are one batch.
    {"max.message.bytes", "33554432"},
    // The least that holds such a batch. The active segment is not compacted,
    // and a rebuild must read all of it.
    {"segment.bytes", "33554432"},
    {"message.timestamp.before.max.ms", "9223372036854775807"},
    {"message.timestamp.after.max.ms", "9223372036854775807"},
};

// Returns the value that the topic must record, if any.
std::optional<std::string> MinInSyncFor(const image::ClusterImage& image,
                                        int64_t replicas) {
  if (config::MinInSyncFollowsReplicas(image)) return std::nullopt;
  return replicas >= kReplicas ? "2" : "1";
}

v1::CreateTopic DescribeTopic(const image::ClusterImage& image,
                              const char* name, int32_t partitions,
                              int32_t replicas) {
  v1::CreateTopic topic;
  topic.set_name(name);
  topic.set_partitions(partitions);
  topic.set_replication_factor(replicas);
  const auto add = [&topic](const char* key, const char* value) {
    auto* const setting = topic.add_settings();
    setting->set_key(key);
    setting->set_value(value);
  };
  for (const auto& [key, value] : kFixedSettings) add(key, value);
  const std::optional<std::string> minimum = MinInSyncFor(image, replicas);
  if (minimum.has_value()) add(kOffsetsMinInSync, minimum->c_str());
  return topic;
}

absl::StatusOr<Records> PlanReplicasOf(const PlanContext& context,
                                       std::string_view name) {
  const image::TopicState* const topic = context.image.FindTopic(name);
  if (topic == nullptr) return Records();
  int64_t fewest = kReplicas;
  for (const image::PartitionState& partition : topic->partitions) {
    fewest = std::min(
        fewest, std::ssize(partition.replicas) - std::ssize(partition.adding));
  }
  const image::SettingMap& settings =
      context.image.Settings(image::ConfigScope::kTopic, topic->id.ToString());
  const auto minimum = settings.find(kOffsetsMinInSync);
  const std::optional<std::string> wanted = MinInSyncFor(context.image, fewest);
  if (minimum == settings.end() ? wanted.has_value()
                                : minimum->second != wanted) {
    const internal::v1::ClusterRecord setting =
        TopicSettingRecord(topic->id, {kOffsetsMinInSync, wanted});
    ASSIGN_OR_RETURN(Records records,
                     PlanSettingEffects(context, {setting}, topic));
    records.push_back(setting);
    return records;
  }
  if (fewest == kReplicas) return Records();
  return PlanMoreReplicas(context, *topic, kReplicas);
}

}  // namespace

absl::StatusOr<command::Planned<internal::v1::CreateOffsetsTopicResponse>>
PlanOffsetsTopic(const PlanContext& context, const std::string& name) {
  const InternalTopic* const wanted =
      name.empty() ? &kGroupState : FindInternalTopic(name);
  if (wanted == nullptr) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the controller does not know this internal topic",
                     "upgrade the controllers");
  }
  const int32_t level = image::LevelOf(context.image, image::kMetadataFeature);
  if (level < wanted->level) {
    return MakeError(
        ErrorCode::kUnsupportedFeature,
        absl::StrCat(wanted->content, " need level ", wanted->level,
                     " of feature \"", image::kMetadataFeature,
                     "\", the cluster is at ", level),
        "barnabas cluster features upgrade metadata");
  }
  TopicCreation creation(context);
  if (context.image.FindTopic(std::string_view(wanted->name)) == nullptr) {
    v1::TopicResult result;
    RETURN_IF_ERROR(creation.AddWithAnyName(
        DescribeTopic(context.image, wanted->name,
                      std::min(wanted->partitions, context.offsets_partitions),
                      std::clamp(image::PlacementBrokerCount(context.image), 1,
                                 kReplicas)),
        result));
  }
  return FinishPlan(context, /*validate_only=*/false, creation.TakeRecords(),
                    internal::v1::CreateOffsetsTopicResponse());
}

absl::StatusOr<Records> PlanOffsetsReplicas(const PlanContext& context) {
  for (const InternalTopic& topic : kInternalTopics) {
    ASSIGN_OR_RETURN(Records records, PlanReplicasOf(context, topic.name));
    if (!records.empty()) return records;
  }
  return Records();
}

absl::Status CheckOffsetsSetting(const std::string& key) {
  bool fixed = key == kOffsetsMinInSync;
  for (const auto& setting : kFixedSettings) fixed |= key == setting.first;
  if (!fixed) return absl::OkStatus();
  return WithSetting(
      MakeError(
          ErrorCode::kInvalidSetting,
          absl::StrCat("setting \"", key,
                       "\" is managed by the controller, because another value "
                       "could lose or refuse committed offsets"),
          "change only segment.ms and the settings of compaction; "
          "offsets.retention.ms of the cluster says how long offsets are kept"),
      SettingDetail{key, "", ""});
}

}  // namespace barnabas::planner
