// ClusterAdminService: barnabas.v1.ClusterAdmin on a controller.
//
// Changes go through the driver. Health and feature levels are answered by the
// active controller, which knows the state of the other voters. Work that
// iterates over all partitions runs on a worker, everything else on the loop.
//
// Errors: those of the ActiveController; NOT_CONTROLLER with the leader;
// OVERLOADED.
#ifndef BARNABAS_CONTROLLER_SERVICE_CLUSTER_ADMIN_SERVICE_H_
#define BARNABAS_CONTROLLER_SERVICE_CLUSTER_ADMIN_SERVICE_H_

#include <functional>
#include <set>
#include <vector>

#include "barnabas/v1/cluster_admin.grpc.pb.h"
#include "client/serving/access/access_recorder.h"
#include "controller/quorum/metadata_quorum.h"
#include "controller/service/active_driver.h"
#include "controller/service/history_guard.h"
#include "controller/service/lost_records.h"
#include "controller/service/mirrors_service.h"
#include "controller/service/quorum_peers.h"
#include "metadata/raft/voter_set.h"
#include "metadata/view/feature_view.h"
#include "storage/env/event_loop.h"

namespace barnabas::controller {

class ClusterAdminService final : public v1::ClusterAdmin::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  // All must outlive the service.
  struct Deps {
    env::EventLoop* loop = nullptr;
    env::WorkerPool* workers = nullptr;
    ActiveDriver* driver = nullptr;
    quorum::MetadataQuorum* quorum = nullptr;
    QuorumPeers* peers = nullptr;
    const LostRecords* losses = nullptr;
    raft::ReplicaKey self;
    // See rpc::kOpenPeerListener.
    bool open_peer_listener = false;
    // May be null.
    rpc::AccessRecorder* recorder = nullptr;
    const HistoryGuard* guard = nullptr;
    MirrorsService* mirrors = nullptr;
  };

  explicit ClusterAdminService(const Deps& deps) : deps_(deps) {}

  Reactor* DrainBrokers(Context* context,
                        const v1::DrainBrokersRequest* request,
                        v1::DrainBrokersResponse* response) override;
  Reactor* UndrainBrokers(Context* context,
                          const v1::UndrainBrokersRequest* request,
                          v1::UndrainBrokersResponse* response) override;
  Reactor* DecommissionBrokers(
      Context* context, const v1::DecommissionBrokersRequest* request,
      v1::DecommissionBrokersResponse* response) override;
  Reactor* ElectLeaders(Context* context,
                        const v1::ElectLeadersRequest* request,
                        v1::ElectLeadersResponse* response) override;
  Reactor* TransferLeaders(Context* context,
                           const v1::TransferLeadersRequest* request,
                           v1::TransferLeadersResponse* response) override;
  Reactor* ReassignPartitions(
      Context* context, const v1::ReassignPartitionsRequest* request,
      v1::ReassignPartitionsResponse* response) override;
  Reactor* ListReassignments(Context* context,
                             const v1::ListReassignmentsRequest* request,
                             v1::ListReassignmentsResponse* response) override;
  Reactor* DescribeBalance(Context* context,
                           const v1::DescribeBalanceRequest* request,
                           v1::DescribeBalanceResponse* response) override;
  Reactor* CheckRestart(Context* context,
                        const v1::CheckRestartRequest* request,
                        v1::CheckRestartResponse* response) override;
  Reactor* CheckHealth(Context* context, const v1::CheckHealthRequest* request,
                       v1::CheckHealthResponse* response) override;
  Reactor* ConfirmLosses(Context* context,
                         const v1::ConfirmLossesRequest* request,
                         v1::ConfirmLossesResponse* response) override;
  Reactor* DescribeFeatures(Context* context,
                            const v1::DescribeFeaturesRequest* request,
                            v1::DescribeFeaturesResponse* response) override;
  Reactor* UpdateFeatures(Context* context,
                          const v1::UpdateFeaturesRequest* request,
                          v1::UpdateFeaturesResponse* response) override;

  // Calls `done` on a worker with the findings of CheckHealth, unless it
  // returns OVERLOADED. Call on the loop, while this controller leads.
  absl::Status FindProblems(std::function<void(v1::CheckHealthResponse)> done);

 private:
  struct BalanceCall {
    Reactor* reactor = nullptr;
    v1::DescribeBalanceResponse* response = nullptr;
    std::set<BrokerId> leaving = {};
  };

  // Runs `work` on the loop if this controller leads, otherwise returns an
  // error.
  template <typename Work>
  Reactor* WhereLeading(Context* context, Work work);
  // Answers on a worker with what `read` creates from the image, if this
  // controller leads.
  template <typename Response, typename Read>
  Reactor* ReadWhereLeading(Context* context, Response* response, Read read);
  std::vector<view::VoterFeatures> VotersFeatures() const;
  // Answers the first of `balance_calls_` and all equal ones with a new plan.
  void PlanForCalls();

  const Deps deps_;

  // Calls share plans, so that they leave workers for the metadata log.
  // Accessed on the loop only.
  std::vector<BalanceCall> balance_calls_;
  bool planning_ = false;
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_CLUSTER_ADMIN_SERVICE_H_
