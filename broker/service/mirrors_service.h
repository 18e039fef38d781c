// MirrorsService: barnabas.v1.Mirrors on a broker.
//
// It serves MirrorAppend, and forwards the other calls to the active
// controller.
#ifndef BARNABAS_BROKER_SERVICE_MIRRORS_SERVICE_H_
#define BARNABAS_BROKER_SERVICE_MIRRORS_SERVICE_H_

#include "barnabas/v1/mirrors.grpc.pb.h"
#include "broker/requests/mirror_append.h"
#include "broker/service/forwarded_calls.h"
#include "client/rpc/status_bridge.h"

namespace barnabas::broker {

class MirrorsService final : public v1::Mirrors::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  MirrorsService(const BrokerContext* context, AdminForwarder* forwarder)
      : context_(context), forwarded_(forwarder) {}

  Reactor* AlterMirror(Context* call, const v1::AlterMirrorRequest* request,
                       v1::AlterMirrorResponse* response) override {
    return forwarded_.Write(call, request, response);
  }
  Reactor* DescribeMirrors(Context* call,
                           const v1::DescribeMirrorsRequest* request,
                           v1::DescribeMirrorsResponse* response) override {
    return forwarded_.Read(call, request, response);
  }
  Reactor* MirrorHeartbeat(Context* call,
                           const v1::MirrorHeartbeatRequest* request,
                           v1::MirrorHeartbeatResponse* response) override {
    return forwarded_.Read(call, request, response);
  }
  Reactor* MirrorAppend(Context* call, const v1::MirrorAppendRequest* request,
                        v1::MirrorAppendResponse* response) override {
    Reactor* const reactor = call->DefaultReactor();
    broker::MirrorAppend(context_, request, response,
                         [reactor](const absl::Status& status) {
                           reactor->Finish(rpc::ToGrpc(status));
                         });
    return reactor;
  }

 private:
  const BrokerContext* const context_;
  const ForwardedCalls forwarded_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_MIRRORS_SERVICE_H_
