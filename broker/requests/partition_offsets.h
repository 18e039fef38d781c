// Returns log start, high watermark and log end of partitions.
//
// The functions are thread-safe. Only a request with `positions` reads the
// disk.
#ifndef BARNABAS_BROKER_REQUESTS_PARTITION_OFFSETS_H_
#define BARNABAS_BROKER_REQUESTS_PARTITION_OFFSETS_H_

#include "absl/status/status.h"
#include "barnabas/v1/consumer.pb.h"
#include "broker/requests/broker_context.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

// Fails unless this broker leads the partition and knows its end.
absl::Status DescribeOffsets(const Partition& partition,
                             v1::PartitionOffsets* offsets);

// Sets `epoch_starts` in offsets that DescribeOffsets has filled.
absl::Status AddEpochStarts(const Partition& partition,
                            v1::PartitionOffsets* offsets);

// If the request names no partitions, it returns all of them. It ignores
// `include_followers`. Errors of the call are those of FindTopic; errors of a
// partition are in its entry.
absl::Status ListOffsets(const BrokerContext& context,
                         const access::Caller& caller,
                         const v1::ListOffsetsRequest& request,
                         v1::ListOffsetsResponse* response);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_PARTITION_OFFSETS_H_
