#include "broker/partition/affected_partitions.h"

#include <algorithm>

#include "metadata/image/features.h"
#include "metadata/image/image_changes.h"
#include "metadata/image/image_diff.h"
#include "metadata/image/image_parts.h"
#include "proto/types/host_port.h"

namespace barnabas::broker {
namespace {

// Whether settings changed that apply to all partitions on `broker`.
bool SharedSettingsChanged(const image::ImageChanges& changes,
                           BrokerId broker) {
  return changes.settings.contains({image::ConfigScope::kCluster, ""}) ||
         changes.settings.contains(
             {image::ConfigScope::kBroker, broker.ToString()});
}

// Adds all partitions of a topic to `keys`.
void AddPartitionsOf(const image::TopicState* topic,
                     std::set<TopicPartition>* keys) {
  if (topic == nullptr) return;
  for (size_t i = 0; i < topic->partitions.size(); ++i) {
    keys->insert({topic->id, PartitionIndex(static_cast<int32_t>(i))});
  }
}

// Whether partitions must learn a change of `broker`: its addresses, or, where
// records are copied, its epoch and state, because only live brokers may join
// the in-sync replicas.
bool IsSameForPartitions(const image::BrokerState* before,
                         const image::BrokerState* after, bool replicated) {
  if (EndpointOf(before, "client") != EndpointOf(after, "client")) return false;
  if (!replicated) return true;
  if (before == nullptr || after == nullptr) return before == after;
  return before->epoch == after->epoch &&
         before->IsEligible() == after->IsEligible() &&
         EndpointOf(before, "peer") == EndpointOf(after, "peer");
}

std::set<BrokerId> ChangedBrokers(const image::ClusterImage& before,
                                  const image::ClusterImage& target,
                                  const image::ImageChanges& changes,
                                  BrokerId self) {
  const bool replicated = image::Replicates(target);
  std::set<BrokerId> changed;
  for (const BrokerId id : changes.brokers) {
    if (id == self && !replicated) continue;
    if (!IsSameForPartitions(before.FindBroker(id), target.FindBroker(id),
                             replicated)) {
      changed.insert(id);
    }
  }
  return changed;
}

// Whether a change of one of `brokers` matters to the partition.
bool Concerns(const std::set<BrokerId>& brokers,
              const image::PartitionState& state, bool replicated) {
  if (brokers.contains(state.leader)) return true;
  return replicated &&
         std::any_of(state.replicas.begin(), state.replicas.end(),
                     [&](BrokerId id) { return brokers.contains(id); });
}

}  // namespace

std::string EndpointOf(const image::BrokerState* broker, const char* listener) {
  const image::BrokerEndpoint* endpoint =
      broker == nullptr ? nullptr : broker->FindEndpoint(listener);
  return endpoint == nullptr ? ""
                             : JoinHostPort(endpoint->host, endpoint->port);
}

std::set<TopicPartition> AffectedPartitions(const image::ClusterImage& before,
                                            const image::ClusterImage& target,
                                            BrokerId self) {
  const image::ImageChanges changes = image::ChangesBetween(before, target);
  std::set<TopicPartition> affected = changes.partitions;
  for (const auto& [topic, name] : changes.deleted_topics) {
    AddPartitionsOf(before.FindTopic(topic), &affected);
  }
  for (const TopicId& topic : changes.changed_topics) {
    if (changes.settings.contains(
            {image::ConfigScope::kTopic, topic.ToString()}) ||
        before.FindTopic(topic)->mirror != target.FindTopic(topic)->mirror) {
      AddPartitionsOf(target.FindTopic(topic), &affected);
    }
  }
  before.parts()->remote.ForEachDifference(
      target.parts()->remote, [&](const TopicPartition& key, const auto*,
                                  const auto*) { affected.insert(key); });
  const bool all =
      SharedSettingsChanged(changes, self) || changes.features ||
      before.remote_store().source() != target.remote_store().source();
  const std::set<BrokerId> changed =
      ChangedBrokers(before, target, changes, self);
  if (!all && changed.empty()) return affected;
  const bool replicated = image::Replicates(target);
  for (const TopicPartition& key : target.PartitionsOn(self)) {
    if (all || Concerns(changed, *target.FindPartition(key), replicated)) {
      affected.insert(key);
    }
  }
  return affected;
}

}  // namespace barnabas::broker
