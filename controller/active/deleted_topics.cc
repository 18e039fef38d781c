#include "controller/active/deleted_topics.h"

#include <algorithm>
#include <optional>

#include "metadata/image/topic_state.h"

namespace barnabas::active {

void DeletedTopics::Note(const image::ClusterImage& before,
                         const internal::v1::MetadataEntry& entry) {
  for (const internal::v1::ClusterRecord& record : entry.records()) {
    if (!record.has_remove_topic()) continue;
    const std::optional<TopicId> id =
        TopicId::Parse(record.remove_topic().topic_id());
    const image::TopicState* const topic =
        id.has_value() ? before.FindTopic(*id) : nullptr;
    if (topic == nullptr) continue;
    const auto [first, added] = first_epochs_.try_emplace(topic->name, 0);
    if (added) oldest_first_.push_back(topic->name);
    for (const image::PartitionState& partition : topic->partitions)
      first->second = std::max(first->second, partition.leader_epoch.Next());
  }
  for (; oldest_first_.size() > kNamesMax; oldest_first_.pop_front())
    first_epochs_.erase(oldest_first_.front());
}

LeaderEpoch DeletedTopics::FirstEpochOf(std::string_view name) const {
  const auto found = first_epochs_.find(name);
  return found == first_epochs_.end() ? LeaderEpoch(0) : found->second;
}

}  // namespace barnabas::active
