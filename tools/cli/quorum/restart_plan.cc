#include "tools/cli/quorum/restart_plan.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace barnabas::cli {

std::string RestartObstacle(
    const v1::DescribeQuorumResponse& own,
    const std::vector<v1::DescribeQuorumResponse>& others) {
  size_t voters = 0;
  bool is_voter = false;
  std::vector<int32_t> absent;
  for (const v1::QuorumReplica& voter : own.replicas()) {
    if (!voter.voter()) continue;
    ++voters;
    const auto is = [&voter](const v1::DescribeQuorumResponse& node) {
      return node.node_id() == voter.id() &&
             node.directory_id() == voter.directory_id();
    };
    const auto other = std::find_if(others.begin(), others.end(), is);
    if (is(own)) {
      is_voter = true;
    } else if (other == others.end() || other->leader_id() < 0 ||
               other->log_end() < own.committed_end()) {
      absent.push_back(voter.id());
    }
  }
  if (!is_voter) return "";
  const size_t remaining = voters - 1 - absent.size();
  if (remaining > voters / 2) return "";
  return absl::StrCat(remaining, " of ", voters,
                      " voters would remain, which is no majority",
                      absent.empty() ? "" : "; down or behind: controller ",
                      absl::StrJoin(absent, ", "));
}

}  // namespace barnabas::cli
