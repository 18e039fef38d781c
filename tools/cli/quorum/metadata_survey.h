// MetadataSurvey: finds the nodes of a cluster and asks for their metadata.
//
// It needs no active controller. It begins with a few addresses and continues
// with those that the answers name. A node that does not answer within the
// request timeout, at most 5 s, counts as absent. Calls block.
//
// Errors: INCONSISTENT_CLUSTER_ID if a given address belongs to another
// cluster; the error of the first given address if no node answers; the error
// of a node that refuses access.
#ifndef BARNABAS_TOOLS_CLI_QUORUM_METADATA_SURVEY_H_
#define BARNABAS_TOOLS_CLI_QUORUM_METADATA_SURVEY_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/quorum_admin.pb.h"
#include "client/rpc/channel_pool.h"
#include "metadata/image/cluster_image.h"
#include "tools/cli/quorum/recover_plan.h"

namespace barnabas::cli {

// Asks a controller for its own view of the quorum, for the commands that only
// nodes may run. If it refuses the caller as a user, the call is repeated as a
// node.
absl::StatusOr<v1::DescribeQuorumResponse> DescribeLocalQuorum(
    rpc::ChannelPool& channels, NodeId id, const std::string& endpoint,
    absl::Duration timeout);

class MetadataSurvey {
 public:
  // `channels` must outlive this object. If `cluster_id` is empty, the first
  // answer determines it.
  MetadataSurvey(rpc::ChannelPool* channels, absl::Duration timeout,
                 std::string cluster_id);

  absl::Status Run(const std::vector<std::string>& given);

  const NodeMetadataMap& nodes() const { return nodes_; }
  // Why `endpoint` has not answered. OK if it has, or was not asked.
  absl::Status FailureOf(const std::string& endpoint) const;
  // The id of the node that has answered at `endpoint`.
  std::optional<int32_t> NodeAt(const std::string& endpoint) const;
  absl::StatusOr<image::ClusterImage> FetchImage(const NodeMetadata& node);
  // Asks the node again. Returns whether it has the entry at `version` now.
  bool HasReached(const NodeMetadata& node, LogIndex version);

 private:
  // Asks all at once. Returns the addresses in their answers.
  std::vector<std::string> Ask(const std::vector<std::string>& endpoints);
  // Follows the refusal of a client listener to the peer listener.
  const absl::StatusOr<int32_t>* ResultAt(const std::string& endpoint) const;
  absl::Status Add(const std::string& endpoint,
                   const internal::v1::DescribeMetadataResponse& answer);

  rpc::ChannelPool* const channels_;
  const absl::Duration timeout_;

  std::string cluster_id_;
  NodeMetadataMap nodes_;
  // The node id or the error of each address that was asked.
  std::map<std::string, absl::StatusOr<int32_t>> asked_;
};

// Has these voters of a recovered image store it and start again with it.
absl::Status InstallImage(rpc::ChannelPool& channels, absl::Duration timeout,
                          const image::ClusterImage& recovered,
                          const std::vector<image::VoterState>& voters);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_QUORUM_METADATA_SURVEY_H_
