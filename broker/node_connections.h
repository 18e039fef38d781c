// NodeConnections: the calls of a BrokerCore to controllers and other brokers,
// on gRPC and on the sockets for replication.
//
// BrokerProcess creates it before the core, and destroys it after the core.
#ifndef BARNABAS_BROKER_NODE_CONNECTIONS_H_
#define BARNABAS_BROKER_NODE_CONNECTIONS_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "broker/broker_core.h"
#include "broker/cluster/controller_choice.h"
#include "broker/replication/peer_sockets.h"
#include "broker/routing/peer_calls.h"
#include "client/rpc/channel_pool.h"

namespace barnabas::broker {

class NodeConnections {
 public:
  // `groups` is the loop of the coordinator. `tls` may be null.
  NodeConnections(std::vector<std::string> controllers,
                  const std::shared_ptr<rpc::ChannelTls>& tls,
                  std::unique_ptr<PeerSockets> sockets,
                  std::shared_ptr<env::EventLoop> groups);

  BrokerCore::Network ForCore();
  rpc::ChannelPool* controller_channels() { return &controller_channels_; }
  ControllerChoice* controllers() { return &controllers_; }
  PeerSockets* sockets() { return sockets_.get(); }
  // Use it on the loop of the coordinator, or after that loop has stopped.
  PeerCalls* peer_calls() { return &peer_calls_; }

 private:
  void AlterPartitions(const std::string& endpoint,
                       const internal::v1::AlterPartitionsRequest& request,
                       IsrReporter::Answer answer);
  void CreateTopic(const char* name,
                   std::function<void(const absl::Status&)> done);

  const std::shared_ptr<env::EventLoop> groups_;

  // Records travel on other connections than metadata.
  rpc::ChannelPool controller_channels_;
  rpc::ChannelPool peer_channels_;
  ControllerChoice controllers_;
  const std::unique_ptr<PeerSockets> sockets_;
  PeerCalls peer_calls_{groups_, &peer_channels_};
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_NODE_CONNECTIONS_H_
