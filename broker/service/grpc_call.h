// Reads from a gRPC call what the code below the services needs, and ends it
// with their result. Thread-safe.
#ifndef BARNABAS_BROKER_SERVICE_GRPC_CALL_H_
#define BARNABAS_BROKER_SERVICE_GRPC_CALL_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include <utility>

#include "absl/time/time.h"
#include "broker/requests/broker_context.h"
#include "broker/requests/listener_addresses.h"
#include "broker/routing/result_callback.h"
#include "client/rpc/status_bridge.h"
#include "client/serving/access/guarded_services.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

// The time until the deadline of the client. May be infinite.
absl::Duration TimeLeft(const grpc::CallbackServerContext& call);

// The monotonic time until which the work for a call may take: at most
// `timeout`, and so that the client still gets the response.
absl::Duration DeadlineOf(const BrokerContext& context,
                          const grpc::CallbackServerContext& call,
                          absl::Duration timeout);

// How long a call may wait for the object store, so that the client learns the
// cause before any deadline has passed.
absl::Duration DownloadTimeoutOf(const grpc::CallbackServerContext& call);

// Returns the callback that ends a unary call with its result.
template <typename Response>
ResultCallback<Response> FinishWith(const BrokerContext& context,
                                    grpc::ServerUnaryReactor* reactor,
                                    Response* response) {
  return [&context, reactor, response](absl::StatusOr<Response> result) {
    if (result.ok()) *response = std::move(*result);
    reactor->Finish(rpc::ToGrpc(ForCaller(context, result.status())));
  };
}

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_GRPC_CALL_H_
