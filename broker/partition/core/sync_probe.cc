#include "broker/partition/core/sync_probe.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "metadata/image/features.h"

namespace barnabas::replica {

std::string SyncProbe::Check(const image::ClusterImage& image) {
  // Before the upgrade to replication, followers never get in sync.
  succeeded_ = succeeded_ || !image::Replicates(image);
  if (succeeded_) return "";
  int behind = 0;
  for (const TopicPartition& key : image.PartitionsOn(self_)) {
    const image::PartitionState& state = *image.FindPartition(key);
    if (!state.HasLeader()) continue;
    if (std::count(state.isr.begin(), state.isr.end(), self_) > 0) {
      were_in_sync_.insert(key);
    } else if (!were_in_sync_.contains(key)) {
      ++behind;
    }
  }
  if (behind > 0) {
    // Probes need no certificate, so the answer names no topic.
    return absl::StrCat("replicas that have not been in sync since the start: ",
                        behind, "; barnabas cluster health names them");
  }
  succeeded_ = true;
  were_in_sync_.clear();
  return "";
}

}  // namespace barnabas::replica
