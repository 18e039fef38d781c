// PeerLink: the connection from this controller to another one.
//
// It connects, exchanges hellos and transmits frames in both directions. When
// the connection breaks, it reconnects with backoff. Both sides send pings when
// idle, and silence ends the connection. While there is no connection, frames
// are dropped. QuorumPeers has one link for each peer.
//
// Everything runs on the loop. Events are never delivered from within a method,
// nor after destruction. The reason for a missing connection is logged when it
// changes. At most kPendingMax frames wait to be written.
#ifndef BARNABAS_CONTROLLER_SERVICE_PEER_LINK_H_
#define BARNABAS_CONTROLLER_SERVICE_PEER_LINK_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/raft.pb.h"
#include "client/rpc/byte_stream.h"
#include "client/rpc/channel_pool.h"
#include "controller/service/peer_hello.h"
#include "metadata/image/features.h"
#include "metadata/raft/voter_set.h"
#include "storage/env/event_loop.h"

namespace barnabas::controller {

class PeerLinkEvents {
 public:
  virtual ~PeerLinkEvents() = default;

  virtual void OnLinkMessage(const raft::ReplicaKey& peer,
                             const internal::v1::RaftMessage& message) = 0;
  virtual void OnLinkPing(const raft::ReplicaKey& peer,
                          const internal::v1::PeerPing& ping) {}
  virtual void OnLinkBroken(const raft::Voter& peer) = 0;
};

class PeerLink final : public rpc::ByteStreamEvents {
 public:
  static constexpr size_t kPendingMax = 1024;
  // Interval of pings, and the silence after which the connection ends.
  static constexpr absl::Duration kPing = absl::Milliseconds(500);
  static constexpr absl::Duration kSilenceMax = absl::Seconds(3);

  // All must outlive the link.
  struct Deps {
    std::shared_ptr<env::EventLoop> loop;
    rpc::ChannelPool* channels = nullptr;
    PeerIdentity self;
    PeerLinkEvents* events = nullptr;
    uint64_t seed = 0;
  };

  PeerLink(const Deps& deps, const raft::Voter& peer);
  ~PeerLink() override;

  const raft::Voter& peer() const { return peer_; }
  bool connected() const { return connected_; }
  // Feature levels that the peer supports; nullopt while it is not connected.
  std::optional<image::FeatureRanges> features() const {
    if (!connected_) return std::nullopt;
    return features_;
  }
  // What the peer reports about its certificates; empty while it is not
  // connected.
  const std::string& certificate_fault() const { return certificate_fault_; }
  // Returns false if the frame was dropped.
  bool Send(const internal::v1::PeerFrame& frame);
  // The peer is known to be running. Reconnects at once instead of waiting for
  // the backoff or for an attempt that hangs.
  void ReconnectNow();

  void OnMessage(grpc::ByteBuffer message) override;
  void OnWritten() override {}
  void OnClosed(const absl::Status& status) override;

 private:
  void Dial();
  void Write(internal::v1::PeerFrame frame);
  void WriteHeartbeat();
  absl::Status Take(const internal::v1::PeerFrame& frame);
  absl::Status OnHello(const internal::v1::PeerHello& hello);
  void LogFailure(const absl::Status& status);
  void CancelTimers();

  const Deps deps_;
  const raft::Voter peer_;
  const std::string endpoint_;

  std::unique_ptr<rpc::ByteStream> stream_;
  bool connected_ = false;
  image::FeatureRanges features_;
  std::string certificate_fault_;
  // Failed attempts since the last connection.
  int attempt_ = 0;
  // Monotonic time.
  absl::Duration heard_;
  absl::Duration last_sent_;
  std::string last_error_;
  env::TimerId heartbeat_timer_ = 0;
  env::TimerId retry_timer_ = 0;
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_PEER_LINK_H_
