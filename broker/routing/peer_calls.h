// PeerCalls: the streams on which this broker sends the calls of its PeerRouter
// to the peer listeners of other brokers.
//
// There is one stream to each broker, opened on first use. The calls of one
// turn of the loop share a message. All methods must be called on the loop.
#ifndef BARNABAS_BROKER_ROUTING_PEER_CALLS_H_
#define BARNABAS_BROKER_ROUTING_PEER_CALLS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "broker/peer/peer_router.h"
#include "client/rpc/channel_pool.h"

namespace barnabas::broker {

class PeerCalls final : public PeerNetwork {
 public:
  // `channels` must outlive this object.
  PeerCalls(std::shared_ptr<env::EventLoop> loop, rpc::ChannelPool* channels)
      : loop_(std::move(loop)), channels_(channels) {}

  void Send(BrokerId broker, const std::string& endpoint,
            transaction::Call call, TransactionDone done) override;
  void Forget(BrokerId broker, uint64_t number) override;
  // Cancels the streams.
  void Stop() { links_.clear(); }

 private:
  class Link;

  const std::shared_ptr<env::EventLoop> loop_;
  rpc::ChannelPool* const channels_;
  std::map<BrokerId, std::shared_ptr<Link>> links_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_PEER_CALLS_H_
