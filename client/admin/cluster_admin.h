// ClusterAdmin: calls about the cluster as a whole, returned by
// Admin::cluster().
//
// Any node forwards them to the active controller. Threads and errors are those
// of Admin.
#ifndef BARNABAS_CLIENT_ADMIN_CLUSTER_ADMIN_H_
#define BARNABAS_CLIENT_ADMIN_CLUSTER_ADMIN_H_

#include <memory>

#include "absl/status/statusor.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "client/admin/node_caller.h"

namespace barnabas::client {

class ClusterAdmin {
 public:
  // `caller` must outlive the result.
  static std::unique_ptr<ClusterAdmin> Make(NodeCaller* caller);

  virtual ~ClusterAdmin() = default;

  virtual absl::StatusOr<v1::DrainBrokersResponse> DrainBrokers(
      const v1::DrainBrokersRequest& request) = 0;
  virtual absl::StatusOr<v1::UndrainBrokersResponse> UndrainBrokers(
      const v1::UndrainBrokersRequest& request) = 0;
  virtual absl::StatusOr<v1::DecommissionBrokersResponse> DecommissionBrokers(
      const v1::DecommissionBrokersRequest& request) = 0;
  virtual absl::StatusOr<v1::ElectLeadersResponse> ElectLeaders(
      const v1::ElectLeadersRequest& request) = 0;
  virtual absl::StatusOr<v1::TransferLeadersResponse> TransferLeaders(
      const v1::TransferLeadersRequest& request) = 0;
  virtual absl::StatusOr<v1::ReassignPartitionsResponse> ReassignPartitions(
      const v1::ReassignPartitionsRequest& request) = 0;
  virtual absl::StatusOr<v1::ListReassignmentsResponse> ListReassignments(
      const v1::ListReassignmentsRequest& request) = 0;
  virtual absl::StatusOr<v1::CheckRestartResponse> CheckRestart(
      const v1::CheckRestartRequest& request) = 0;
  virtual absl::StatusOr<v1::CheckHealthResponse> CheckHealth(
      const v1::CheckHealthRequest& request) = 0;
  virtual absl::StatusOr<v1::DescribeFeaturesResponse> DescribeFeatures(
      const v1::DescribeFeaturesRequest& request) = 0;
  virtual absl::StatusOr<v1::UpdateFeaturesResponse> UpdateFeatures(
      const v1::UpdateFeaturesRequest& request) = 0;
  // These have defaults, so that earlier subclasses still compile.
  virtual absl::StatusOr<v1::ConfirmLossesResponse> ConfirmLosses(
      const v1::ConfirmLossesRequest& /*request*/) {
    return absl::UnimplementedError("this client cannot confirm losses");
  }
  virtual absl::StatusOr<v1::DescribeBalanceResponse> DescribeBalance(
      const v1::DescribeBalanceRequest& /*request*/) {
    return absl::UnimplementedError("this client cannot describe the balance");
  }
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_ADMIN_CLUSTER_ADMIN_H_
