#include "controller/planner/min_in_sync_planner.h"

#include <algorithm>
#include <string>

#include "metadata/config/effective.h"
#include "metadata/image/features.h"
#include "metadata/image/scope_name.h"

namespace barnabas::planner {
namespace {

// Whether a partition has fewer in-sync replicas than the new default needs.
bool NewDefaultStopsProducers(const image::ClusterImage& image) {
  const auto has_too_few = [](const image::PartitionState& partition) {
    return std::ssize(partition.isr) <
           config::MinInSync(config::kMinInSyncByReplicas, partition);
  };
  bool stops = false;
  image.ForEachTopic([&](const image::TopicState& topic) {
    stops = stops || (std::any_of(topic.partitions.begin(),
                                  topic.partitions.end(), has_too_few) &&
                      !config::IsMinInSyncSet(image, topic));
  });
  return stops;
}

// Without a value, the record removes the key.
internal::v1::ConfigRecord* AddDelayRecord(Records& records) {
  internal::v1::ConfigRecord* record = records.emplace_back().mutable_config();
  record->set_scope(std::string(image::NameOf(image::ConfigScope::kCluster)));
  record->set_key(config::kDelayedMinInSyncKey);
  return record;
}

}  // namespace

Records PlanMinInSyncDelay(const image::ClusterImage& image, int32_t level) {
  Records records;
  if (level >= image::kLogComparisonLevel && !image::ComparesLogs(image) &&
      NewDefaultStopsProducers(image)) {
    AddDelayRecord(records)->set_value("true");
  }
  return records;
}

Records PlanEndOfMinInSyncDelay(const image::ClusterImage& image) {
  Records records;
  if (image::ComparesLogs(image) && !config::MinInSyncFollowsReplicas(image) &&
      !NewDefaultStopsProducers(image)) {
    AddDelayRecord(records);
  }
  return records;
}

}  // namespace barnabas::planner
