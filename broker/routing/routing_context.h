// RoutingContext: what a listener uses to call other brokers.
//
// DataPlane fills it once. All pointers are set, and everything outlives the
// listeners.
#ifndef BARNABAS_BROKER_ROUTING_ROUTING_CONTEXT_H_
#define BARNABAS_BROKER_ROUTING_ROUTING_CONTEXT_H_

#include "broker/requests/broker_context.h"

namespace barnabas::broker {

class GroupRouter;
class LeaderConnections;
class TransactionWriter;

struct RoutingContext : BrokerContext {
  LeaderConnections* leaders = nullptr;
  GroupRouter* groups = nullptr;
  TransactionWriter* writer = nullptr;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_ROUTING_CONTEXT_H_
