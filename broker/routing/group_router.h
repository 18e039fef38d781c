// GroupRouter: takes a call to the coordinator of its group, which is this
// broker or another one.
//
// While the coordinator moves or is not available, it repeats the call, for at
// most kPatience. It cancels a call to a broker that no longer coordinates the
// group, because a broker that hangs keeps its connections open.
//
// Methods that are not marked thread-safe must be called on the loop of the
// coordinator. Each callback runs there once, and never within the call that
// passes it.
#ifndef BARNABAS_BROKER_ROUTING_GROUP_ROUTER_H_
#define BARNABAS_BROKER_ROUTING_GROUP_ROUTER_H_

#include <grpcpp/grpcpp.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/coordinator/coordinator.h"
#include "broker/routing/broker_channels.h"
#include "broker/routing/result_callback.h"
#include "client/rpc/channel_pool.h"
#include "metadata/access/caller.h"
#include "proto/types/offsets_topic.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

// The gRPC metadata of a call that another broker has forwarded. Its value is
// the partition of __consumer_offsets. Such a call is not forwarded again.
inline constexpr char kOffsetsPartitionKey[] = "barnabas-offsets-partition";

class GroupRouter {
 public:
  static constexpr absl::Duration kPatience = absl::Seconds(10);

  GroupRouter(std::shared_ptr<env::EventLoop> loop, Coordinator* coordinator,
              const PartitionTable* partitions, const BrokerTls& tls)
      : loop_(std::move(loop)),
        coordinator_(coordinator),
        partitions_(partitions),
        channels_(tls) {}

  // Thread-safe.
  const std::shared_ptr<env::EventLoop>& loop() const { return loop_; }

  Coordinator& coordinator() { return *coordinator_; }

  BrokerChannels& channels() { return channels_; }

  // The monotonic time until which the work for a call may take, whose client
  // waits for `timeout`. It leaves time to send the error. Thread-safe.
  absl::Duration DeadlineAfter(absl::Duration timeout) const;

  // Both are thread-safe. A call that another broker has `forwarded` gets one
  // attempt, on this broker.
  template <typename Response>
  void Call(const access::Caller& caller, PartitionIndex index,
            group::Request request, absl::Duration deadline,
            ResultCallback<Response> done, bool forwarded = false) {
    Begin({.caller = caller,
           .index = index,
           .request = std::make_shared<group::Request>(std::move(request)),
           .empty = Response(),
           .deadline = deadline,
           .forwarded = forwarded,
           .done = [done = std::move(done)](
                       absl::StatusOr<group::Response> result) {
             if (!result.ok()) return done(result.status());
             done(std::get<Response>(*std::move(result)));
           }});
  }
  template <typename Response, typename Request>
  void Call(const access::Caller& caller, const Request& request,
            absl::Duration deadline, ResultCallback<Response> done) {
    Call(caller, OffsetsPartitionOf(request.group()), request, deadline,
         std::move(done));
  }

  // Present and later calls fail, also those of Kafka's clients.
  void Stop() {
    stopped_ = true;
    coordinator_->EndKafkaCalls();
  }

 private:
  struct Routed {
    access::Caller caller;
    PartitionIndex index;
    std::shared_ptr<const group::Request> request;
    // A response of the expected type.
    group::Response empty;
    absl::Duration deadline;
    bool forwarded = false;
    // Null after the call has ended.
    GroupCallDone done;
    // The error of the last attempt.
    absl::Status error;
    // The attempt that is in progress on another broker.
    std::shared_ptr<grpc::ClientContext> remote;
    BrokerId remote_broker;
    env::TimerId timer = 0;
  };
  using RoutedPtr = std::shared_ptr<Routed>;

  void Begin(Routed routed);
  void Attempt(const RoutedPtr& call);
  void Forward(const RoutedPtr& call, const BrokerRoute& coordinator);
  // Reads further pages until `listed` is a page of the visible groups.
  void ListVisible(const RoutedPtr& call, const v1::ListGroupsResponse& page,
                   v1::ListGroupsResponse listed);
  void OnResult(const RoutedPtr& call, absl::StatusOr<group::Response> result);
  // Checks the deadline and the coordinator until the call has ended.
  void Watch(const RoutedPtr& call);
  void Finish(const RoutedPtr& call, absl::StatusOr<group::Response> result);

  // Shared with calls to other brokers, which may end later.
  const std::shared_ptr<env::EventLoop> loop_;
  Coordinator* const coordinator_;
  const PartitionTable* const partitions_;

  BrokerChannels channels_;
  bool stopped_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_GROUP_ROUTER_H_
