// QuorumPeers: the PeerNetwork of real controllers, with gRPC streams.
//
// It connects to every peer (PeerLink) and accepts the streams that peers open
// (PeerSession). Messages use the own link, or the peer's stream if there is no
// link, for example to a joining controller that no leader has announced yet.
// When a link breaks, NodeDownProbe checks whether the peer is still running,
// so a leader that ended is replaced at once.
//
// Messages and pings carry the position of the sender's metadata.
//
// Open is called on gRPC's threads; everything else runs on the loop. Only the
// latest stream of each peer is used. Messages that cannot be sent are dropped.
// A stream with an invalid hello ends with the error of CheckHello, and one
// beyond kSessionsMax with OVERLOADED.
#ifndef BARNABAS_CONTROLLER_SERVICE_QUORUM_PEERS_H_
#define BARNABAS_CONTROLLER_SERVICE_QUORUM_PEERS_H_

#include <grpcpp/support/server_callback.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "barnabas/internal/v1/raft.grpc.pb.h"
#include "client/rpc/channel_pool.h"
#include "controller/quorum/peer_network.h"
#include "controller/service/node_down_probe.h"
#include "controller/service/peer_hello.h"
#include "metadata/image/features.h"
#include "storage/env/event_loop.h"

namespace barnabas::controller {

class QuorumPeers : public quorum::PeerNetwork,
                    public internal::v1::Quorum::CallbackService {
 public:
  static constexpr int32_t kSessionsMax = 64;

  // All must outlive this object, whose streams end with the listener.
  struct Deps {
    std::shared_ptr<env::EventLoop> loop;
    env::WorkerPool* workers = nullptr;
    rpc::ChannelPool* channels = nullptr;
    NodeDownProbe::Connect connect;
    PeerIdentity self;
    uint64_t seed = 0;
    // Returns what is wrong with the certificates, or an empty text. May be
    // null.
    std::function<std::string()> certificate_fault = nullptr;
    // Returns the committed metadata. May be null.
    std::function<image::ClusterImage()> image = nullptr;
    // Called twice a second for each connected peer. May be null.
    std::function<void(const raft::ReplicaKey&, const internal::v1::PeerPing&)>
        on_ping = nullptr;
    // Returns whether a message is passed to Raft. May be null.
    std::function<bool(NodeId, const internal::v1::RaftMessage&)> admits =
        nullptr;
    // See PeerPing.restored. May be null.
    std::function<bool()> restored = nullptr;
  };

  static std::unique_ptr<QuorumPeers> Make(const Deps& deps);

  // Feature levels that a peer supports; nullopt while it is not connected.
  virtual std::optional<image::FeatureRanges> FeaturesOf(
      const raft::ReplicaKey& peer) const = 0;

  // What is wrong with the certificates of a connected peer or of this
  // controller, or an empty text.
  virtual std::string CertificateFaultOf(
      const raft::ReplicaKey& node) const = 0;

  // The directory that another controller has recently expected at this address
  // with this node id, if it is not the own one.
  virtual std::optional<Uuid> OtherDirectoryExpected() const = 0;

  // Closes all connections. Nothing is sent or reported after this.
  virtual void Stop() = 0;
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_QUORUM_PEERS_H_
