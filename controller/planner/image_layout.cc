#include "controller/planner/image_layout.h"

#include <utility>

#include "controller/planner/replica_rules.h"

namespace barnabas::planner {

Topics AllTopics(const image::ClusterImage& image) {
  Topics topics;
  image.ForEachTopic(
      [&](const image::TopicState& topic) { topics.push_back(&topic); });
  return topics;
}

ImageLayout::ImageLayout(
    const image::ClusterImage& image, Topics topics,
    absl::FunctionRef<Broker(const image::BrokerState&)> describe)
    : states_(std::move(topics)) {
  image.ForEachBroker([&](const image::BrokerState& broker) {
    numbers_.emplace(broker.id, numbers_.size());
    AddBroker(describe(broker), broker.rack);
  });
  for (const image::TopicState* topic : states_) {
    AddTopic();
    for (const image::PartitionState& partition : topic->partitions) {
      Replicas replicas;
      for (const BrokerId id : partition.replicas) {
        if (!Contains(partition.removing, id)) replicas.push_back(NumberOf(id));
      }
      AddPartition(replicas);
    }
  }
}

std::vector<BrokerId> ImageLayout::IdsOf(int partition) const {
  std::vector<BrokerId> ids;
  for (const int broker : ReplicasOf(partition))
    ids.push_back(brokers()[broker].id);
  return ids;
}

}  // namespace barnabas::planner
