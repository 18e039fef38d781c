// Finds the partitions of a broker that a change of the metadata concerns.
#ifndef BARNABAS_BROKER_PARTITION_AFFECTED_PARTITIONS_H_
#define BARNABAS_BROKER_PARTITION_AFFECTED_PARTITIONS_H_

#include <set>
#include <string>

#include "metadata/image/cluster_image.h"
#include "proto/types/topic_partition.h"

namespace barnabas::broker {

// The partitions whose replicas, leadership, settings or leader's address on
// `self` may differ between the two images.
std::set<TopicPartition> AffectedPartitions(const image::ClusterImage& before,
                                            const image::ClusterImage& target,
                                            BrokerId self);

// Returns HOST:PORT, or an empty string without such a broker or listener.
std::string EndpointOf(const image::BrokerState* broker, const char* listener);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_AFFECTED_PARTITIONS_H_
