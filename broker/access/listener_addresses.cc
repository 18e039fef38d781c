#include "broker/access/listener_addresses.h"

#include <optional>
#include <utility>

#include "proto/types/host_port.h"

namespace barnabas::broker {

absl::Status ForCaller(const BrokerContext& context, absl::Status error) {
  if (context.listener != kExternalListener) return error;
  std::optional<LeaderHint> leader = LeaderOf(error);
  if (!leader.has_value() || leader->endpoint.empty()) return error;
  const image::ClusterImage image = context.table->image();
  const image::BrokerState* broker = image.FindBroker(leader->broker);
  if (broker == nullptr) {
    leader->endpoint.clear();
  } else if (const auto* external = broker->FindEndpoint(kExternalListener)) {
    leader->endpoint = JoinHostPort(external->host, external->port);
  }
  return WithLeader(std::move(error), *leader);
}

void NameAsClientEndpoints(
    google::protobuf::RepeatedPtrField<v1::BrokerInfo>* brokers) {
  for (v1::BrokerInfo& broker : *brokers) {
    for (v1::Endpoint& endpoint : *broker.mutable_endpoints()) {
      if (endpoint.listener() == kExternalListener)
        endpoint.set_listener(kClientListener);
    }
  }
}

}  // namespace barnabas::broker
