// Relay: runs the group members of a broker's Consume streams.
//
// The members share a few event loops and connections, which are created on
// first use. They reach all brokers, including this one, at the advertised
// addresses. Thread-safe.
#ifndef BARNABAS_BROKER_RELAY_RELAY_H_
#define BARNABAS_BROKER_RELAY_RELAY_H_

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "barnabas/v1/transactions.pb.h"
#include "client/rpc/channel_pool.h"
#include "metadata/access/caller.h"
#include "proto/types/ids.h"
#include "storage/env/loop_watch.h"
#include "storage/env/thread_event_loop.h"

namespace barnabas::broker {

class RelayClient;
class RelayedConsumer;

// Commits outputs and offsets in one transaction, as TransactionWriter::Write.
// The callbacks may run on any thread.
using WriteOutputs = std::function<void(
    const v1::WriteRequest&, std::function<bool()> keep_waiting,
    std::function<void(absl::Status)> done)>;

class Relay {
 public:
  Relay(BrokerId self, const env::Clock* clock,
        std::shared_ptr<rpc::ChannelTls> tls, env::LoopWatch* loop_watch)
      : self_(self),
        clock_(clock),
        tls_(std::move(tls)),
        loop_watch_(loop_watch) {}
  ~Relay() { Stop(); }

  // `endpoint` is the client address of this broker.
  void Start(std::string endpoint, std::string peer_endpoint = "",
             std::shared_ptr<rpc::ChannelTls> peer_tls = nullptr);
  // Call it when the cluster has level 10. Later consumers call the peer
  // listeners and name their caller. Earlier ones end with UNAVAILABLE.
  void UsePeerListeners();
  // Lets all members commit and leave, which takes a few seconds at most. Call
  // it while the broker still serves, because it may be their coordinator.
  void Stop();

  // Returns the consumer for a new stream; it exists until the stream ends.
  // OVERLOADED at kRelayedConsumersMax, BROKER_NOT_AVAILABLE before Start and
  // after Stop. `write` is set for a Process stream.
  absl::StatusOr<std::shared_ptr<RelayedConsumer>> Add(
      const access::Caller& caller, std::shared_ptr<RelayClient> client,
      WriteOutputs write = nullptr);

 private:
  const BrokerId self_;
  const env::Clock* const clock_;
  // Null for plaintext.
  const std::shared_ptr<rpc::ChannelTls> tls_;
  env::LoopWatch* const loop_watch_;

  absl::Mutex mutex_;
  // Empty while no streams are accepted.
  std::string endpoint_ ABSL_GUARDED_BY(mutex_);
  std::string peer_endpoint_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<rpc::ChannelTls> peer_tls_ ABSL_GUARDED_BY(mutex_);
  bool uses_peers_ ABSL_GUARDED_BY(mutex_) = false;
  // The key of a consumer determines those of its loop and its connections.
  std::map<size_t, std::shared_ptr<RelayedConsumer>> consumers_
      ABSL_GUARDED_BY(mutex_);
  std::map<size_t, std::shared_ptr<env::ThreadEventLoop>> loops_
      ABSL_GUARDED_BY(mutex_);
  std::map<size_t, std::shared_ptr<rpc::ChannelPool>> channels_
      ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_RELAY_RELAY_H_
