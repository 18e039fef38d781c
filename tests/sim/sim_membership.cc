#include "tests/sim/sim_membership.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "metadata/image/cluster_delta.h"
#include "metadata/image/features.h"

namespace barnabas::sim {
namespace {

constexpr absl::Duration kBeat = absl::Milliseconds(500);
// After this time without a reply, the broker registers again.
constexpr absl::Duration kControllerSilenceMax = absl::Milliseconds(1250);
// Interval for checking the committed end, and the longest time for a response.
constexpr absl::Duration kLook = absl::Milliseconds(50);
constexpr int64_t kFeedBytes = 4096;

}  // namespace

// The controller's side of the session. It may exist longer than either side.
class SimMembership::Sink final : public controller::SessionSink {
 public:
  explicit Sink(std::weak_ptr<SimMembership> owner)
      : owner_(std::move(owner)) {}

  void Send(const internal::v1::BrokerSessionResponse& message) override {
    const std::shared_ptr<SimMembership> owner = owner_.lock();
    if (owner == nullptr || owner->sink_.get() != this) return;
    if (owner->IsCutFrom(*owner->node_)) return;
    if (message.has_failed()) ended_ = true;
    if (message.has_registered()) {
      epoch_ = BrokerEpoch(message.registered().broker_epoch());
      owner->deps_.checker->OnRegistered(owner->identity_.id,
                                         owner->identity_.incarnation, *epoch_);
    }
    if (message.reply().may_stop()) {
      owner->deps_.checker->OnMayStop(owner->identity_.id,
                                      owner->node_->driver().image());
    }
    owner->deps_.loop->PostAlways(owner->Guarded(
        [self = owner.get(), message] { self->Receive(message); }));
  }
  void End(const absl::Status&) override { ended_ = true; }

  void SetSession(active::SessionId session) { session_ = session; }
  const std::optional<active::SessionId>& session() const { return session_; }
  const std::optional<BrokerEpoch>& epoch() const { return epoch_; }
  bool ended() const { return ended_; }

 private:
  const std::weak_ptr<SimMembership> owner_;
  std::optional<active::SessionId> session_;
  std::optional<BrokerEpoch> epoch_;
  bool ended_ = false;
};

SimMembership::SimMembership(Deps deps, const Identity& identity, Owner* owner)
    : deps_(std::move(deps)), identity_(identity), owner_(owner) {}

void SimMembership::Start() {
  Tick();
  Follow();
}

void SimMembership::Close() { Drop(/*process_ended=*/true); }

bool SimMembership::Attached() const {
  return sink_ != nullptr && !sink_->ended() && node_->up() &&
         node_->lives() == node_life_;
}

void SimMembership::Drop(bool process_ended) {
  const bool attached = Attached();
  const std::shared_ptr<Sink> sink = std::exchange(sink_, nullptr);
  ControllerNode* const node = std::exchange(node_, nullptr);
  if (!attached || IsCutTo(*node)) return;
  controller::ActiveDriver* const driver = &node->driver();
  node->loop().PostAlways([driver, sink, process_ended] {
    if (!sink->session().has_value()) return;
    driver->CloseSession(*sink->session(), active::Evidence::kStreamEnded);
    if (!process_ended) return;
    driver->CloseSession(*sink->session(), active::Evidence::kProcessGone);
  });
}

void SimMembership::Tick() {
  ControllerNode* const leader = deps_.leader();
  const absl::Duration now = deps_.loop->clock().Monotonic();
  if (!Attached() || node_ != leader ||
      now - last_received_ > kControllerSilenceMax) {
    Drop(/*process_ended=*/false);
  }
  if (sink_ != nullptr) {
    HeartbeatNow();
  } else if (leader != nullptr) {
    Register(leader);
  }
  deps_.loop->After(kBeat, Guarded([this] { Tick(); }));
}

void SimMembership::Register(ControllerNode* node) {
  node_ = node;
  node_life_ = node->lives();
  sink_ = std::make_shared<Sink>(weak_from_this());
  last_received_ = deps_.loop->clock().Monotonic();
  if (IsCutTo(*node)) return;
  internal::v1::RegisterBroker frame;
  frame.set_cluster_id(deps_.cluster.ToString());
  frame.set_broker_id(identity_.id.value());
  image::WriteRanges(image::UnderstoodFeatures(), *frame.mutable_features());
  frame.set_incarnation_id(
      Uuid::FromRandom(static_cast<uint64_t>(identity_.id.value()),
                       identity_.incarnation)
          .ToString());
  frame.set_directory_id(identity_.directory.ToString());
  if (identity_.previous_epoch.has_value()) {
    frame.set_previous_epoch(identity_.previous_epoch->value());
    deps_.checker->OnCleanStart(frame.incarnation_id());
  }
  frame.set_version("sim");
  for (const char* const listener : {"client", "peer"}) {
    internal::v1::BrokerEndpoint* const endpoint = frame.add_endpoints();
    endpoint->set_listener(listener);
    endpoint->set_host(absl::StrCat("broker-", identity_.id.value()));
    endpoint->set_port(9292);
  }
  controller::ActiveDriver* const driver = &node->driver();
  node->loop().PostAlways([driver, frame, sink = sink_] {
    sink->SetSession(driver->OpenSession(sink, frame));
  });
}

void SimMembership::HeartbeatNow() {
  if (!Attached() || !sink_->epoch().has_value() || IsCutTo(*node_)) return;
  internal::v1::BrokerHeartbeat frame;
  owner_->FillHeartbeat(frame);
  frame.set_broker_epoch(sink_->epoch()->value());
  controller::ActiveDriver* const driver = &node_->driver();
  node_->loop().PostAlways([driver, frame, sink = sink_] {
    if (!sink->ended()) driver->Heartbeat(*sink->session(), frame);
  });
}

void SimMembership::Receive(
    const internal::v1::BrokerSessionResponse& message) {
  last_received_ = deps_.loop->clock().Monotonic();
  if (message.has_registered()) {
    epoch_ = BrokerEpoch(message.registered().broker_epoch());
    owner_->OnRegistered(*epoch_);
    HeartbeatNow();
  }
  // The owner may destroy this object.
  if (message.has_reply()) owner_->OnReply(message.reply());
}

void SimMembership::Follow() {
  deps_.loop->After(kLook, Guarded([this] { Follow(); }));
  if (source_ == nullptr || !source_->up() || IsCutFrom(*source_)) {
    source_ = deps_.any();
  }
  if (!source_->up() || IsCutFrom(*source_) || IsCutTo(*source_)) return;
  ControllerNode* const source = source_;
  const int64_t life = source->lives();
  // Runs on the controller's loop, like the service. The response returns with
  // a delay.
  source->loop().PostAlways(Guarded([this, source, life] {
    auto fed = std::make_shared<Fed>(Feed(source, image_.version().Next()));
    deps_.loop->PostAlways(Guarded([this, source, life, fed] {
      const bool same =
          source == source_ && source->up() && source->lives() == life;
      if (same) Take(*fed);
    }));
  }));
}

// Works like MetadataFeeds.
SimMembership::Fed SimMembership::Feed(ControllerNode* node, LogIndex next) {
  Fed fed;
  quorum::MetadataQuorum& quorum = node->quorum();
  const LogIndex end = quorum.committed_end();
  if (!node->driver().ready() || next > end) {
    fed.wrong_controller = true;
    return fed;
  }
  if (next < quorum.log_start()) {
    fed.snapshot = node->driver().image();
    return fed;
  }
  if (next == end) return fed;
  const auto entries = quorum.Read(next, kFeedBytes);
  if (!entries.ok()) {
    fed.wrong_controller = true;
    return fed;
  }
  for (const quorum::QuorumEntry& entry : *entries) {
    active::Committed committed{entry.offset, entry.term, {}};
    if (committed.entry.ParseFromString(entry.value)) {
      fed.entries.push_back(std::move(committed));
    }
  }
  return fed;
}

void SimMembership::Take(const Fed& fed) {
  if (fed.wrong_controller) {
    source_ = nullptr;
    return;
  }
  const BrokerId id = identity_.id;
  if (fed.snapshot.has_value()) {
    if (fed.snapshot->version() <= image_.version()) return;
    image_ = *fed.snapshot;
    deps_.checker->OnFollowedSnapshot(id, image_);
    return owner_->OnImage();
  }
  const LogIndex before = image_.version();
  for (const active::Committed& entry : fed.entries) {
    // The same entries were requested twice before the first response.
    if (entry.offset <= image_.version()) continue;
    if (entry.offset != image_.version().Next()) {
      return deps_.checker->Break(absl::StrCat(
          "R19: broker ", id.value(), " is told of ", entry.offset.value(),
          " after ", image_.version().value()));
    }
    image::ClusterDelta delta(image_);
    const absl::Status replayed =
        delta.Replay(entry.entry, entry.offset, entry.term);
    if (!replayed.ok()) {
      return deps_.checker->Break(absl::StrCat(
          "R19: broker ", id.value(), ": ", std::string(replayed.message())));
    }
    image_ = delta.Apply();
    deps_.checker->OnFollowed(id, entry, image_);
  }
  if (image_.version() != before) owner_->OnImage();
}

}  // namespace barnabas::sim
