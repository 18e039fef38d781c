// AdminForwarder: passes a unary call on to the active controller.
//
// A broker serves the same admin calls as a controller, in any protocol. Read
// or Write sends a request that only the active controller can answer to the
// gRPC method that has this type of request. A call takes at most 30 s.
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
// no controller can be reached.
#ifndef BARNABAS_BROKER_CLUSTER_ADMIN_FORWARDER_H_
#define BARNABAS_BROKER_CLUSTER_ADMIN_FORWARDER_H_

#include <google/protobuf/message.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "broker/cluster/controller_choice.h"
#include "broker/cluster/metadata_follower.h"
#include "broker/cluster/outdated_controllers.h"
#include "client/rpc/channel_pool.h"
#include "metadata/access/caller.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

// The gRPC metadata that marks a forwarded call. Keys are lower case.
inline constexpr char kForwardedKey[] = "barnabas-forwarded";

class AdminForwarder final {
 public:
  using Done = std::function<void(const absl::Status&)>;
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

  // Both are thread-safe. `done` is called once, on any thread and perhaps
  // before they return. `response` must exist until then.
  void Read(const access::Caller& caller, const Message& request,
            Message* response, absl::Duration timeout, Done done) {
    Forward(caller, request, response, timeout, std::move(done),
            /*write=*/false);
  }
  void Write(const access::Caller& caller, const Message& request,
             Message* response, absl::Duration timeout, Done done) {
    Forward(caller, request, response, timeout, std::move(done),
            /*write=*/true);
  }
  // A read that also waits until this broker has applied the version of the
  // response.
  void ReadAndApply(const access::Caller& caller, const Message& request,
                    Message* response, absl::Duration timeout, Done done);

 private:
  // A call, and one attempt to send it to a controller.
  struct Call;
  struct Attempt;
  using CallPtr = std::shared_ptr<Call>;
  using AttemptPtr = std::shared_ptr<Attempt>;

  void Forward(const access::Caller& caller, const Message& request,
               Message* response, absl::Duration timeout, Done done,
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
