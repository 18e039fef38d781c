#include "controller/service/controller_services.h"

#include <atomic>

#include "barnabas/internal/v1/controller.grpc.pb.h"
#include "client/serving/gate.h"
#include "controller/service/admin_services.h"
#include "controller/service/broker_sessions.h"
#include "controller/service/change_audit.h"
#include "controller/service/change_log.h"
#include "controller/service/cluster_admin_service.h"
#include "controller/service/discovery_service.h"
#include "controller/service/health_gauges.h"
#include "controller/service/history_guard.h"
#include "controller/service/lost_records.h"
#include "controller/service/metadata_feeds.h"
#include "controller/service/metadata_watches.h"
#include "controller/service/node_down_probe.h"
#include "controller/service/quorum_admin_service.h"
#include "controller/service/recovery_service.h"
#include "controller/service/schema_store_service.h"
#include "controller/service/security_service.h"
#include "controller/service/unary_answers.h"
#include "proto/types/host_port.h"
#include "storage/env/net/connect_probe.h"

namespace barnabas::controller {
namespace {

// barnabas.internal.v1.Controller: the calls from brokers.
class ControllerService final
    : public internal::v1::Controller::CallbackService {
 public:
  ControllerService(env::EventLoop* loop, ActiveDriver* driver,
                    HistoryGuard* guard, BrokerSessions* sessions,
                    MetadataFeeds* feeds)
      : loop_(loop),
        driver_(driver),
        guard_(guard),
        sessions_(sessions),
        feeds_(feeds) {}

  BrokerSessions::Reactor* BrokerSession(
      grpc::CallbackServerContext* context) override {
    return sessions_->Open(rpc::CallerIdentity(context));
  }

  MetadataFeeds::Reactor* FollowMetadata(
      grpc::CallbackServerContext* context,
      const internal::v1::FollowMetadataRequest* request) override {
    return feeds_->Open(*request, rpc::CallerIdentity(context));
  }

  grpc::ServerUnaryReactor* AllocateProducerIds(
      grpc::CallbackServerContext* context,
      const internal::v1::AllocateProducerIdsRequest* request,
      internal::v1::AllocateProducerIdsResponse* response) override {
    grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
    const absl::Status allowed =
        rpc::CheckCallerIsNode(context, request->broker_id());
    if (!allowed.ok()) {
      reactor->Finish(rpc::ToGrpc(allowed));
      return reactor;
    }
    // A broker that has run since before a restore still has a valid epoch, and
    // would get ids for the second time (I7).
    loop_->PostAlways([this, reactor, request, response] {
      const absl::Status current =
          driver_->leading()
              ? guard_->CheckBroker(BrokerId(request->broker_id()),
                                    request->origin())
              : driver_->core().CheckReady();
      if (!current.ok()) return reactor->Finish(rpc::ToGrpc(current));
      driver_->Submit(*request, FinishWith(reactor, response));
    });
    return reactor;
  }

  grpc::ServerUnaryReactor* AlterPartitions(
      grpc::CallbackServerContext* context,
      const internal::v1::AlterPartitionsRequest* request,
      internal::v1::AlterPartitionsResponse* response) override {
    return SubmitAsBroker(context, request, response);
  }

  grpc::ServerUnaryReactor* CreateOffsetsTopic(
      grpc::CallbackServerContext* context,
      const internal::v1::CreateOffsetsTopicRequest* request,
      internal::v1::CreateOffsetsTopicResponse* response) override {
    return SubmitWrite(driver_, context, request, response);
  }

 private:
  // Submits a request if the caller is the broker that it names.
  template <typename Request, typename Response>
  grpc::ServerUnaryReactor* SubmitAsBroker(grpc::CallbackServerContext* context,
                                           const Request* request,
                                           Response* response) {
    const absl::Status allowed =
        rpc::CheckCallerIsNode(context, request->broker_id());
    if (allowed.ok()) return SubmitWrite(driver_, context, request, response);
    grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
    reactor->Finish(rpc::ToGrpc(allowed));
    return reactor;
  }

  env::EventLoop* const loop_;
  ActiveDriver* const driver_;
  HistoryGuard* const guard_;
  BrokerSessions* const sessions_;
  MetadataFeeds* const feeds_;
};

class RunningControllerServices final : public ControllerServices {
 public:
  explicit RunningControllerServices(const Deps& deps)
      : driver_(deps.driver),
        peers_(deps.peers),
        probe_(deps.loop, deps.workers, env::ProbeConnect),
        guard_({deps.loop, deps.driver, deps.quorum, deps.self.id,
                deps.cluster_id, deps.workers, deps.restore}),
        sessions_(deps.loop, deps.driver, &probe_, &guard_),
        feeds_({deps.loop, deps.workers, deps.driver, deps.quorum, &guard_}),
        watches_(deps.loop, deps.driver),
        controller_(deps.loop, deps.driver, &guard_, &sessions_, &feeds_),
        topics_(deps.driver),
        config_(deps.driver),
        discovery_({deps.loop, deps.driver, &watches_, deps.self.id,
                    deps.cluster_id, deps.started_ms}),
        mirrors_(
            {&deps.loop->clock(), deps.workers, deps.driver, deps.registry}),
        cluster_({deps.loop, deps.workers, deps.driver, deps.quorum, deps.peers,
                  &losses_, deps.self, deps.open_peer_listener, deps.recorder,
                  &guard_, &mirrors_}),
        gauges_({deps.loop, deps.driver, &cluster_, deps.registry, &mirrors_}),
        quorum_({deps.loop, deps.driver, deps.quorum, deps.peers, deps.self,
                 deps.cluster_id, deps.configured}),
        recovery_({deps.loop, deps.workers, deps.driver, deps.quorum, &guard_,
                   deps.self, deps.cluster_id, deps.install}),
        schemas_(deps.driver, deps.cluster_id),
        recorder_(deps.recorder),
        clock_(&deps.loop->clock()),
        security_(
            MakeSecurityService({deps.self.id, deps.driver, deps.workers,
                                 deps.recorder, deps.open_peer_listener})) {}

  std::vector<rpc::ServedService> services() override {
    return {
        {internal::v1::Controller::service_full_name(), &controller_,
         /*nodes_only=*/true},
        {internal::v1::Quorum::service_full_name(), peers_,
         /*nodes_only=*/true},
        {v1::TopicAdmin::service_full_name(), &topics_},
        {v1::ConfigAdmin::service_full_name(), &config_},
        {v1::Discovery::service_full_name(), &discovery_},
        {v1::ClusterAdmin::service_full_name(), &cluster_},
        {v1::QuorumAdmin::service_full_name(), &quorum_},
        {internal::v1::Recovery::service_full_name(), &recovery_},
        {internal::v1::SchemaStore::service_full_name(), &schemas_},
        {v1::Mirrors::service_full_name(), &mirrors_},
        {kSecurityService, security_.get()},
    };
  }

  void Start() override {
    LogChanges(driver_);
    driver_->Subscribe([this](const CommittedStep& step) {
      for (env::AuditLine& line : AuditLinesOf(step)) {
        // The first entry of the log has no time.
        if (line.time == absl::UnixEpoch()) line.time = clock_->Wall();
        recorder_->log().Write(line);
      }
      if (driver_->leading()) leader_version_ = 0;
    });
    losses_.Start(driver_);
    guard_.Start();
    feeds_.Start();
    watches_.Start();
    gauges_.Start();
    quorum_.Start();
    recovery_.Start();
  }

  void Stop() override {
    probe_.Stop();
    gauges_.Stop();
    watches_.Stop();
    feeds_.Stop();
    quorum_.Stop();
    driver_->Stop();
    peers_->Stop();
  }

  void OnPing(const raft::ReplicaKey& peer,
              const internal::v1::PeerPing& ping) override {
    // Earlier versions send neither field.
    if (ping.wall_ms() != 0) driver_->OnVoterClock(peer.id, ping.wall_ms());
    if (ping.has_position()) guard_.OnPeerPosition(peer, ping.position());
    guard_.OnPingAfterRestore(peer.id, ping);
  }

  bool Admits(NodeId peer, const internal::v1::RaftMessage& message) override {
    if (message.has_append_request() && leader_version_ == INT64_MAX) {
      // A new leader does not know yet what is committed. Its log has all of
      // it.
      const internal::v1::AppendRequest& append = message.append_request();
      leader_version_ = std::max({message.position().version(),
                                  append.previous().index(), int64_t{0}});
    }
    return guard_.Admits(peer, message);
  }

  rpc::KnownRules Rules() override {
    const bool leads = driver_->leading();
    const image::ClusterImage image = driver_->image();
    if (leads) return {image.rules().shared_from_this(), absl::OkStatus()};
    absl::Status standby = MakeError(ErrorCode::kNotController,
                                     "this controller is not the active one",
                                     "call a broker, or the active controller");
    for (const image::VoterState& voter : image.voters()) {
      if (voter.id != image.active_controller()) continue;
      standby =
          WithLeader(standby, {.broker = BrokerId(voter.id.value()),
                               .endpoint = JoinHostPort(voter.host, voter.port),
                               .metadata_version = image.version()});
    }
    if (image.version().value() >= leader_version_)
      return {image.rules().shared_from_this(), absl::OkStatus(), standby};
    return {image.rules().shared_from_this(),
            MakeError(ErrorCode::kControllerNotAvailable,
                      "this controller has not caught up with an active "
                      "controller since its start",
                      "try again, or see `barnabas quorum status`")};
  }

  int32_t sessions() const override { return sessions_.open(); }

 private:
  ActiveDriver* const driver_;
  QuorumPeers* const peers_;
  NodeDownProbe probe_;
  HistoryGuard guard_;
  BrokerSessions sessions_;
  MetadataFeeds feeds_;
  MetadataWatches watches_;
  LostRecords losses_;
  ControllerService controller_;
  TopicAdminService topics_;
  ConfigAdminService config_;
  DiscoveryService discovery_;
  MirrorsService mirrors_;
  ClusterAdminService cluster_;
  HealthGauges gauges_;
  QuorumAdminService quorum_;
  RecoveryService recovery_;
  SchemaStoreService schemas_;
  rpc::AccessRecorder* const recorder_;
  const env::Clock* const clock_;
  const std::unique_ptr<grpc::Service> security_;
  // The version that the first leader had when this controller met it.
  std::atomic<int64_t> leader_version_ = INT64_MAX;
};

}  // namespace

std::unique_ptr<ControllerServices> ControllerServices::Make(const Deps& deps) {
  return std::make_unique<RunningControllerServices>(deps);
}

}  // namespace barnabas::controller
