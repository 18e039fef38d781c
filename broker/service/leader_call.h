// LeaderCall: a call that the leaders of a topic's partitions carry out.
//
// The response has one entry for each partition in the request, or for all
// partitions if it names none. This broker handles the partitions that it
// leads, concurrently; the other entries contain NOT_LEADER with the leader's
// address, where the client continues. The call is finished exactly once, after
// the last partition.
//
// `act` is called on a reading loop and may continue on other threads. It keeps
// its Part, which contains the entry and the partition, until it has set the
// result. An error of a partition is in its entry. The call fails for an error
// of the topic, with OVERLOADED, or with LIMIT_EXCEEDED (too many partitions).
#ifndef BARNABAS_BROKER_SERVICE_LEADER_CALL_H_
#define BARNABAS_BROKER_SERVICE_LEADER_CALL_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/partition/partition.h"
#include "broker/requests/listener_addresses.h"
#include "broker/requests/topic_lookup.h"
#include "broker/service/grpc_call.h"
#include "broker/service/service_context.h"
#include "client/rpc/status_bridge.h"
#include "metadata/access/caller.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {

// `Request` has topic() and partitions(). `Response` has set_topic() and
// add_partitions(), which adds an `Entry` with partition and error.
template <typename Request, typename Response, typename Entry>
class LeaderCall : public std::enable_shared_from_this<
                       LeaderCall<Request, Response, Entry>> {
 public:
  // One partition of the call. Destroying the last one finishes the call.
  struct Part {
    std::shared_ptr<LeaderCall> call;
    std::shared_ptr<Partition> partition;
    Entry* entry = nullptr;

    const Request& request() const { return *call->request_; }
    // Sets the result. Until then, the entry says that the broker has stopped.
    void Set(const absl::Status& status) const {
      entry->clear_error();
      if (!status.ok())
        *entry->mutable_error() = ToProto(ForCaller(*call->context_, status));
    }
  };
  using Act = std::function<void(Part)>;
  using Done = std::function<void(const absl::Status&)>;

  // Returns the reactor for the service method. Request and response are valid
  // until the call is finished.
  static grpc::ServerUnaryReactor* Begin(const ServiceContext* context,
                                         grpc::CallbackServerContext* call,
                                         const Request* request,
                                         Response* response, Act act) {
    grpc::ServerUnaryReactor* reactor = call->DefaultReactor();
    Run(context, rpc::CallerOf(*call), request, response, std::move(act),
        [reactor](const absl::Status& status) {
          reactor->Finish(rpc::ToGrpc(status));
        });
    return reactor;
  }

  // The same with a callback, which gets the status of the call.
  static void Run(const ServiceContext* context, const access::Caller& caller,
                  const Request* request, Response* response, Act act,
                  Done done) {
    env::EventLoop* loop =
        context->reading->At(reinterpret_cast<uintptr_t>(request) >> 6);
    auto made = std::make_shared<LeaderCall>(context, std::move(done), request,
                                             response);
    const bool taken = loop->Post([made, caller, act = std::move(act)] {
      made->status_ = made->Start(caller, act);
    });
    if (!taken) {
      made->status_ = MakeError(ErrorCode::kOverloaded,
                                "the broker is overloaded", "try again later");
    }
  }

  LeaderCall(const ServiceContext* context, Done done, const Request* request,
             Response* response)
      : context_(context),
        done_(std::move(done)),
        request_(request),
        response_(response) {}
  ~LeaderCall() { done_(status_); }

 private:
  // The error for work that was dropped.
  static absl::Status Stopped() {
    return MakeError(ErrorCode::kShuttingDown, "the broker is stopping",
                     "check what took effect, then call another broker");
  }

  absl::Status Start(const access::Caller& caller, const Act& act) {
    const image::ClusterImage image = context_->table->image();
    ASSIGN_OR_RETURN(const image::TopicState* topic,
                     FindTopic(caller, DeclaredOperation<Request>(), image,
                               request_->topic()));
    ASSIGN_OR_RETURN(const std::vector<int32_t> wanted,
                     NamedPartitions(request_->partitions(), *topic));
    response_->set_topic(topic->name);
    for (const int32_t partition : wanted) {
      response_->add_partitions()->set_partition(partition);
    }
    // All entries must exist before any of them is changed.
    for (Entry& entry : *response_->mutable_partitions()) {
      Part part{this->shared_from_this(), nullptr, &entry};
      absl::StatusOr<std::shared_ptr<Partition>> found =
          FindPartition(*context_->table, image, *topic, entry.partition());
      absl::Status served = found.status();
      if (served.ok()) served = (*found)->Serve(std::nullopt).status();
      part.Set(served.ok() ? Stopped() : served);
      if (!served.ok()) continue;
      part.partition = *std::move(found);
      act(std::move(part));
    }
    return absl::OkStatus();
  }

  const ServiceContext* const context_;
  const Done done_;
  const Request* const request_;
  Response* const response_;
  // The status of the call.
  absl::Status status_ = Stopped();
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_LEADER_CALL_H_
