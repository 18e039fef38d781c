// Describes brokers and controllers in the messages of discovery.proto.
//
// Endpoints are those of the listener type that the caller used; for a broker
// that has no such listener, all endpoints are returned. DescribeCluster also
// returns the endpoints for Kafka's clients, after the caller's. Counting
// leaders and replicas iterates over all partitions.
#ifndef BARNABAS_METADATA_VIEW_CLUSTER_VIEW_H_
#define BARNABAS_METADATA_VIEW_CLUSTER_VIEW_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "barnabas/v1/discovery.pb.h"
#include "metadata/access/caller.h"
#include "metadata/image/broker_state.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/ids.h"

namespace barnabas::view {

// Disk use in a broker's last heartbeat.
struct DiskUse {
  int64_t used_bytes = 0;
  int64_t free_bytes = 0;
};

struct ClusterViewOptions {
  // Name of the listener type; all endpoints if empty.
  std::string listener;
  // Known only to the active controller.
  std::map<BrokerId, DiskUse> disks;
  // If false, the numbers of leaders and replicas are 0.
  bool count_replicas = true;
  // Without DESCRIBE on the cluster, it sees only what clients need.
  access::Identity caller = {};
};

v1::DescribeClusterResponse DescribeCluster(const image::ClusterImage& image,
                                            const ClusterViewOptions& options);

// All brokers, ordered by id.
std::vector<v1::BrokerInfo> DescribeBrokers(const image::ClusterImage& image,
                                            const ClusterViewOptions& options);

}  // namespace barnabas::view

#endif  // BARNABAS_METADATA_VIEW_CLUSTER_VIEW_H_
