// Reads from a gRPC call what the code below the services needs. Thread-safe.
#ifndef BARNABAS_BROKER_SERVICE_GRPC_CALL_H_
#define BARNABAS_BROKER_SERVICE_GRPC_CALL_H_

#include <grpcpp/server_context.h>

#include "absl/time/time.h"
#include "broker/access/broker_context.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

access::Caller CallerOf(const BrokerContext& context,
                        const grpc::CallbackServerContext& call);

// The time until the deadline of the client. May be infinite.
absl::Duration TimeLeft(const grpc::CallbackServerContext& call);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_GRPC_CALL_H_
