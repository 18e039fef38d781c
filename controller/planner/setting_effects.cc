#include "controller/planner/setting_effects.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "controller/planner/remote_planner.h"
#include "metadata/image/cluster_delta.h"
#include "metadata/image/features.h"
#include "proto/types/status_macros.h"

namespace barnabas::planner {
namespace {

bool AffectsPartitions(const internal::v1::ClusterRecord& record) {
  const std::string& key = record.config().key();
  return key == "min.insync.replicas" || key == "flush" ||
         key == "flush.messages" || key == "flush.ms" ||
         key == "unclean.leader.election.enable";
}

// `settings` are those after the change.
void PlanTopic(const image::ClusterImage& image, const image::TopicState& topic,
               ElectionSettings& old_settings, ElectionSettings& settings,
               Records& records) {
  const bool stops_syncing =
      old_settings.SyncsBatches(topic.id) && !settings.SyncsBatches(topic.id);
  const auto may_lead = [&](BrokerId id) { return IsLive(image, id); };
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const image::PartitionState& before = topic.partitions[i];
    image::PartitionState after = before;
    if (static_cast<int64_t>(after.isr.size()) >=
        settings.MinInSync(topic.id, after)) {
      after.elr.clear();
    }
    if (!settings.SyncsBatches(topic.id)) after.synced = false;
    if (settings.AllowsUnclean(topic.id)) ElectUnclean(image, may_lead, after);
    const TopicPartition key{topic.id, PartitionIndex(static_cast<int32_t>(i))};
    AddDifference(key, before, after, records);
    // A proposal that says "synced" may be on its way. A new partition epoch
    // keeps it from being accepted after the topic has returned to flush=disk.
    if (stops_syncing && before == after && before.HasLeader())
      AddPartitionChange(key, records);
  }
}

}  // namespace

absl::StatusOr<Records> PlanSettingEffects(const PlanContext& context,
                                           const Records& settings,
                                           const image::TopicState* topic) {
  RETURN_IF_ERROR(CheckTieringChange(context, settings, topic));
  Records records;
  if (!image::Replicates(context.image) ||
      std::none_of(settings.begin(), settings.end(), AffectsPartitions)) {
    return records;
  }
  internal::v1::MetadataEntry entry;
  for (const auto& record : settings) *entry.add_records() = record;
  ASSIGN_OR_RETURN(const image::ClusterImage after,
                   image::ReplayEntry(context.image, entry, context.offset,
                                      context.image.term()));
  ElectionSettings unchanged(context.image);
  ElectionSettings changed(after);
  if (topic != nullptr) {
    PlanTopic(context.image, *topic, unchanged, changed, records);
    return records;
  }
  context.image.ForEachTopic([&](const image::TopicState& each) {
    PlanTopic(context.image, each, unchanged, changed, records);
  });
  return records;
}

}  // namespace barnabas::planner
