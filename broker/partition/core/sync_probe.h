// SyncProbe: whether a broker has caught up since its start, for /syncz.
//
// It succeeds once each replica of the broker has been in sync. Partitions
// without a leader do not count, because no waiting helps them. After its first
// success it always succeeds, so trouble on other brokers cannot make this one
// unready. The class is pure.
#ifndef BARNABAS_BROKER_PARTITION_CORE_SYNC_PROBE_H_
#define BARNABAS_BROKER_PARTITION_CORE_SYNC_PROBE_H_

#include <set>
#include <string>

#include "metadata/image/cluster_image.h"
#include "proto/types/topic_partition.h"

namespace barnabas::replica {

class SyncProbe {
 public:
  explicit SyncProbe(BrokerId self) : self_(self) {}

  // Returns what the broker waits for, or an empty string. `image` must contain
  // the registration of this run of the broker.
  std::string Check(const image::ClusterImage& image);

 private:
  const BrokerId self_;

  std::set<TopicPartition> were_in_sync_;
  bool succeeded_ = false;
};

}  // namespace barnabas::replica

#endif  // BARNABAS_BROKER_PARTITION_CORE_SYNC_PROBE_H_
