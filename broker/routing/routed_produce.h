// Carries out a produce request at the leaders of its partitions.
//
// It splits structured batches without a partition by key. Such a batch is
// validated as a whole first, so that an invalid record stores no part of it.
//
// `done` runs once, on any thread, and at `deadline` at the latest. `request`
// must be valid until then. Each batch has a result, in order.
#ifndef BARNABAS_BROKER_ROUTING_ROUTED_PRODUCE_H_
#define BARNABAS_BROKER_ROUTING_ROUTED_PRODUCE_H_

#include <functional>

#include "absl/time/time.h"
#include "barnabas/v1/producer.pb.h"
#include "broker/routing/routing_context.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

void RouteProduce(const RoutingContext* context, const access::Caller& caller,
                  const v1::ProduceRequest* request, absl::Duration deadline,
                  std::function<void(v1::ProduceResponse)> done);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_ROUTED_PRODUCE_H_
