// Stores the batches of a produce request in the partitions that this broker
// leads.
//
// `done` gets one result for each batch, in order, when the last one is known.
// It runs once, on any thread, unless a loop stops. There is no timeout here.
#ifndef BARNABAS_BROKER_REQUESTS_LOCAL_PRODUCE_H_
#define BARNABAS_BROKER_REQUESTS_LOCAL_PRODUCE_H_

#include <functional>

#include "barnabas/v1/producer.pb.h"
#include "broker/requests/broker_context.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

void ProduceLocally(const BrokerContext& context, const access::Caller& caller,
                    v1::ProduceRequest request,
                    std::function<void(v1::ProduceResponse)> done);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_LOCAL_PRODUCE_H_
