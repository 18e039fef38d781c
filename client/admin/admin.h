// Admin: blocking calls of the administrative API.
//
// There is one method per API call. It takes and returns the messages of the
// API, sets a deadline, retries where that is safe, and follows leader hints.
// The command line uses it. All methods are thread-safe and block up to the
// deadline.
//
// Errors are those of the server (proto/types/error.h), or absl Unavailable or
// DeadlineExceeded if no node could be reached. A write without a response is
// REQUEST_TIMED_OUT; it may have taken effect (OutcomeUnknown).
#ifndef BARNABAS_CLIENT_ADMIN_ADMIN_H_
#define BARNABAS_CLIENT_ADMIN_ADMIN_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/config_admin.pb.h"
#include "barnabas/v1/discovery.pb.h"
#include "barnabas/v1/node_admin.pb.h"
#include "barnabas/v1/topic_admin.pb.h"
#include "client/admin/cluster_admin.h"
#include "client/admin/leader_admin.h"
#include "client/admin/quorum_admin.h"
#include "client/client_options.h"

namespace barnabas::client {

// Returns whether a write was sent without getting a response, so it may have
// taken effect.
bool OutcomeUnknown(const absl::Status& status);

// Calls to any node of the cluster.
class Admin {
 public:
  // Does not connect yet.
  static absl::StatusOr<std::unique_ptr<Admin>> Create(
      const ClientOptions& options);

  virtual ~Admin() = default;

  virtual absl::StatusOr<v1::GetServerInfoResponse> GetServerInfo() = 0;
  virtual absl::StatusOr<v1::DescribeClusterResponse> DescribeCluster() = 0;
  virtual absl::StatusOr<v1::DescribeTopicsResponse> DescribeTopics(
      const v1::DescribeTopicsRequest& request) = 0;
  virtual absl::StatusOr<v1::CreateTopicsResponse> CreateTopics(
      const v1::CreateTopicsRequest& request) = 0;
  virtual absl::StatusOr<v1::ListTopicsResponse> ListTopics(
      const v1::ListTopicsRequest& request) = 0;
  virtual absl::StatusOr<v1::DescribeTopicResponse> DescribeTopic(
      const v1::DescribeTopicRequest& request) = 0;
  virtual absl::StatusOr<v1::AlterTopicsResponse> AlterTopics(
      const v1::AlterTopicsRequest& request) = 0;
  virtual absl::StatusOr<v1::AddPartitionsResponse> AddPartitions(
      const v1::AddPartitionsRequest& request) = 0;
  virtual absl::StatusOr<v1::DeleteTopicsResponse> DeleteTopics(
      const v1::DeleteTopicsRequest& request) = 0;
  virtual absl::StatusOr<v1::DescribeConfigResponse> DescribeConfig(
      const v1::DescribeConfigRequest& request) = 0;
  virtual absl::StatusOr<v1::AlterConfigResponse> AlterConfig(
      const v1::AlterConfigRequest& request) = 0;
  // Calls that the leaders of partitions carry out.
  virtual LeaderAdmin& leaders() = 0;
  // Calls about the controller quorum.
  virtual QuorumAdmin& quorum() = 0;
  // Calls about the cluster as a whole.
  virtual ClusterAdmin& cluster() = 0;
};

// Calls to one particular node, at "host:port".
class NodeClient {
 public:
  static absl::StatusOr<std::unique_ptr<NodeClient>> Create(
      const ClientOptions& options, const std::string& endpoint);

  virtual ~NodeClient() = default;

  virtual absl::StatusOr<v1::GetLogLevelsResponse> GetLogLevels() = 0;
  virtual absl::StatusOr<v1::SetLogLevelResponse> SetLogLevel(
      const v1::SetLogLevelRequest& request) = 0;
  virtual absl::StatusOr<v1::DescribeLogDirsResponse> DescribeLogDirs(
      const v1::DescribeLogDirsRequest& request) = 0;
  // Returns the quorum as this controller sees it.
  virtual absl::StatusOr<v1::DescribeQuorumResponse> DescribeQuorum() = 0;
  // Calls grpc.health.v1.Health/Check: 1 serving, 2 not serving, 3 unknown
  // service.
  virtual absl::StatusOr<int> CheckHealth(const std::string& service) = 0;
  // Checks a part of this broker's replica of a partition.
  virtual absl::StatusOr<v1::CheckReplicaResponse> CheckReplica(
      const v1::CheckReplicaRequest& /*request*/) {
    return absl::UnimplementedError("this client cannot check replicas");
  }
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_ADMIN_ADMIN_H_
