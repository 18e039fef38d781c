// ImageLayout: the ReplicaLayout of topics in an image, with their running
// moves counted as finished. The image must outlive it.
#ifndef BARNABAS_CONTROLLER_PLANNER_IMAGE_LAYOUT_H_
#define BARNABAS_CONTROLLER_PLANNER_IMAGE_LAYOUT_H_

#include <map>
#include <vector>

#include "absl/functional/function_ref.h"
#include "metadata/image/cluster_image.h"
#include "metadata/placement/replica_layout.h"
#include "proto/types/topic_partition.h"

namespace barnabas::planner {

using Topics = std::vector<const image::TopicState*>;

Topics AllTopics(const image::ClusterImage& image);

class ImageLayout : public placement::ReplicaLayout {
 public:
  // The brokers are numbered in the order of their ids.
  ImageLayout(const image::ClusterImage& image, Topics topics,
              absl::FunctionRef<Broker(const image::BrokerState&)> describe);

  int NumberOf(BrokerId id) const { return numbers_.at(id); }
  int size() const { return static_cast<int>(partitions().size()); }
  const image::TopicState& TopicOf(int partition) const {
    return *states_[partitions()[partition].topic];
  }
  // The number of a partition within its topic.
  int32_t IndexOf(int partition) const {
    return partition - topics()[partitions()[partition].topic].begin;
  }
  TopicPartition KeyOf(int partition) const {
    return {TopicOf(partition).id, PartitionIndex(IndexOf(partition))};
  }
  // The state in the image, and the replicas after the steps so far.
  const image::PartitionState& StateOf(int partition) const {
    return TopicOf(partition).partitions[IndexOf(partition)];
  }
  std::vector<BrokerId> IdsOf(int partition) const;

 private:
  const Topics states_;
  std::map<BrokerId, int> numbers_;
};

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_IMAGE_LAYOUT_H_
