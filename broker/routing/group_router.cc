#include "broker/routing/group_router.h"

#include <grpcpp/generic/generic_stub.h>

#include <algorithm>
#include <variant>

#include "absl/strings/str_cat.h"
#include "broker/group/join_rules.h"
#include "broker/routing/group_rights.h"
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
          return group::CheckExistingGroupName(message.group());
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
  const absl::Status allowed =
      AuthorizeGroupCall(call->caller, partitions_->image(), *call->request);
  if (!allowed.ok())
    return call->forwarded ? Finish(call, allowed) : OnResult(call, allowed);
  coordinator_->Call(
      call->index, call->request,
      [this, call](absl::StatusOr<group::Response> result) {
        const image::ClusterImage image = partitions_->image();
        result = WithVisibleTopics(call->caller, image, std::move(result));
        if (result.ok() &&
            std::holds_alternative<v1::ListGroupsResponse>(*result) &&
            !access::MaySee(image.rules(), call->caller, access::Cluster())) {
          return ListVisible(call, std::get<v1::ListGroupsResponse>(*result),
                             {});
        }
        if (call->forwarded || result.ok())
          return Finish(call, std::move(result));
        const std::optional<LeaderHint> other = LeaderOf(result.status());
        if (other.has_value())
          return Forward(call, RouteTo(image, *other, call->caller));
        OnResult(call, std::move(result));
      });
}

void GroupRouter::ListVisible(const RoutedPtr& call,
                              const v1::ListGroupsResponse& page,
                              v1::ListGroupsResponse listed) {
  const image::ClusterImage image = partitions_->image();
  listed.set_more(AddVisibleEntries(
      page.groups(),
      group::PageSizeOf(std::get<v1::ListGroupsRequest>(*call->request)),
      listed.mutable_groups(), [&](const v1::GroupSummary& each) {
        return access::MaySee(image.rules(), call->caller,
                              access::Group(each.group()));
      }));
  if (listed.more() || !page.more() || call->done == nullptr)
    return Finish(call, std::move(listed));
  v1::ListGroupsRequest next;
  next.set_after(page.groups().rbegin()->group());
  loop_->PostAlways([this, call, next, listed] {
    coordinator_->Call(
        call->index, std::make_shared<group::Request>(next),
        [this, call, listed](absl::StatusOr<group::Response> result) {
          if (!result.ok()) return OnResult(call, std::move(result));
          ListVisible(call, std::get<v1::ListGroupsResponse>(*result), listed);
        });
  });
}

void GroupRouter::Forward(const RoutedPtr& call,
                          const BrokerRoute& coordinator) {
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
  coordinator.AddHeaderTo(&exchange->context);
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
          "advertised peer addresses, and below level 10 their client "
          "addresses"));
    }
    OnResult(call, status);
  };
  grpc::GenericStub(channels_.Get(coordinator))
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
