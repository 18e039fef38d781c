// OffsetsForTimes: returns the first offset at or after a time for each
// partition.
//
// If the request names no partitions, all of them are searched. A partition
// without such a record has no offset. It runs on a reading loop, because it
// searches indexes and batches on disk. Errors of the call are those of
// FindTopic; errors of a partition are in its entry.
#ifndef BARNABAS_BROKER_ACCESS_OFFSETS_FOR_TIMES_H_
#define BARNABAS_BROKER_ACCESS_OFFSETS_FOR_TIMES_H_

#include "absl/status/status.h"
#include "barnabas/v1/consumer.pb.h"
#include "broker/access/broker_context.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

absl::Status OffsetsForTimes(const BrokerContext& context,
                             const access::Caller& caller,
                             const v1::OffsetsForTimesRequest& request,
                             v1::OffsetsForTimesResponse* response);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ACCESS_OFFSETS_FOR_TIMES_H_
