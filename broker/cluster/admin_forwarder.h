// AdminForwarder: passes a unary call on to the active controller.
//
// A broker serves the same admin services as a controller. The service methods
// that only the active controller can answer consist of one call of Read or
// Write, which sends the request to the same method of the controller, with the
// caller's deadline (30 s if it has none).
//
// After a write, the broker answers once it has applied the metadata version of
// the response, so that the caller's next request to this broker sees the
// change.
//
// The forwarder tries another controller if the request was not sent, if the
// controller answered that it does not lead, or if the call is a read. If a
// controller does not respond and another one has become the leader, it cancels
// the call. A write whose response was lost is sent again only if it certainly
// had no effect (forward_verdict.h); otherwise it fails with REQUEST_TIMED_OUT.
//
// While the controllers are outdated, nothing is forwarded. The broker answers
// CheckHealth with METADATA_OUTDATED, and other calls with that error.
//
// Other errors: those of the controller, unchanged; CONTROLLER_NOT_AVAILABLE if
// no controller can be reached; INVALID_REQUEST if another broker forwarded the
// call to this one. A forwarded call is never forwarded again.
#ifndef BARNABAS_BROKER_CLUSTER_ADMIN_FORWARDER_H_
#define BARNABAS_BROKER_CLUSTER_ADMIN_FORWARDER_H_

#include <google/protobuf/message.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "broker/cluster/controller_choice.h"
#include "broker/cluster/metadata_follower.h"
#include "broker/cluster/outdated_controllers.h"
#include "client/rpc/channel_pool.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

class AdminForwarder final {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;
  using Message = google::protobuf::Message;

  // All outlive the forwarder.
  struct Deps {
    std::shared_ptr<env::EventLoop> loop;
    rpc::ChannelPool* channels = nullptr;
    ControllerChoice* controllers = nullptr;
    MetadataFollower* follower = nullptr;
    // May be null.
    const OutdatedControllers* outdated = nullptr;
  };

  explicit AdminForwarder(const Deps& deps) : deps_(deps) {}

  // Called on gRPC's threads; the arguments are those of the service method,
  // which returns the result.
  Reactor* Read(Context* context, const Message* request, Message* response) {
    return Forward(context, request, response, /*write=*/false);
  }
  Reactor* Write(Context* context, const Message* request, Message* response) {
    return Forward(context, request, response, /*write=*/true);
  }

 private:
  // A call, and one attempt to send it to a controller.
  struct Call;
  struct Attempt;
  using CallPtr = std::shared_ptr<Call>;
  using AttemptPtr = std::shared_ptr<Attempt>;

  Reactor* Forward(Context* context, const Message* request, Message* response,
                   bool write);
  void Send(const CallPtr& call);
  // Cancels the attempt when another controller than `endpoint` leads. A
  // controller that hangs keeps its connections open.
  void WatchForNewLeader(const AttemptPtr& attempt, const std::string& endpoint,
                         int64_t leaders_seen);
  void Answered(const CallPtr& call, const std::string& endpoint);
  void Failed(const CallPtr& call, const std::string& endpoint,
              const absl::Status& status);
  // Waits until it is known whether a lost write had an effect, at most until
  // `until`.
  void ResolveLostWrite(const CallPtr& call, const std::string& endpoint,
                        const absl::Status& status, absl::Duration until);
  void TryAgain(const CallPtr& call, const std::string& endpoint,
                const absl::Status& status);
  void Finish(const CallPtr& call, const std::string& endpoint,
              const absl::Status& status);
  absl::Duration Left(const Call& call) const;

  const Deps deps_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_CLUSTER_ADMIN_FORWARDER_H_
