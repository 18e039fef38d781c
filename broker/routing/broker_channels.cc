#include "broker/routing/broker_channels.h"

#include "broker/requests/broker_context.h"
#include "metadata/image/features.h"
#include "proto/types/host_port.h"

namespace barnabas::broker {

BrokerRoute RouteTo(const image::ClusterImage& image, const LeaderHint& leader,
                    const access::Caller& caller) {
  if (!image::HasAccessRules(image)) return {leader.broker, leader.endpoint};
  const image::BrokerState* const broker = image.FindBroker(leader.broker);
  const image::BrokerEndpoint* const peer =
      broker == nullptr ? nullptr : broker->FindEndpoint(kPeerListener);
  return {
      leader.broker,
      peer == nullptr ? leader.endpoint : JoinHostPort(peer->host, peer->port),
      access::ToHeader(caller)};
}

}  // namespace barnabas::broker
