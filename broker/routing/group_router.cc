#include "broker/routing/group_router.h"

#include <grpcpp/generic/generic_stub.h>

#include <algorithm>
#include <variant>

#include "absl/strings/str_cat.h"
#include "broker/group/join_rules.h"
#include "client/rpc/frame_codec.h"
#include "client/rpc/status_bridge.h"
#include "client/rpc/unary_call.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kRouteRetry = absl::Milliseconds(25);
constexpr absl::Duration kRouteWatch = absl::Milliseconds(50);

// `Message` is google::protobuf::Message, with or without const.
template <typename Message, typename Variant>
Message& MessageIn(Variant& variant) {
  return std::visit([](auto& message) -> Message& { return message; }, variant);
}

absl::Status CheckGroupOf(const group::Request& request) {
  return std::visit(
      [](const auto& message) {
        if constexpr (requires { message.group(); })
          return group::CheckGroupName(message.group());
        return absl::OkStatus();
      },
      request);
}

}  // namespace

absl::Duration GroupRouter::DeadlineAfter(absl::Duration timeout) const {
  return loop_->clock().Monotonic() + std::min(kPatience, timeout * 0.9);
}

void GroupRouter::Begin(Routed routed) {
  loop_->PostAlways([this, call = std::make_shared<Routed>(std::move(routed))] {
    const absl::Status named = CheckGroupOf(*call->request);
    if (!named.ok()) return Finish(call, named);
    // Listing does not create the topic. Other reads do, because the metadata
    // of this broker may be too old to show that nothing was committed.
    const image::ClusterImage image = partitions_->image();
    if (std::holds_alternative<v1::ListGroupsRequest>(*call->request) &&
        image.FindTopic(kOffsetsTopic) == nullptr &&
        CheckSupported(image, kGroupState).ok()) {
      return Finish(call, call->empty);
    }
    Watch(call);
    Attempt(call);
  });
}

void GroupRouter::Attempt(const RoutedPtr& call) {
  if (call->done == nullptr) return;
  coordinator_->Call(call->index, call->request,
                     [this, call](absl::StatusOr<group::Response> result) {
                       if (call->forwarded || result.ok())
                         return Finish(call, std::move(result));
                       const std::optional<LeaderHint> other =
                           LeaderOf(result.status());
                       if (other.has_value()) return Forward(call, *other);
                       OnResult(call, std::move(result));
                     });
}

void GroupRouter::Forward(const RoutedPtr& call,
                          const LeaderHint& coordinator) {
  struct Exchange {
    grpc::ClientContext context;
    grpc::ByteBuffer request;
    grpc::ByteBuffer response;
  };
  const auto& request =
      MessageIn<const google::protobuf::Message>(*call->request);
  const auto exchange = std::make_shared<Exchange>();
  exchange->request = rpc::WriteMessage(request);
  // Watch ends the call earlier.
  rpc::SetUp({.timeout = 2 * kPatience}, &exchange->context);
  exchange->context.AddMetadata(kOffsetsPartitionKey, call->index.ToString());
  call->remote = {exchange, &exchange->context};
  call->remote_broker = coordinator.broker;
  const auto answered = [this, call, exchange,
                         coordinator](absl::Status status) {
    call->remote = nullptr;
    group::Response response = call->empty;
    if (status.ok())
      status = rpc::ReadMessage(
          exchange->response, &MessageIn<google::protobuf::Message>(response));
    if (status.ok()) return OnResult(call, std::move(response));
    if (CodeOf(status) == ErrorCode::kBrokerNotAvailable) {
      status = CoordinatorNotAvailable(WithHint(
          WithContext(status,
                      absl::StrCat("broker ", coordinator.broker.value(),
                                   " at ", coordinator.endpoint)),
          "`barnabas cluster health`; brokers must reach each other's "
          "advertised client addresses"));
    }
    OnResult(call, status);
  };
  grpc::GenericStub(channels_.Get(coordinator.endpoint))
      .UnaryCall(&exchange->context, rpc::MethodOf(request),
                 grpc::StubOptions(), &exchange->request, &exchange->response,
                 [loop = loop_, answered](const grpc::Status& status) {
                   loop->PostAlways(
                       [answered, status] { answered(rpc::FromGrpc(status)); });
                 });
}

void GroupRouter::OnResult(const RoutedPtr& call,
                           absl::StatusOr<group::Response> result) {
  if (absl::IsUnavailable(result.status())) {
    call->error = result.status();
    loop_->After(kRouteRetry, [this, call] { Attempt(call); });
  } else {
    Finish(call, std::move(result));
  }
}

void GroupRouter::Watch(const RoutedPtr& call) {
  if (stopped_) {
    return Finish(
        call, CoordinatorNotAvailable(MakeError(ErrorCode::kShuttingDown,
                                                "the called broker is stopping",
                                                "call another broker")));
  }
  if (loop_->clock().Monotonic() >= call->deadline) {
    if (CodeOf(call->error) == ErrorCode::kCoordinatorNotAvailable)
      return Finish(call, call->error);
    call->error.Update(MakeError(ErrorCode::kRequestTimedOut,
                                 "it did not answer in time",
                                 "`barnabas cluster health`"));
    return Finish(call, CoordinatorNotAvailable(call->error));
  }
  if (call->remote != nullptr) {
    const image::ClusterImage image = partitions_->image();
    const image::TopicState& topic = *image.FindTopic(kOffsetsTopic);
    if (topic.partitions[call->index.value()].leader != call->remote_broker)
      call->remote->TryCancel();
  }
  call->timer = loop_->After(kRouteWatch, [this, call] { Watch(call); });
}

void GroupRouter::Finish(const RoutedPtr& call,
                         absl::StatusOr<group::Response> result) {
  if (call->done == nullptr) return;
  loop_->Cancel(call->timer);
  if (call->remote != nullptr) call->remote->TryCancel();
  std::exchange(call->done, nullptr)(std::move(result));
}

}  // namespace barnabas::broker
