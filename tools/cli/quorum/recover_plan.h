// Decides from the answers of all nodes whether and from which node `quorum
// recover` starts a new quorum.
//
// The source is a node whose metadata no other node continues. There are
// several such nodes if restored controllers have made changes of their own.
// The history that more brokers have applied then wins, because the records
// follow it. If no broker has applied either, the history that ended first
// wins: it is the one from before the restore. Otherwise, with equal numbers,
// the user decides.
#ifndef BARNABAS_TOOLS_CLI_QUORUM_RECOVER_PLAN_H_
#define BARNABAS_TOOLS_CLI_QUORUM_RECOVER_PLAN_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/internal/v1/recovery.pb.h"

namespace barnabas::cli {

struct NodeMetadata {
  // The address at which the node has answered.
  std::string endpoint;
  internal::v1::DescribeMetadataResponse answer;
};

// The nodes that have answered, by id.
using NodeMetadataMap = std::map<int32_t, NodeMetadata>;

// Returns the id of the source, which is `wanted` if that is given.
// INVALID_REQUEST if that node, or every node, has no metadata.
absl::StatusOr<int32_t> PlanRecoverySource(const NodeMetadataMap& nodes,
                                           std::optional<int32_t> wanted);

// Returns NOTHING_TO_CHANGE if a majority of the voters in the newest metadata
// has answered and can continue it. One of them must have the metadata of every
// broker. The others may lag, because Raft repairs that.
// Restored controllers that wait for absent nodes cannot continue.
absl::Status CheckQuorumIsLost(const NodeMetadataMap& nodes);

// Returns INVALID_REQUEST if as many brokers have another history than `source`
// as have applied its own changes.
absl::Status CheckSourceIsClear(const NodeMetadataMap& nodes, int32_t source);

// Returns the history of the newest broker, if restored controllers wait for
// absent nodes. No broker has applied what these controllers have written since
// their restore, so it must not make the absent brokers look like a fork.
std::optional<internal::v1::MetadataHistory> PlanAppliedHistory(
    const NodeMetadataMap& nodes, const NodeMetadata& source);

// Whether each of the two nodes has metadata that the other lacks.
bool HasForked(const NodeMetadata& node, const NodeMetadata& source);

// Returns SOURCE, SAME, OLDER, DIFFERENT or EMPTY.
std::string RelationToSource(const NodeMetadata& node,
                             const NodeMetadata& source);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_QUORUM_RECOVER_PLAN_H_
