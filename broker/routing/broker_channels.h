// BrokerChannels: the connections on which a broker passes calls to others.
//
// From level 10 on, a call goes to the peer listener and names its caller, whom
// the other broker checks again. Below that level it goes to the client
// listener. Thread-safe.
#ifndef BARNABAS_BROKER_ROUTING_BROKER_CHANNELS_H_
#define BARNABAS_BROKER_ROUTING_BROKER_CHANNELS_H_

#include <grpcpp/client_context.h>

#include <memory>
#include <string>

#include "client/rpc/channel_pool.h"
#include "metadata/access/caller.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/error.h"

namespace barnabas::broker {

// For the two kinds of listeners of other brokers; null for plaintext.
struct BrokerTls {
  std::shared_ptr<rpc::ChannelTls> to_clients;
  std::shared_ptr<rpc::ChannelTls> to_peers;
};

struct BrokerRoute {
  BrokerId broker;
  std::string endpoint = {};
  // The value of access::kCallerHeader. Empty for a client listener.
  std::string header = {};

  void AddHeaderTo(grpc::ClientContext* call) const {
    if (!header.empty()) call->AddMetadata(access::kCallerHeader, header);
  }
};

// `leader` names the client listener.
BrokerRoute RouteTo(const image::ClusterImage& image, const LeaderHint& leader,
                    const access::Caller& caller);

class BrokerChannels {
 public:
  explicit BrokerChannels(const BrokerTls& tls)
      : clients_("barnabas-broker", tls.to_clients),
        peers_("barnabas-broker", tls.to_peers) {}

  std::shared_ptr<grpc::Channel> Get(const BrokerRoute& route) {
    return (route.header.empty() ? clients_ : peers_).Get(route.endpoint);
  }

 private:
  rpc::ChannelPool clients_;
  rpc::ChannelPool peers_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_BROKER_CHANNELS_H_
