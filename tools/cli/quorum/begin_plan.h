// PlanBegin: decides the next step of `quorum begin` from the answers of all
// controllers. The first row that applies counts:
//
//   a node has another id                 WRONG_IDENTITY
//   a node belongs to another cluster     INCONSISTENT_CLUSTER_ID
//   a controller has a committed entry    kExists
//   a controller does not answer          kUnreachable
//   a controller has an entry             kElecting
//   all logs are empty                    kBegin
#ifndef BARNABAS_TOOLS_CLI_QUORUM_BEGIN_PLAN_H_
#define BARNABAS_TOOLS_CLI_QUORUM_BEGIN_PLAN_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/v1/quorum_admin.pb.h"
#include "metadata/config/address.h"

namespace barnabas::cli {

struct ControllerAnswer {
  config::ControllerAddress controller;
  // The response to DescribeQuorum with `local`.
  absl::StatusOr<v1::DescribeQuorumResponse> quorum;
};

enum class BeginStep { kExists, kUnreachable, kElecting, kBegin };

// If `cluster_id` is empty, the controllers only need to agree on it.
absl::StatusOr<BeginStep> PlanBegin(
    const std::vector<ControllerAnswer>& answers, std::string cluster_id);

// Returns an error unless `quorum` comes from `controller` of that cluster.
absl::Status CheckAnswerIsFrom(const v1::DescribeQuorumResponse& quorum,
                               const config::ControllerAddress& controller,
                               const std::string& cluster_id);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_QUORUM_BEGIN_PLAN_H_
