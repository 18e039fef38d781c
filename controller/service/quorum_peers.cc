#include "controller/service/quorum_peers.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <utility>

#include "client/rpc/status_bridge.h"
#include "controller/quorum/message_codec.h"
#include "controller/service/peer_link.h"
#include "controller/service/peer_session.h"
#include "metadata/image/history.h"
#include "proto/types/error.h"

namespace barnabas::controller {
namespace {

// Several times the longest interval in which a peer tries to connect.
constexpr absl::Duration kExpectationAgeMax = absl::Seconds(10);

absl::Status PeersStopping() {
  return MakeError(ErrorCode::kShuttingDown, "this controller is stopping",
                   "reconnect later");
}

// Refuses a stream, on gRPC's thread.
class RefusedPeer final : public PeerReactor {
 public:
  explicit RefusedPeer(const absl::Status& status) {
    Finish(rpc::ToGrpc(status));
  }
  void OnDone() override { delete this; }
};

class StreamPeers final : public QuorumPeers,
                          public PeerLinkEvents,
                          public PeerSessionEvents {
 public:
  explicit StreamPeers(const Deps& deps)
      : deps_(deps), probe_(deps.loop.get(), deps.workers, deps.connect) {}

  void Start(quorum::PeerEvents* events) override { events_ = events; }
  void SetPeers(const std::vector<raft::Voter>& peers) override;
  void Send(raft::Message message) override;
  std::optional<image::FeatureRanges> FeaturesOf(
      const raft::ReplicaKey& peer) const override {
    const auto link = links_.find(peer);
    if (link == links_.end()) return std::nullopt;
    return link->second->features();
  }
  std::string CertificateFaultOf(const raft::ReplicaKey& node) const override {
    if (node == deps_.self.key && deps_.certificate_fault != nullptr) {
      return deps_.certificate_fault();
    }
    const auto link = links_.find(node);
    return link == links_.end() ? "" : link->second->certificate_fault();
  }
  std::optional<Uuid> OtherDirectoryExpected() const override {
    if (deps_.loop->clock().Monotonic() > expected_until_) return std::nullopt;
    return expected_directory_;
  }
  void Stop() override;

  PeerReactor* Peer(grpc::CallbackServerContext* context) override;

  void OnLinkMessage(const raft::ReplicaKey& peer,
                     const internal::v1::RaftMessage& message) override {
    Receive(peer, message);
  }
  void OnLinkPing(const raft::ReplicaKey& peer,
                  const internal::v1::PeerPing& ping) override {
    if (!stopped_ && deps_.on_ping != nullptr) deps_.on_ping(peer, ping);
  }
  void OnLinkBroken(const raft::Voter& peer) override;

  absl::Status OnSessionOpened(
      const std::shared_ptr<PeerSession>& session) override;
  void OnOtherDirectoryExpected(const Uuid& directory) override {
    expected_directory_ = directory;
    expected_until_ = deps_.loop->clock().Monotonic() + kExpectationAgeMax;
  }
  void FillPing(internal::v1::PeerPing& ping) override {
    ping.set_wall_ms(deps_.loop->clock().WallMs());
    ping.set_restored(deps_.restored != nullptr && deps_.restored());
    const image::ClusterImage image = Committed();
    if (image.version() < LogIndex(0)) return;
    *ping.mutable_position() = image::PositionOf(image);
  }
  void OnSessionMessage(const raft::ReplicaKey& peer,
                        const internal::v1::RaftMessage& message) override {
    Receive(peer, message);
  }
  void OnSessionClosed(const std::shared_ptr<PeerSession>& session) override;

 private:
  void Receive(const raft::ReplicaKey& peer,
               const internal::v1::RaftMessage& message);
  image::ClusterImage Committed() const {
    return deps_.image == nullptr ? image::ClusterImage() : deps_.image();
  }
  // Checks whether the process of a peer has ended.
  void Look(const raft::Voter& peer);

  const Deps deps_;
  NodeDownProbe probe_;
  // Number of accepted streams that are open.
  std::atomic<int32_t> open_ = 0;

  // Accessed on the loop only.
  quorum::PeerEvents* events_ = nullptr;
  std::map<raft::ReplicaKey, std::unique_ptr<PeerLink>> links_;
  std::map<raft::ReplicaKey, std::shared_ptr<PeerSession>> sessions_;
  std::optional<Uuid> expected_directory_;
  absl::Duration expected_until_;
  bool stopped_ = false;
};

void StreamPeers::SetPeers(const std::vector<raft::Voter>& peers) {
  if (stopped_) return;
  std::map<raft::ReplicaKey, std::unique_ptr<PeerLink>> links;
  for (const raft::Voter& peer : peers) {
    std::unique_ptr<PeerLink>& link = links[peer.key];
    const auto found = links_.find(peer.key);
    if (found != links_.end() && found->second->peer() == peer) {
      link = std::move(found->second);
      continue;
    }
    PeerLink::Deps deps;
    deps.loop = deps_.loop;
    deps.channels = deps_.channels;
    deps.self = deps_.self;
    deps.events = this;
    deps.seed = deps_.seed + static_cast<uint64_t>(peer.key.id.value());
    link = std::make_unique<PeerLink>(deps, peer);
  }
  // One of the removed links may be the caller, so they are destroyed later.
  auto retired = std::make_shared<decltype(links_)>(std::move(links_));
  deps_.loop->PostAlways([retired] { retired->clear(); });
  links_ = std::move(links);
}

void StreamPeers::Send(raft::Message message) {
  if (stopped_) return;
  internal::v1::PeerFrame frame;
  *frame.mutable_message() = quorum::ToProto(message);
  const image::ClusterImage committed = Committed();
  internal::v1::MetadataHistory& position =
      *frame.mutable_message()->mutable_position() =
          image::PositionOf(committed);
  // A follower that is still in an earlier span must be able to check that one.
  if (frame.message().has_append_request() && !position.spans().empty() &&
      frame.message().append_request().previous().index() <
          position.spans(0).begin()) {
    position = image::HistoryOf(committed);
  }
  const auto link = links_.find(message.to);
  if (link != links_.end() && link->second->Send(frame)) return;
  const auto session = sessions_.find(message.to);
  // Dropped without a connection, because Raft repeats its messages.
  if (session != sessions_.end()) session->second->Send(std::move(frame));
}

void StreamPeers::Receive(const raft::ReplicaKey& peer,
                          const internal::v1::RaftMessage& message) {
  if (stopped_ || events_ == nullptr) return;
  if (deps_.admits != nullptr && !deps_.admits(peer.id, message)) return;
  const absl::StatusOr<raft::Message> read =
      quorum::FromProto(message, peer, deps_.self.key);
  if (read.ok()) events_->OnPeerMessage(*read);
}

void StreamPeers::OnLinkBroken(const raft::Voter& peer) {
  if (stopped_ || events_ == nullptr) return;
  const raft::ReplicaKey key = peer.key;
  // Reported in a separate task, because the owner may change the peers.
  deps_.loop->PostAlways([this, key] {
    if (!stopped_) events_->OnPeerLost(key, /*gone=*/false);
  });
  Look(peer);
}

void StreamPeers::Look(const raft::Voter& peer) {
  probe_.Look(peer.host, peer.port, [this, key = peer.key] {
    if (!stopped_) events_->OnPeerLost(key, /*gone=*/true);
  });
}

PeerReactor* StreamPeers::Peer(grpc::CallbackServerContext* context) {
  if (open_.fetch_add(1) >= kSessionsMax) {
    --open_;
    return new RefusedPeer(
        MakeError(ErrorCode::kOverloaded,
                  "too many controllers are connected to this one",
                  "barnabas quorum describe"));
  }
  auto session = std::make_shared<PeerSession>(
      PeerSession::Deps{deps_.loop, deps_.self, this, deps_.certificate_fault},
      rpc::CallerIdentity(context));
  session->Begin();
  return session.get();
}

absl::Status StreamPeers::OnSessionOpened(
    const std::shared_ptr<PeerSession>& session) {
  if (stopped_) return PeersStopping();
  std::shared_ptr<PeerSession>& newest = sessions_[*session->peer()];
  if (newest != nullptr) {
    newest->End(MakeError(ErrorCode::kSessionExpired,
                          "the controller has opened another stream",
                          "use the newer one"));
  }
  newest = session;
  // A peer that connects is running, so connect to it without waiting.
  const auto link = links_.find(*session->peer());
  if (link != links_.end()) {
    deps_.loop->PostAlways([this, key = link->first] {
      const auto found = links_.find(key);
      if (!stopped_ && found != links_.end()) found->second->ReconnectNow();
    });
  }
  return absl::OkStatus();
}

void StreamPeers::OnSessionClosed(const std::shared_ptr<PeerSession>& session) {
  --open_;
  if (!session->peer().has_value()) return;
  const auto found = sessions_.find(*session->peer());
  if (found == sessions_.end() || found->second != session) return;
  sessions_.erase(found);
  // The link in the other direction may already be broken, so this may be the
  // only sign.
  const auto link = links_.find(*session->peer());
  if (!stopped_ && events_ != nullptr && link != links_.end()) {
    Look(link->second->peer());
  }
}

void StreamPeers::Stop() {
  stopped_ = true;
  probe_.Stop();
  links_.clear();
  for (auto& [key, session] : sessions_) session->End(PeersStopping());
  sessions_.clear();
}

}  // namespace

std::unique_ptr<QuorumPeers> QuorumPeers::Make(const Deps& deps) {
  return std::make_unique<StreamPeers>(deps);
}

}  // namespace barnabas::controller
