#include "controller/service/controller_services.h"

#include "barnabas/internal/v1/controller.grpc.pb.h"
#include "client/serving/gate.h"
#include "controller/service/admin_services.h"
#include "controller/service/broker_sessions.h"
#include "controller/service/change_log.h"
#include "controller/service/cluster_admin_service.h"
#include "controller/service/discovery_service.h"
#include "controller/service/lost_records.h"
#include "controller/service/metadata_feeds.h"
#include "controller/service/metadata_watches.h"
#include "controller/service/node_down_probe.h"
#include "controller/service/quorum_admin_service.h"
#include "controller/service/unary_answers.h"
#include "storage/env/net/connect_probe.h"

namespace barnabas::controller {
namespace {

// barnabas.internal.v1.Controller: the calls from brokers.
class ControllerService final
    : public internal::v1::Controller::CallbackService {
 public:
  ControllerService(ActiveDriver* driver, BrokerSessions* sessions,
                    MetadataFeeds* feeds)
      : driver_(driver), sessions_(sessions), feeds_(feeds) {}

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
    return SubmitAsBroker(context, request, response);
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

  ActiveDriver* const driver_;
  BrokerSessions* const sessions_;
  MetadataFeeds* const feeds_;
};

class RunningControllerServices final : public ControllerServices {
 public:
  explicit RunningControllerServices(const Deps& deps)
      : driver_(deps.driver),
        peers_(deps.peers),
        probe_(deps.loop, deps.workers, env::ProbeConnect),
        sessions_(deps.loop, deps.driver, &probe_),
        feeds_({deps.loop, deps.workers, deps.driver, deps.quorum}),
        watches_(deps.loop, deps.driver),
        controller_(deps.driver, &sessions_, &feeds_),
        topics_(deps.driver),
        config_(deps.driver),
        discovery_({deps.loop, deps.driver, &watches_, deps.self.id,
                    deps.cluster_id, deps.started_ms}),
        cluster_({deps.loop, deps.workers, deps.driver, deps.quorum, deps.peers,
                  &losses_, deps.self}),
        quorum_({deps.loop, deps.driver, deps.quorum, deps.peers, deps.self,
                 deps.cluster_id, deps.configured}) {}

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
    };
  }

  void Start() override {
    LogChanges(driver_);
    losses_.Start(driver_);
    feeds_.Start();
    watches_.Start();
    quorum_.Start();
  }

  void Stop() override {
    probe_.Stop();
    watches_.Stop();
    feeds_.Stop();
    quorum_.Stop();
    driver_->Stop();
    peers_->Stop();
  }

  int32_t sessions() const override { return sessions_.open(); }

 private:
  ActiveDriver* const driver_;
  QuorumPeers* const peers_;
  NodeDownProbe probe_;
  BrokerSessions sessions_;
  MetadataFeeds feeds_;
  MetadataWatches watches_;
  LostRecords losses_;
  ControllerService controller_;
  TopicAdminService topics_;
  ConfigAdminService config_;
  DiscoveryService discovery_;
  ClusterAdminService cluster_;
  QuorumAdminService quorum_;
};

}  // namespace

std::unique_ptr<ControllerServices> ControllerServices::Make(const Deps& deps) {
  return std::make_unique<RunningControllerServices>(deps);
}

}  // namespace barnabas::controller
