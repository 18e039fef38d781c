#include "broker/replication/replica_repair.h"

#include <glog/logging.h>

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "barnabas/internal/v1/controller.pb.h"
#include "metadata/image/features.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kRefusedPause = absl::Seconds(1);

bool Contains(const std::vector<BrokerId>& list, BrokerId broker) {
  return std::find(list.begin(), list.end(), broker) != list.end();
}

}  // namespace

void ReplicaRepair::Add(const UnusableLog& log) {
  if (deps_.reporter == nullptr) return;
  const auto [found, added] = replicas_.try_emplace(log.key);
  found->second.damaged |= log.damaged;
  if (added) {
    LOG(ERROR) << "The log of partition " << log.key
               << " cannot be used: " << log.why;
    if (Continue(log.key, found->second)) replicas_.erase(found);
  }
  UpdateGauge();
}

void ReplicaRepair::OnImage(const image::ClusterImage& image) {
  image_ = image;
  for (auto at = replicas_.begin(); at != replicas_.end();) {
    at = Continue(at->first, at->second) ? replicas_.erase(at) : std::next(at);
  }
  UpdateGauge();
}

void ReplicaRepair::UpdateGauge() const {
  int damaged = 0;
  for (const auto& [key, replica] : replicas_) {
    if (replica.damaged && image_.FindPartition(key) != nullptr) ++damaged;
  }
  deps_.metrics->damaged_logs()->Set(damaged);
}

bool ReplicaRepair::Continue(const TopicPartition& key, Replica& replica) {
  // Until the level is raised, no other broker has the records.
  if (!image::Replicates(image_)) return false;
  const image::PartitionState* const state = image_.FindPartition(key);
  if (state == nullptr || !Contains(state->replicas, deps_.self)) return true;
  const bool counts = Contains(state->isr, deps_.self) ||
                      Contains(state->elr, deps_.self) ||
                      state->leader == deps_.self;
  if (!counts) {
    if (replica.damaged) deps_.copy_again(key);
    return true;
  }
  if (replica.told != state->partition_epoch) {
    replica.told = state->partition_epoch;
    Tell(key, *state);
  }
  return false;
}

void ReplicaRepair::Tell(const TopicPartition& key,
                         const image::PartitionState& state) {
  internal::v1::PartitionProposal proposal;
  proposal.set_topic_id(key.topic.ToString());
  proposal.set_partition(key.partition.value());
  proposal.set_leader_epoch(state.leader_epoch.value());
  proposal.set_partition_epoch(state.partition_epoch.value());
  proposal.set_log_lost(true);
  deps_.reporter->Propose(
      std::move(proposal),
      [this, key, alive = std::weak_ptr<bool>(alive_), control = deps_.control](
          const absl::Status& result, bool) {
        // If the proposal was accepted, the metadata says what comes next.
        if (result.ok()) return;
        control->After(kRefusedPause, [this, key, alive] {
          if (alive.expired()) return;
          const auto found = replicas_.find(key);
          if (found == replicas_.end()) return;
          found->second.told.reset();
          if (Continue(key, found->second)) replicas_.erase(found);
        });
      });
}

}  // namespace barnabas::broker
