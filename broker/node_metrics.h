// Registers the metrics of a broker as a whole: build, state, partitions, disk,
// memory, process.
//
// The values are read when /metrics is requested, on the HTTP thread. Values
// that cannot be read are 0.
#ifndef BARNABAS_BROKER_NODE_METRICS_H_
#define BARNABAS_BROKER_NODE_METRICS_H_

#include "broker/partition/disk_guard.h"
#include "broker/partition/partition_table.h"
#include "broker/requests/buffer_pool.h"
#include "client/serving/health.h"
#include "client/serving/listener.h"
#include "proto/types/ids.h"
#include "storage/env/clock.h"
#include "storage/env/metrics.h"
#include "storage/log/log_directory.h"

namespace barnabas::broker {

// All must outlive the registry.
struct NodeMetricsSource {
  BrokerId self;
  const PartitionTable* table = nullptr;
  log::LogDirectory* directory = nullptr;
  const DiskGuard* disk = nullptr;
  const rpc::HealthRegistry* health = nullptr;
  const BufferPool* buffers = nullptr;
  const BatchCache* cache = nullptr;
  const env::Clock* clock = nullptr;
  const rpc::Listener* listener = nullptr;
};

void RegisterNodeMetrics(const NodeMetricsSource& source,
                         env::Registry* registry);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_NODE_METRICS_H_
