// The admin services of a broker whose calls are forwarded to a controller.
//
// Each method is sent to the same method of the active controller
// (controller/service); admin_forwarder.h describes retries and errors.
#ifndef BARNABAS_BROKER_SERVICE_FORWARDED_SERVICES_H_
#define BARNABAS_BROKER_SERVICE_FORWARDED_SERVICES_H_

#include "barnabas/v1/cluster_admin.grpc.pb.h"
#include "barnabas/v1/config_admin.grpc.pb.h"
#include "barnabas/v1/quorum_admin.grpc.pb.h"
#include "broker/service/forwarded_calls.h"

namespace barnabas::broker {

class ConfigAdminService final : public v1::ConfigAdmin::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  explicit ConfigAdminService(AdminForwarder* forwarder)
      : forwarded_(forwarder) {}

  Reactor* DescribeConfig(Context* context,
                          const v1::DescribeConfigRequest* request,
                          v1::DescribeConfigResponse* response) override {
    return forwarded_.Read(context, request, response);
  }
  Reactor* AlterConfig(Context* context, const v1::AlterConfigRequest* request,
                       v1::AlterConfigResponse* response) override {
    return forwarded_.Write(context, request, response);
  }

 private:
  const ForwardedCalls forwarded_;
};

class ClusterAdminService final : public v1::ClusterAdmin::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  explicit ClusterAdminService(AdminForwarder* forwarder)
      : forwarded_(forwarder) {}

  Reactor* DrainBrokers(Context* context,
                        const v1::DrainBrokersRequest* request,
                        v1::DrainBrokersResponse* response) override {
    return forwarded_.Write(context, request, response);
  }
  Reactor* UndrainBrokers(Context* context,
                          const v1::UndrainBrokersRequest* request,
                          v1::UndrainBrokersResponse* response) override {
    return forwarded_.Write(context, request, response);
  }
  Reactor* DecommissionBrokers(
      Context* context, const v1::DecommissionBrokersRequest* request,
      v1::DecommissionBrokersResponse* response) override {
    return forwarded_.Write(context, request, response);
  }
  Reactor* ElectLeaders(Context* context,
                        const v1::ElectLeadersRequest* request,
                        v1::ElectLeadersResponse* response) override {
    return forwarded_.Write(context, request, response);
  }
  Reactor* TransferLeaders(Context* context,
                           const v1::TransferLeadersRequest* request,
                           v1::TransferLeadersResponse* response) override {
    return forwarded_.Write(context, request, response);
  }
  Reactor* ReassignPartitions(
      Context* context, const v1::ReassignPartitionsRequest* request,
      v1::ReassignPartitionsResponse* response) override {
    return forwarded_.Write(context, request, response);
  }
  Reactor* ListReassignments(Context* context,
                             const v1::ListReassignmentsRequest* request,
                             v1::ListReassignmentsResponse* response) override {
    return forwarded_.Read(context, request, response);
  }
  Reactor* DescribeBalance(Context* context,
                           const v1::DescribeBalanceRequest* request,
                           v1::DescribeBalanceResponse* response) override {
    return forwarded_.Read(context, request, response);
  }
  Reactor* CheckRestart(Context* context,
                        const v1::CheckRestartRequest* request,
                        v1::CheckRestartResponse* response) override {
    return forwarded_.Read(context, request, response);
  }
  Reactor* CheckHealth(Context* context, const v1::CheckHealthRequest* request,
                       v1::CheckHealthResponse* response) override {
    return forwarded_.Read(context, request, response);
  }
  Reactor* ConfirmLosses(Context* context,
                         const v1::ConfirmLossesRequest* request,
                         v1::ConfirmLossesResponse* response) override {
    return forwarded_.Write(context, request, response);
  }
  Reactor* DescribeFeatures(Context* context,
                            const v1::DescribeFeaturesRequest* request,
                            v1::DescribeFeaturesResponse* response) override {
    return forwarded_.Read(context, request, response);
  }
  Reactor* UpdateFeatures(Context* context,
                          const v1::UpdateFeaturesRequest* request,
                          v1::UpdateFeaturesResponse* response) override {
    return forwarded_.Write(context, request, response);
  }

 private:
  const ForwardedCalls forwarded_;
};

class QuorumAdminService final : public v1::QuorumAdmin::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  explicit QuorumAdminService(AdminForwarder* forwarder)
      : forwarded_(forwarder) {}

  Reactor* DescribeQuorum(Context* context,
                          const v1::DescribeQuorumRequest* request,
                          v1::DescribeQuorumResponse* response) override {
    return forwarded_.Read(context, request, response);
  }
  Reactor* AddVoter(Context* context, const v1::AddVoterRequest* request,
                    v1::AddVoterResponse* response) override {
    return forwarded_.Write(context, request, response);
  }
  Reactor* RemoveVoter(Context* context, const v1::RemoveVoterRequest* request,
                       v1::RemoveVoterResponse* response) override {
    return forwarded_.Write(context, request, response);
  }
  Reactor* TransferLeadership(
      Context* context, const v1::TransferLeadershipRequest* request,
      v1::TransferLeadershipResponse* response) override {
    return forwarded_.Write(context, request, response);
  }

 private:
  const ForwardedCalls forwarded_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_FORWARDED_SERVICES_H_
