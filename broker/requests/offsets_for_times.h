// OffsetsForTimes: returns the first offset at or after a time for each
// partition.
//
// If the request names no partitions, all of them are searched. A partition
// without such a record has no offset. It runs on a reading loop, because it
// searches indexes and batches on disk. Errors of the call are those of
// FindTopic; errors of a partition are in its entry.
#ifndef BARNABAS_BROKER_REQUESTS_OFFSETS_FOR_TIMES_H_
#define BARNABAS_BROKER_REQUESTS_OFFSETS_FOR_TIMES_H_

#include <cstdint>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/consumer.pb.h"
#include "broker/partition/pending_download.h"
#include "broker/requests/broker_context.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

// Returns the first record at or after a time, or without a time the record
// with the largest one, if that record is below the high watermark.
ReadStatusOr<std::optional<log::PartitionLog::TimeMatch>> FindCommittedTime(
    const BrokerContext& context, const std::shared_ptr<Partition>& partition,
    std::optional<int64_t> timestamp_ms);

// If the result is pending, the response is complete too. The entries that need
// a download then have the error REMOTE_UNAVAILABLE.
ReadStatus OffsetsForTimes(const BrokerContext& context,
                           const access::Caller& caller,
                           const v1::OffsetsForTimesRequest& request,
                           v1::OffsetsForTimesResponse* response);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_OFFSETS_FOR_TIMES_H_
