// ForwardedCalls: passes unary gRPC calls to the AdminForwarder.
//
// The arguments of Read and Write are those of the service method, which
// returns their result. A call that another broker has forwarded fails with
// INVALID_REQUEST, so no call is forwarded twice. Called on gRPC's threads.
#ifndef BARNABAS_BROKER_SERVICE_FORWARDED_CALLS_H_
#define BARNABAS_BROKER_SERVICE_FORWARDED_CALLS_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include "broker/cluster/admin_forwarder.h"
#include "broker/requests/broker_context.h"
#include "broker/service/grpc_call.h"
#include "client/rpc/status_bridge.h"
#include "proto/types/error.h"

namespace barnabas::broker {

class ForwardedCalls {
 public:
  using Message = AdminForwarder::Message;

  // It outlives this object.
  explicit ForwardedCalls(AdminForwarder* forwarder) : forwarder_(forwarder) {}

  grpc::ServerUnaryReactor* Read(grpc::CallbackServerContext* call,
                                 const Message* request,
                                 Message* response) const {
    return Pass(&AdminForwarder::Read, call, request, response);
  }
  grpc::ServerUnaryReactor* Write(grpc::CallbackServerContext* call,
                                  const Message* request,
                                  Message* response) const {
    return Pass(&AdminForwarder::Write, call, request, response);
  }

 private:
  template <typename Method>
  grpc::ServerUnaryReactor* Pass(Method method,
                                 grpc::CallbackServerContext* call,
                                 const Message* request,
                                 Message* response) const {
    grpc::ServerUnaryReactor* const reactor = call->DefaultReactor();
    const auto done = [reactor](const absl::Status& status) {
      reactor->Finish(rpc::ToGrpc(status));
    };
    if (call->client_metadata().count(kForwardedKey) > 0) {
      done(MakeError(ErrorCode::kInvalidRequest,
                     "another broker has already forwarded this call",
                     "set cluster.controllers to the peer listeners of "
                     "controllers, not to brokers"));
    } else {
      (forwarder_->*method)(rpc::CallerOf(*call), *request, response,
                            TimeLeft(*call), done);
    }
    return reactor;
  }

  AdminForwarder* const forwarder_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_FORWARDED_CALLS_H_
