// LeaderLinks: the connections of this broker to the leaders that it copies
// partitions from.
//
// There is one stream for each leader. It is opened when the first partition
// wants to copy from there, and closed kIdleMax after the last one has stopped.
// A broken stream ends all its sessions (CopyEvents::OnDisconnected); the
// partitions then ask again, and the next stream is opened with a growing
// delay. Streams contain the epoch of this broker and are opened anew when it
// changes.
//
// A stream also breaks if its leader is silent for kSilenceMax. A part of a
// frame ends the silence, and an announced frame gets more time.
//
// Follow is thread-safe. Streams are managed on the given loop. The network
// loops of PeerSockets separate and check received batches, and pass them
// directly to the loops of the partitions. gRPC's threads do that only for a
// stream without a socket.
#ifndef BARNABAS_BROKER_REPLICATION_LEADER_LINKS_H_
#define BARNABAS_BROKER_REPLICATION_LEADER_LINKS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "broker/partition/replica_network.h"
#include "client/rpc/byte_stream.h"
#include "proto/types/ids.h"
#include "proto/types/units.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

class LeaderLinks final : public ReplicaNetwork {
 public:
  static constexpr int64_t kCreditBytes = 16 * kMiB;
  static constexpr absl::Duration kHeartbeat = absl::Milliseconds(500);
  static constexpr absl::Duration kSilenceMax = absl::Seconds(2);
  static constexpr absl::Duration kIdleMax = absl::Seconds(10);

  // Opens a stream to the peer listener at `endpoint`.
  using Dial = std::function<std::unique_ptr<rpc::ByteStream>(
      const std::string& endpoint, std::shared_ptr<env::EventLoop> loop,
      rpc::ByteStreamEvents* events, std::shared_ptr<rpc::ByteStreamTap> tap)>;

  struct Deps {
    BrokerId self;
    std::string cluster_id;
    std::shared_ptr<env::EventLoop> loop;
    Dial dial;
    uint64_t seed = 0;
  };

  explicit LeaderLinks(Deps deps);
  ~LeaderLinks() override;

  std::unique_ptr<CopySession> Follow(
      const CopySource& source, uint64_t session, env::EventLoop* loop,
      std::weak_ptr<CopyEvents> events) override;

  // The epoch of this broker's registration. Before it is set, no stream is
  // opened. Thread-safe.
  void SetEpoch(BrokerEpoch epoch);
  // Brokers to which no stream could be opened, or whose streams fall silent.
  // Thread-safe.
  std::vector<BrokerId> Unreachable() const;
  // Closes all streams. Call it on the loop before destroying this object.
  void Stop();

 private:
  class Link;
  class Session;
  struct Shared;

  const std::shared_ptr<Shared> shared_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REPLICATION_LEADER_LINKS_H_
