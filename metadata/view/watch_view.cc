#include "metadata/view/watch_view.h"

#include <utility>

#include "metadata/access/authorizer.h"
#include "metadata/image/topic_state.h"
#include "metadata/view/cluster_view.h"
#include "metadata/view/topic_access.h"
#include "metadata/view/topic_view.h"
#include "proto/types/ids.h"
#include "proto/types/topic_partition.h"
#include "proto/types/uuid.h"

namespace barnabas::view {
namespace {

bool Wants(const image::ClusterImage& image, const WatchOptions& options,
           const std::string& name) {
  if (HasPublicLeaders(name) && options.topics.contains(name)) return true;
  return (options.topics.empty() || options.topics.count(name) != 0) &&
         access::MaySee(image.rules(), options.caller, access::Topic(name));
}

// A fenced replica counts as offline, so a change of a broker affects all
// topics with replicas on it.
std::set<TopicId> TouchedTopics(const image::ClusterImage& image,
                                const image::ImageChanges& changes) {
  std::set<TopicId> touched = changes.changed_topics;
  for (const auto& [id, name] : changes.created_topics) touched.insert(id);
  for (const auto* brokers : {&changes.brokers, &changes.removed_brokers}) {
    for (BrokerId broker : *brokers) {
      for (const TopicPartition& key : image.PartitionsOn(broker)) {
        touched.insert(key.topic);
      }
    }
  }
  return touched;
}

}  // namespace

v1::WatchMetadataResponse WatchSnapshot(const image::ClusterImage& image,
                                        const WatchOptions& options) {
  v1::WatchMetadataResponse frame;
  frame.set_metadata_version(image.version().value());
  frame.set_snapshot(true);
  for (v1::BrokerInfo& broker :
       DescribeBrokers(image, {options.listener, {}, false, options.caller})) {
    *frame.add_brokers() = std::move(broker);
  }
  image.ForEachTopic([&](const image::TopicState& topic) {
    if (!Wants(image, options, topic.name)) return;
    *frame.add_topics() = DescribeTopicState(image, topic);
  });
  return frame;
}

std::optional<v1::WatchMetadataResponse> WatchStep(
    const image::ClusterImage& image, const image::ImageChanges& changes,
    const WatchOptions& options) {
  v1::WatchMetadataResponse frame;
  frame.set_metadata_version(image.version().value());
  if (!changes.brokers.empty()) {
    for (v1::BrokerInfo& broker : DescribeBrokers(
             image, {options.listener, {}, false, options.caller})) {
      if (changes.brokers.count(BrokerId(broker.id())) == 0) continue;
      *frame.add_brokers() = std::move(broker);
    }
  }
  for (BrokerId id : changes.removed_brokers) {
    frame.add_removed_brokers(id.value());
  }
  for (const TopicId& id : TouchedTopics(image, changes)) {
    const image::TopicState* topic = image.FindTopic(id);
    if (topic == nullptr || !Wants(image, options, topic->name)) continue;
    *frame.add_topics() = DescribeTopicState(image, *topic);
  }
  for (const auto& [id, name] : changes.deleted_topics) {
    if (Wants(image, options, name)) frame.add_removed_topics(id.ToString());
  }
  if (frame.brokers().empty() && frame.removed_brokers().empty() &&
      frame.topics().empty() && frame.removed_topics().empty()) {
    return std::nullopt;
  }
  return frame;
}

bool ShowsOtherTopics(const image::ClusterImage& before,
                      const image::ClusterImage& after,
                      const WatchOptions& options) {
  if (&before.rules() == &after.rules() ||
      (!before.rules().enforced() && !after.rules().enforced()))
    return false;
  bool differs = false;
  const auto compare = [&](const std::string& name) {
    differs =
        differs || Wants(before, options, name) != Wants(after, options, name);
  };
  for (const std::string& name : options.topics) compare(name);
  if (options.topics.empty())
    before.ForEachTopic(
        [&](const image::TopicState& topic) { compare(topic.name); });
  return differs;
}

}  // namespace barnabas::view
