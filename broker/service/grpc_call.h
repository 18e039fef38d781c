// Reads from a gRPC call what the code below the services needs. Thread-safe.
#ifndef BARNABAS_BROKER_SERVICE_GRPC_CALL_H_
#define BARNABAS_BROKER_SERVICE_GRPC_CALL_H_

#include <grpcpp/server_context.h>

#include "absl/time/time.h"

namespace barnabas::broker {

// The time until the deadline of the client. May be infinite.
absl::Duration TimeLeft(const grpc::CallbackServerContext& call);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_GRPC_CALL_H_
