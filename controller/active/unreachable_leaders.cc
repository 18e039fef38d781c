#include "controller/active/unreachable_leaders.h"

#include <glog/logging.h>

#include <cstdint>
#include <optional>

#include "controller/planner/replica_rules.h"
#include "metadata/image/features.h"

namespace barnabas::active {
namespace {

bool CannotReach(const Liveness& liveness, BrokerId from, BrokerId to) {
  const BrokerLiveness* const life = liveness.Find(from);
  return life != nullptr && life->open &&
         planner::Contains(life->unreachable, to);
}

// Counts the live replicas that report the leader, but not `successor`. The
// successor itself is one of them.
int64_t CountSupporters(const image::ClusterImage& image,
                        const Liveness& liveness,
                        const image::PartitionState& state,
                        BrokerId successor) {
  int64_t count = 0;
  for (const BrokerId id : state.replicas) {
    if (planner::IsLive(image, id) && CannotReach(liveness, id, state.leader) &&
        !CannotReach(liveness, id, successor))
      ++count;
  }
  return count;
}

}  // namespace

bool UnreachableLeaders::MayDepose(const Liveness& liveness,
                                   const TopicPartition& key, BrokerId follower,
                                   BrokerId leader, absl::Duration now) const {
  if (!CannotReach(liveness, follower, leader)) return false;
  const auto last = deposed_.find(key);
  // Two brokers without any connection would replace each other without end.
  return last == deposed_.end() || (now - last->second >= kDeposePeriod &&
                                    !CannotReach(liveness, leader, follower));
}

void UnreachableLeaders::OnProposed(
    const image::ClusterImage& before, const image::ClusterImage& after,
    const internal::v1::AlterPartitionsRequest& request, absl::Duration now) {
  for (const internal::v1::PartitionProposal& proposal : request.proposals()) {
    const std::optional<TopicId> topic = TopicId::Parse(proposal.topic_id());
    if (proposal.isr().empty() || proposal.has_successor() ||
        !topic.has_value())
      continue;
    const TopicPartition key{*topic, PartitionIndex(proposal.partition())};
    const image::PartitionState* const old = before.FindPartition(key);
    const image::PartitionState* const partition = after.FindPartition(key);
    if (old != nullptr && partition != nullptr &&
        old->leader != partition->leader)
      deposed_.insert_or_assign(key, now);
  }
}

std::vector<TopicPartition> UnreachableLeaders::OnHeartbeat(
    const image::ClusterImage& image, const Liveness& liveness,
    BrokerId follower, absl::Duration now) {
  planner::ElectionSettings settings(image);
  const auto is_below_minimum = [&](const TopicPartition& key) {
    const image::PartitionState* const state = image.FindPartition(key);
    return state != nullptr &&
           std::ssize(state->isr) < settings.MinInSync(key.topic, *state);
  };
  std::erase_if(deposed_, [&](const auto& each) {
    return now - each.second >= kDeposePeriod && !is_below_minimum(each.first);
  });
  Reports earlier = std::move(reported_[follower]);
  Forget(follower);
  const BrokerLiveness* const life = liveness.Find(follower);
  CHECK(life != nullptr) << "the sender of a heartbeat has a session";
  if (life->unreachable.empty() || life->faults.disk_full() ||
      life->faults.disk_stalled_ms() > 0 || !planner::IsLive(image, follower) ||
      !image::ComparesLogs(image))
    return {};
  std::vector<TopicPartition> due;
  for (const TopicPartition& key : image.PartitionsOn(follower)) {
    const image::PartitionState& state = *image.FindPartition(key);
    if (!state.HasLeader() || !planner::Contains(state.elr, follower) ||
        !CannotReach(liveness, follower, state.leader) ||
        !is_below_minimum(key))
      continue;
    const auto report =
        earlier.try_emplace({key, state.leader_epoch}, now).first;
    reported_[follower].insert(*report);
    if (now - report->second < kReportedMin) continue;
    // The last replacement may have chosen the broker that is cut off. If the
    // two report each other, the other replicas decide.
    if (!MayDepose(liveness, key, follower, state.leader, now) &&
        (now - deposed_.at(key) < kDeposePeriod ||
         CountSupporters(image, liveness, state, follower) <
             settings.MinInSync(key.topic, state)))
      continue;
    deposed_.insert_or_assign(key, now);
    due.push_back(key);
  }
  return due;
}

}  // namespace barnabas::active
