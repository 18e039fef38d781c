#include "broker/partition/core/removal_rules.h"

#include <algorithm>

namespace barnabas::replica {

Removal DecideRemoval(const Divergence& divergence,
                      const RecordedCauses& causes) {
  const CommitMark& mark = divergence.committed;
  const Offset begin = std::max(divergence.begin, causes.trimmed);
  const bool committed = begin < mark.end;
  const bool uncertain = begin < divergence.log_end &&
                         divergence.last_epoch < causes.compared_epoch;
  if (!committed && !uncertain) return Removal::kDelete;
  const bool lost = std::max(mark.epoch, LeaderEpoch(0)) < causes.loss_epoch;
  const bool refuses =
      (committed && !lost && divergence.refusals < kRefusalsMax) ||
      (uncertain && causes.below_minimum && divergence.refusals == 0);
  if (refuses && causes.available) {
    return Removal::kRefuse;
  }
  return Removal::kSetAside;
}

}  // namespace barnabas::replica
