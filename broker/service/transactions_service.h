// The gRPC service Transactions for clients, and TransactionPeer for other
// brokers.
//
// They convert calls for the TransactionWriter and the coordinator.
#ifndef BARNABAS_BROKER_SERVICE_TRANSACTIONS_SERVICE_H_
#define BARNABAS_BROKER_SERVICE_TRANSACTIONS_SERVICE_H_

#include <grpcpp/grpcpp.h>

#include <memory>

#include "broker/relay/relay.h"
#include "broker/service/service_context.h"

namespace barnabas::broker {

inline constexpr char kTransactionsService[] = "barnabas.v1.Transactions";
inline constexpr char kTransactionPeerService[] =
    "barnabas.internal.v1.TransactionPeer";

// The arguments must outlive the services.
std::unique_ptr<grpc::Service> MakeTransactionsService(
    const ServiceContext* context, Relay* relay);
std::unique_ptr<grpc::Service> MakeTransactionPeerService(
    const ServiceContext* context);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_TRANSACTIONS_SERVICE_H_
