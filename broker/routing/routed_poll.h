// Carries out a poll at the leaders of its partitions.
//
// It works in rounds. The first asks every leader for its share of the limits,
// without a wait, and so determines the positions. If there is room left, the
// second asks the leaders that have more records. If there were no records, it
// waits at all leaders instead, and takes the first answer with records.
//
// `done` runs once, on any thread, also after the call was cancelled. The error
// of a partition is in its entry. The call fails for an error of the topic.
#ifndef BARNABAS_BROKER_ROUTING_ROUTED_POLL_H_
#define BARNABAS_BROKER_ROUTING_ROUTED_POLL_H_

#include <cstdint>

#include "absl/time/time.h"
#include "barnabas/v1/consumer.pb.h"
#include "broker/routing/routed_call.h"
#include "broker/routing/routing_context.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

using LocalPoll = LocalCall<v1::PollRequest, v1::PollResponse>;

// The time for which a poll waits for records.
absl::Duration WaitOf(const v1::PollRequest& request);
// The bytes that the records of `partitions` partitions may take in the
// response.
int64_t RecordBytesOf(const v1::PollRequest& request, size_t partitions,
                      size_t topic_name_bytes);

// `request` must name at least one partition, each with its position. Its
// `routing` and `group` are ignored.
CancelCall RoutePoll(const RoutingContext* context,
                     const access::Caller& caller,
                     const v1::PollRequest& request, absl::Duration deadline,
                     LocalPoll local, ResultCallback<v1::PollResponse> done);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_ROUTED_POLL_H_
