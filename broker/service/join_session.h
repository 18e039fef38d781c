// JoinSession: the stream between a member of a group and its coordinator.
//
// It passes frames to the loop of the Coordinator and writes the replies. It
// stops reading while too many frames wait there, and cancels the stream of a
// member that does not read.
#ifndef BARNABAS_BROKER_SERVICE_JOIN_SESSION_H_
#define BARNABAS_BROKER_SERVICE_JOIN_SESSION_H_

#include <grpcpp/grpcpp.h>

#include "broker/service/service_context.h"

namespace barnabas::broker {

// The reactor deletes itself. `calls` counts the call.
grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartJoinSession(
    const ServiceContext* context, rpc::CallSeries* calls,
    grpc::CallbackServerContext* call);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_JOIN_SESSION_H_
