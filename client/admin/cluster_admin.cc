#include "client/admin/cluster_admin.h"

#include "barnabas/v1/cluster_admin.grpc.pb.h"
#include "client/admin/node_ask.h"

namespace barnabas::client {
namespace {

class AnyNodeCluster final : public ClusterAdmin {
 public:
  explicit AnyNodeCluster(NodeCaller* caller) : caller_(caller) {}

  absl::StatusOr<v1::DrainBrokersResponse> DrainBrokers(
      const v1::DrainBrokersRequest& request) override {
    return Ask<v1::ClusterAdmin, v1::DrainBrokersResponse>(
        caller_, CallKind::kWrite, request,
        &v1::ClusterAdmin::Stub::DrainBrokers);
  }
  absl::StatusOr<v1::UndrainBrokersResponse> UndrainBrokers(
      const v1::UndrainBrokersRequest& request) override {
    return Ask<v1::ClusterAdmin, v1::UndrainBrokersResponse>(
        caller_, CallKind::kWrite, request,
        &v1::ClusterAdmin::Stub::UndrainBrokers);
  }
  absl::StatusOr<v1::DecommissionBrokersResponse> DecommissionBrokers(
      const v1::DecommissionBrokersRequest& request) override {
    return Ask<v1::ClusterAdmin, v1::DecommissionBrokersResponse>(
        caller_, CallKind::kWrite, request,
        &v1::ClusterAdmin::Stub::DecommissionBrokers);
  }
  absl::StatusOr<v1::ElectLeadersResponse> ElectLeaders(
      const v1::ElectLeadersRequest& request) override {
    return Ask<v1::ClusterAdmin, v1::ElectLeadersResponse>(
        caller_, CallKind::kWrite, request,
        &v1::ClusterAdmin::Stub::ElectLeaders);
  }
  absl::StatusOr<v1::TransferLeadersResponse> TransferLeaders(
      const v1::TransferLeadersRequest& request) override {
    return Ask<v1::ClusterAdmin, v1::TransferLeadersResponse>(
        caller_, CallKind::kWrite, request,
        &v1::ClusterAdmin::Stub::TransferLeaders);
  }
  absl::StatusOr<v1::ReassignPartitionsResponse> ReassignPartitions(
      const v1::ReassignPartitionsRequest& request) override {
    return Ask<v1::ClusterAdmin, v1::ReassignPartitionsResponse>(
        caller_, CallKind::kWrite, request,
        &v1::ClusterAdmin::Stub::ReassignPartitions);
  }
  absl::StatusOr<v1::ListReassignmentsResponse> ListReassignments(
      const v1::ListReassignmentsRequest& request) override {
    return Ask<v1::ClusterAdmin, v1::ListReassignmentsResponse>(
        caller_, CallKind::kRead, request,
        &v1::ClusterAdmin::Stub::ListReassignments);
  }
  absl::StatusOr<v1::CheckRestartResponse> CheckRestart(
      const v1::CheckRestartRequest& request) override {
    return Ask<v1::ClusterAdmin, v1::CheckRestartResponse>(
        caller_, CallKind::kRead, request,
        &v1::ClusterAdmin::Stub::CheckRestart);
  }
  absl::StatusOr<v1::CheckHealthResponse> CheckHealth(
      const v1::CheckHealthRequest& request) override {
    return Ask<v1::ClusterAdmin, v1::CheckHealthResponse>(
        caller_, CallKind::kRead, request,
        &v1::ClusterAdmin::Stub::CheckHealth);
  }
  absl::StatusOr<v1::DescribeFeaturesResponse> DescribeFeatures(
      const v1::DescribeFeaturesRequest& request) override {
    return Ask<v1::ClusterAdmin, v1::DescribeFeaturesResponse>(
        caller_, CallKind::kRead, request,
        &v1::ClusterAdmin::Stub::DescribeFeatures);
  }
  absl::StatusOr<v1::UpdateFeaturesResponse> UpdateFeatures(
      const v1::UpdateFeaturesRequest& request) override {
    return Ask<v1::ClusterAdmin, v1::UpdateFeaturesResponse>(
        caller_, CallKind::kWrite, request,
        &v1::ClusterAdmin::Stub::UpdateFeatures);
  }
  absl::StatusOr<v1::ConfirmLossesResponse> ConfirmLosses(
      const v1::ConfirmLossesRequest& request) override {
    return Ask<v1::ClusterAdmin, v1::ConfirmLossesResponse>(
        caller_, CallKind::kWrite, request,
        &v1::ClusterAdmin::Stub::ConfirmLosses);
  }
  absl::StatusOr<v1::DescribeBalanceResponse> DescribeBalance(
      const v1::DescribeBalanceRequest& request) override {
    return Ask<v1::ClusterAdmin, v1::DescribeBalanceResponse>(
        caller_, CallKind::kRead, request,
        &v1::ClusterAdmin::Stub::DescribeBalance);
  }

 private:
  NodeCaller* const caller_;
};

}  // namespace

std::unique_ptr<ClusterAdmin> ClusterAdmin::Make(NodeCaller* caller) {
  return std::make_unique<AnyNodeCluster>(caller);
}

}  // namespace barnabas::client
