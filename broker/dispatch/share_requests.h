// What Kafka's share consumers ask of the leader of a partition, and what they
// get. They read stored batches, and their leases belong to a share session.
#ifndef BARNABAS_BROKER_DISPATCH_SHARE_REQUESTS_H_
#define BARNABAS_BROKER_DISPATCH_SHARE_REQUESTS_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "broker/queue/queue_types.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"

namespace barnabas::broker {

struct BatchRequest {
  std::string queue;
  queue::SessionId session = 0;
  // The first request of a session.
  bool opens_session = false;
  // For DescribeQueue.
  std::string worker_name = {};
  std::vector<TopicPartition> partitions = {};
  int32_t records_max = 1;
  // Otherwise the rest of the last batch may exceed `records_max`.
  bool strict = false;
  // The first batch may exceed it.
  int64_t bytes_max = 0;
  // How long to wait while there are neither records nor errors.
  absl::Duration wait = {};
};

struct AcquiredRange {
  OffsetRange offsets;
  int32_t delivery_count = 0;
};

struct AcquiredBatches {
  // Set if `ranges` is not empty.
  TopicPartition partition = {};
  // Complete batches. They may have further records, which are not leased.
  std::string batches = {};
  // In the order of their offsets.
  std::vector<AcquiredRange> ranges = {};
  // Always set.
  int32_t lease_ms = 0;
  std::vector<std::pair<TopicPartition, absl::Status>> errors = {};
};

struct Acknowledgement {
  OffsetRange offsets;
  queue::Action action = queue::Action::kAccept;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DISPATCH_SHARE_REQUESTS_H_
