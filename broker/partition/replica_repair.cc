#include "broker/partition/replica_repair.h"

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
  if (log.repair_ended) {
    LOG_IF(INFO, log.why.ok())
        << "The log of partition " << log.key << " is intact again";
    // After a failure, the entry gets its cause.
    replicas_.erase(log.key);
    if (log.why.ok()) return Publish();
  }
  const auto [found, added] = replicas_.try_emplace(log.key);
  Replica& replica = found->second;
  const bool worse = log.damaged && !replica.log.damaged;
  if (added || replica.replaced || worse) {
    replica = Replica{{.log = log}, std::nullopt};
    const image::PartitionState* const state = image_.FindPartition(log.key);
    if (log.lost && log.repair_ended && state != nullptr)
      replica.failed_epoch = state->leader_epoch;
    LOG_IF(ERROR, !log.outdated) << "The log of partition " << log.key
                                 << " cannot be used: " << log.why.message();
  } else if (log.blocks_follower && !replica.log.blocks_follower) {
    replica.log.blocks_follower = true;
  } else {
    return;
  }
  if (Continue(log.key, replica)) replicas_.erase(found);
  Publish();
}

void ReplicaRepair::OnImage(const image::ClusterImage& image) {
  image_ = image;
  for (auto at = replicas_.begin(); at != replicas_.end();) {
    at = Continue(at->first, at->second) ? replicas_.erase(at) : std::next(at);
  }
  Publish();
}

void ReplicaRepair::Publish() {
  std::vector<Trouble> troubles;
  int damaged = 0;
  for (const auto& [key, replica] : replicas_) {
    if (replica.log.outdated || image_.FindPartition(key) == nullptr) continue;
    troubles.push_back({replica.log, replica.replaced});
    if (replica.log.damaged && !replica.replaced) ++damaged;
  }
  deps_.metrics->damaged_logs()->Set(damaged);
  absl::MutexLock lock(&mutex_);
  troubles_.swap(troubles);
}

std::vector<ReplicaRepair::Trouble> ReplicaRepair::Troubles() const {
  absl::MutexLock lock(&mutex_);
  return troubles_;
}

bool ReplicaRepair::Continue(const TopicPartition& key, Replica& replica) {
  // Until the level is raised, no other broker has the records.
  if (!image::Replicates(image_)) return false;
  const image::PartitionState* const state = image_.FindPartition(key);
  if (state == nullptr || !Contains(state->replicas, deps_.self)) return true;
  const bool in_sync = Contains(state->isr, deps_.self);
  if (replica.replaced) return in_sync;
  const UnusableLog& log = replica.log;
  const bool leads = state->leader == deps_.self;
  // A follower reports an outdated log again if the next leader agrees.
  if (log.outdated && (leads || !state->HasLeader())) return true;
  const bool compares = image::ComparesLogs(image_);
  if (compares && !state->HasLeader()) return false;
  // After a failed repair, an empty log would make the followers drop their
  // records. The leader asks for another comparison of the logs instead.
  const bool steps_down = replica.failed_epoch == state->leader_epoch;
  const bool given_up =
      leads && log.lost && state->loss.epoch == state->leader_epoch &&
      !steps_down &&
      state->loss.cause == internal::v1::RecordLoss::CAUSE_UNCLEAN_ELECTION;
  // The leader may have proposed that a replica with an open log joins. The
  // change that follows the report makes that proposal fail.
  const bool may_join = compares && log.damaged && !log.lost &&
                        replica.accepted.value_or(state->partition_epoch) >=
                            state->partition_epoch;
  if (given_up ||
      (!in_sync && !Contains(state->elr, deps_.self) && !may_join)) {
    if ((!log.damaged && !log.outdated) || !state->HasLeader()) return false;
    replica.replaced = deps_.copy_again(log);
    return replica.replaced && (log.outdated || given_up);
  }
  // Its intact records remain readable. Eligible replicas catch up with it, or
  // one of them must lead.
  const bool replaceable =
      log.blocks_follower &&
      std::any_of(state->elr.begin(), state->elr.end(), [this](BrokerId id) {
        const image::BrokerState* const broker = image_.FindBroker(id);
        return broker != nullptr && broker->IsEligible();
      });
  if (compares && leads && state->isr.size() == 1 && log.damaged && !log.lost &&
      !replaceable) {
    return false;
  }
  if (replica.told != state->partition_epoch) {
    replica.told = state->partition_epoch;
    replica.first_told = replica.first_told.value_or(state->partition_epoch);
    Tell(key, *state, steps_down);
  }
  return false;
}

void ReplicaRepair::Tell(const TopicPartition& key,
                         const image::PartitionState& state, bool steps_down) {
  internal::v1::PartitionProposal proposal;
  proposal.set_topic_id(key.topic.ToString());
  proposal.set_partition(key.partition.value());
  proposal.set_leader_epoch(state.leader_epoch.value());
  proposal.set_partition_epoch(state.partition_epoch.value());
  proposal.set_log_lost(!steps_down);
  proposal.set_refuses_leader(steps_down);
  deps_.reporter->Propose(
      std::move(proposal),
      [this, key, self = lifetime_.Watch(), control = deps_.control,
       epoch = state.partition_epoch](const absl::Status& result, bool) {
        const bool accepted = result.ok();
        control->After(
            accepted ? absl::ZeroDuration() : kRefusedPause,
            [this, key, self, epoch, accepted] {
              if (!self.alive()) return;
              const auto found = replicas_.find(key);
              if (found == replicas_.end() || !found->second.Awaits(epoch))
                return;
              if (accepted) {
                found->second.accepted = found->second.accepted.value_or(epoch);
              } else {
                found->second.told.reset();
              }
              if (Continue(key, found->second)) replicas_.erase(found);
              Publish();
            });
      });
}

}  // namespace barnabas::broker
