// Decides whether a controller may stop, for `quorum can-restart`. The function
// is pure.
#ifndef BARNABAS_TOOLS_CLI_QUORUM_RESTART_PLAN_H_
#define BARNABAS_TOOLS_CLI_QUORUM_RESTART_PLAN_H_

#include <string>
#include <vector>

#include "barnabas/v1/quorum_admin.pb.h"

namespace barnabas::cli {

// Returns why the controller that answered `own` should not stop, or "". It may
// stop if it is no voter, or if a majority of the voters remains among
// `others`. These count if they have the directory of their vote, know a
// leader, and have all entries that `own` knows to be committed.
std::string RestartObstacle(
    const v1::DescribeQuorumResponse& own,
    const std::vector<v1::DescribeQuorumResponse>& others);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_QUORUM_RESTART_PLAN_H_
