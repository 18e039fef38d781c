// Carries out lookups at the leaders of their partitions: ListOffsets,
// OffsetsForTimes, DescribeProducer and ListProducers.
//
// `local` answers for the partitions that this broker leads. `done` runs once,
// on any thread. The error of a partition is in its entry, if the response has
// entries. The call fails for an error of the topic, and with LIMIT_EXCEEDED.
#ifndef BARNABAS_BROKER_ROUTING_ROUTED_LOOKUP_H_
#define BARNABAS_BROKER_ROUTING_ROUTED_LOOKUP_H_

#include "absl/time/time.h"
#include "barnabas/v1/consumer.pb.h"
#include "barnabas/v1/producer.pb.h"
#include "broker/routing/routed_call.h"
#include "broker/routing/routing_context.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

// For ListOffsetsRequest and OffsetsForTimesRequest.
template <typename Request, typename Response>
void RouteLookup(const RoutingContext* context, const access::Caller& caller,
                 const Request& request, absl::Duration deadline,
                 LocalCall<Request, Response> local,
                 ResultCallback<Response> done);

// For DescribeProducerRequest and ListProducersRequest.
template <typename Request, typename Response>
void RouteProducerLookup(const RoutingContext* context,
                         const access::Caller& caller, const Request& request,
                         absl::Duration deadline,
                         LocalCall<Request, Response> local,
                         ResultCallback<Response> done);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_ROUTED_LOOKUP_H_
