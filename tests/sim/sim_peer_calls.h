// SimPeerCalls: the calls of transactions and queues from one run of a broker
// to the others.
//
// It loses calls and answers on cut links. It delays some calls for seconds,
// and delivers some twice, unless their sender never repeats them. It
// acknowledges the markers of some ids without delivering them, as a
// participant does that loses committed records later.
#ifndef BARNABAS_TESTS_SIM_SIM_PEER_CALLS_H_
#define BARNABAS_TESTS_SIM_SIM_PEER_CALLS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "broker/peer/peer_router.h"
#include "tests/sim/broker_node.h"

namespace barnabas::sim {

// The beginning of these ids.
inline constexpr char kIdWithLostMarkers[] = "lost-";

class SimPeerCalls final : public broker::PeerNetwork {
 public:
  // `loop` is that of the sender's coordinator.
  SimPeerCalls(const BrokerWorld* world, BrokerId self, env::EventLoop* loop)
      : world_(world), self_(self), loop_(loop) {}

  void Send(BrokerId broker, const std::string& endpoint,
            transaction::Call call, broker::TransactionDone done) override;
  void Forget(BrokerId, uint64_t number) override { waiting_->erase(number); }

 private:
  const BrokerWorld* const world_;
  const BrokerId self_;
  env::EventLoop* const loop_;
  // Answers refer to it weakly.
  const std::shared_ptr<std::map<uint64_t, broker::TransactionDone>> waiting_ =
      std::make_shared<std::map<uint64_t, broker::TransactionDone>>();
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_SIM_PEER_CALLS_H_
