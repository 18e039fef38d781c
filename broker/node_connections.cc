#include "broker/node_connections.h"

#include <utility>

#include "barnabas/internal/v1/controller.grpc.pb.h"
#include "broker/replication/follow_call.h"
#include "client/rpc/unary_call.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kProposalTimeout = absl::Seconds(5);
constexpr absl::Duration kInternalTopicTimeout = absl::Seconds(3);

}  // namespace

NodeConnections::NodeConnections(std::vector<std::string> controllers,
                                 const std::shared_ptr<rpc::ChannelTls>& tls,
                                 std::unique_ptr<PeerSockets> sockets,
                                 std::shared_ptr<env::EventLoop> groups)
    : groups_(std::move(groups)),
      controller_channels_("barnabas-broker", tls),
      peer_channels_("barnabas-broker", tls),
      controllers_(std::move(controllers)),
      sockets_(std::move(sockets)) {}

BrokerCore::Network NodeConnections::ForCore() {
  return {
      .controllers = &controllers_,
      .alter_partitions =
          std::bind_front(&NodeConnections::AlterPartitions, this),
      .create_topic = std::bind_front(&NodeConnections::CreateTopic, this),
      .dial = std::bind_front(&OpenFollowCall, &peer_channels_, sockets_.get()),
      .peers = &peer_calls_};
}

void NodeConnections::AlterPartitions(
    const std::string& endpoint,
    const internal::v1::AlterPartitionsRequest& request,
    IsrReporter::Answer answer) {
  rpc::CallUnary<internal::v1::AlterPartitionsResponse>(
      {.timeout = kProposalTimeout}, request,
      [channel = controller_channels_.Get(endpoint)](auto... arguments) {
        internal::v1::Controller::NewStub(channel)->async()->AlterPartitions(
            arguments...);
      },
      std::move(answer));
}

void NodeConnections::CreateTopic(
    const char* name, std::function<void(const absl::Status&)> done) {
  internal::v1::CreateOffsetsTopicRequest request;
  request.set_name(name);
  const std::string endpoint = controllers_.Current();
  const auto stub =
      internal::v1::Controller::NewStub(controller_channels_.Get(endpoint));
  rpc::CallUnary<internal::v1::CreateOffsetsTopicResponse>(
      {.timeout = kInternalTopicTimeout}, request,
      [&](auto... arguments) {
        stub->async()->CreateOffsetsTopic(arguments...);
      },
      [this, loop = groups_, endpoint,
       done = std::move(done)](const auto& answer) {
        loop->PostAlways([this, endpoint, done, status = answer.status()] {
          if (IsRetriable(CodeOf(status)))
            controllers_.Failed(endpoint, status);
          done(status);
        });
      });
}

}  // namespace barnabas::broker
