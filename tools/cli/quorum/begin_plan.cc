#include "tools/cli/quorum/begin_plan.h"

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::cli {

absl::Status CheckAnswerIsFrom(const v1::DescribeQuorumResponse& quorum,
                               const config::ControllerAddress& controller,
                               const std::string& cluster_id) {
  if (quorum.node_id() != controller.id.value()) {
    return MakeError(
        ErrorCode::kWrongIdentity,
        absl::StrCat("the controller at ", controller.address.ToString(),
                     " has the id ", quorum.node_id(), ", not ",
                     controller.id.value()),
        "correct the id or the address");
  }
  if (quorum.cluster_id() != cluster_id) {
    return MakeError(
        ErrorCode::kInconsistentClusterId,
        absl::StrCat("controller ", quorum.node_id(), " belongs to cluster ",
                     quorum.cluster_id(), ", not ", cluster_id),
        "correct its address, or format a directory for this cluster");
  }
  return absl::OkStatus();
}

absl::StatusOr<BeginStep> PlanBegin(
    const std::vector<ControllerAnswer>& answers, std::string cluster_id) {
  bool committed = false;
  bool unreachable = false;
  bool written = false;
  for (const auto& [controller, quorum] : answers) {
    if (!quorum.ok()) {
      unreachable = true;
      continue;
    }
    if (cluster_id.empty()) cluster_id = quorum->cluster_id();
    RETURN_IF_ERROR(CheckAnswerIsFrom(*quorum, controller, cluster_id));
    committed = committed || quorum->committed_end() > 0;
    // An earlier version reports its voters before its log while it starts.
    written = written || quorum->log_end() > 0 || !quorum->replicas().empty();
  }
  if (committed) return BeginStep::kExists;
  if (unreachable) return BeginStep::kUnreachable;
  return written ? BeginStep::kElecting : BeginStep::kBegin;
}

}  // namespace barnabas::cli
