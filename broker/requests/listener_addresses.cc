#include "broker/requests/listener_addresses.h"

#include <optional>
#include <utility>

#include "proto/types/host_port.h"

namespace barnabas::broker {

absl::Status ForCaller(const BrokerContext& context, absl::Status error) {
  if (error.ok()) return error;
  std::optional<LeaderHint> leader = LeaderOf(error);
  if (!leader.has_value() || leader->endpoint.empty()) return error;
  const image::ClusterImage image = context.table->image();
  const image::BrokerState* broker = image.FindBroker(leader->broker);
  if (broker == nullptr) {
    if (context.listener != kClientListener) leader->endpoint.clear();
    return WithLeader(std::move(error), *leader);
  }
  const auto* endpoint = broker->FindEndpoint(context.listener);
  if (endpoint == nullptr) endpoint = broker->FindEndpoint(kClientListener);
  if (endpoint != nullptr)
    leader->endpoint = JoinHostPort(endpoint->host, endpoint->port);
  return WithLeader(std::move(error), *leader);
}

void NameAsClientEndpoints(
    const std::string& listener,
    google::protobuf::RepeatedPtrField<v1::BrokerInfo>* brokers) {
  for (v1::BrokerInfo& broker : *brokers) {
    for (v1::Endpoint& endpoint : *broker.mutable_endpoints()) {
      if (endpoint.listener() == listener)
        endpoint.set_listener(kClientListener);
    }
  }
}

}  // namespace barnabas::broker
