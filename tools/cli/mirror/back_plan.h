// BackPlan: what `mirror back` has yet to write to the source.
//
// ReadBackPlan reads both clusters and changes nothing. It fails while the way
// back would lose records or disturb an application.
#ifndef BARNABAS_TOOLS_CLI_MIRROR_BACK_PLAN_H_
#define BARNABAS_TOOLS_CLI_MIRROR_BACK_PLAN_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/mirror/back_position.h"
#include "tools/cli/mirror/connection.h"
#include "tools/cli/records/range_reader.h"

namespace barnabas::cli {

struct BackPartition {
  // The ids of its topic.
  std::string id_here = {};
  std::string id_at_source = {};
  // The end at the promotion.
  int64_t final_end = 0;
  // The log in this cluster.
  ReadRange extent = {};
  // The source ends at `position.before`.
  BackPosition position = {};
  // The source's max.message.bytes.
  int64_t batch_bytes_max = 0;
  // The source refuses older records, because of this setting.
  int64_t age_ms_max = INT64_MAX;
  std::string age_setting = {};

  ReadRange unwritten() const {
    return {std::max(position.before.here, extent.begin), extent.end};
  }
};

struct BackPlan {
  mirror::CopiedTopics topics;
  std::map<mirror::PartitionName, BackPartition> partitions;
  // The groups that have offsets of the topics here, as both clusters have
  // them.
  std::map<std::string, mirror::CommittedOffsets> groups_here;
  mirror::SourceGroups groups_at_source;
  // How the source will differ from this cluster.
  std::vector<std::string> warnings;
};

// Without `names`, it takes all promoted topics.
absl::StatusOr<BackPlan> ReadBackPlan(Session& session, const OpenMirror& open,
                                      const std::vector<std::string>& names);

// Fails if the topics or their groups in this cluster differ from the plan.
absl::Status CheckUnchangedHere(Session& session, const OpenMirror& open,
                                const BackPlan& plan);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_MIRROR_BACK_PLAN_H_
