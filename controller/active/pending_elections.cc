#include "controller/active/pending_elections.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

namespace barnabas::active {
namespace {

// A log does not change by itself while its partition has no leader.
bool IsReplaced(const internal::v1::LogReport& before,
                const internal::v1::LogReport& now) {
  const auto end_of = [](const internal::v1::LogReport& log) {
    return std::pair(log.log_end(),
                     log.epochs().empty() ? -1 : log.epochs(0).epoch());
  };
  return planner::IsUsable(now) && end_of(before) != end_of(now);
}

}  // namespace

PendingElections::Election* PendingElections::Find(
    const image::ClusterImage& image, const TopicPartition& key,
    LeaderEpoch epoch) {
  const image::PartitionState* const state = image.FindPartition(key);
  if (state == nullptr || state->leader_epoch != epoch) return nullptr;
  Election& election = elections_[key];
  if (election.epoch != epoch) election = Election();
  election.epoch = epoch;
  return &election;
}

void PendingElections::Add(const image::ClusterImage& image, BrokerId broker,
                           const internal::v1::BrokerHeartbeat& heartbeat) {
  for (const internal::v1::LogReport& log : heartbeat.logs()) {
    const std::optional<TopicId> topic = TopicId::Parse(log.topic_id());
    if (!topic.has_value()) continue;
    const TopicPartition key{*topic, PartitionIndex(log.partition())};
    Election* const election =
        Find(image, key, LeaderEpoch(log.leader_epoch()));
    if (election == nullptr) continue;
    // Machines that return together start within a short time of each other,
    // however long the first of them has been waiting. A replica that only
    // restarts must not postpone the election, unless its log was replaced.
    const auto earlier = election->reports.find(broker);
    if (earlier == election->reports.end() ||
        IsReplaced(earlier->second.log, log))
      election->since.reset();
    election->reports[broker] = {BrokerEpoch(heartbeat.broker_epoch()), log};
    changed_.push_back(key);
  }
}

void PendingElections::NoteRefusals(
    const image::ClusterImage& image,
    const internal::v1::AlterPartitionsRequest& request) {
  for (const internal::v1::PartitionProposal& proposal : request.proposals()) {
    const std::optional<TopicId> topic = TopicId::Parse(proposal.topic_id());
    if (!proposal.refuses_leader() || !topic.has_value()) continue;
    Election* const election =
        Find(image, {*topic, PartitionIndex(proposal.partition())},
             LeaderEpoch(proposal.leader_epoch()).Next());
    if (election != nullptr) election->refuser = BrokerId(request.broker_id());
  }
}

void PendingElections::Depose(const image::ClusterImage& image,
                              const TopicPartition& key, BrokerId follower,
                              planner::Records& records) {
  const image::PartitionState& state = *image.FindPartition(key);
  CHECK(state.HasLeader()) << "only a leader is deposed";
  planner::AddPartitionChange(key, records)->set_leader(kNoBroker.value());
  Election& election = elections_[key] = Election();
  election.epoch = state.leader_epoch.Next();
  election.deposed = state.leader;
  election.deposer = follower;
}

std::vector<planner::ReplicaLog> PendingElections::LogsOf(
    const image::ClusterImage& image, const TopicPartition& key) const {
  std::vector<planner::ReplicaLog> logs;
  const auto found = elections_.find(key);
  const image::PartitionState* const state = image.FindPartition(key);
  if (found == elections_.end() || state == nullptr ||
      state->leader_epoch != found->second.epoch) {
    return logs;
  }
  for (const auto& [id, report] : found->second.reports) {
    const image::BrokerState* const broker = image.FindBroker(id);
    if (broker == nullptr || !planner::Contains(state->replicas, id)) continue;
    logs.push_back(
        {.broker = id,
         .live = broker->IsEligible() && broker->epoch == report.sender,
         .report = &report.log});
  }
  return logs;
}

planner::Records PendingElections::Plan(const planner::PlanContext& context,
                                        absl::Duration now) {
  std::vector<TopicPartition> keys = std::exchange(changed_, {});
  if (now >= next_pass_) {
    next_pass_ = now + kPassInterval;
    keys.clear();
    for (const auto& [key, election] : elections_) keys.push_back(key);
  }
  planner::Records records;
  planner::ElectionSettings settings(context.image);
  for (const TopicPartition& key : keys) {
    const auto found = elections_.find(key);
    if (found == elections_.end()) continue;
    Election& pending = found->second;
    const image::PartitionState* const before =
        context.image.FindPartition(key);
    if (before == nullptr || before->leader_epoch != pending.epoch) {
      elections_.erase(found);
      continue;
    }
    // A leader that has lost its log reports it for an unclean election.
    if (before->HasLeader()) continue;
    planner::LogElection election{.logs = LogsOf(context.image, key),
                                  .now_ms = context.now_ms,
                                  .deposed = pending.deposed,
                                  .deposer = pending.deposer};
    if (std::none_of(election.logs.begin(), election.logs.end(),
                     [](const planner::ReplicaLog& log) { return log.live; })) {
      pending.since.reset();
      pending.obstacle = absl::OkStatus();
      continue;
    }
    pending.since = pending.since.value_or(now);
    election.waited = now - *pending.since;
    for (const BrokerId id :
         {pending.refuser, pending.deposed, pending.deposer}) {
      election.awaits_refuser |=
          !pending.reports.contains(id) && planner::IsLive(context.image, id);
    }
    image::PartitionState after = *before;
    pending.obstacle =
        planner::ElectByLogs(context.image, key, election, settings, after);
    if (!pending.obstacle.ok()) continue;
    planner::AddDifference(key, *before, after, records);
    elections_.erase(found);
  }
  return records;
}

std::map<TopicPartition, absl::Status> PendingElections::Obstacles() const {
  std::map<TopicPartition, absl::Status> obstacles;
  for (const auto& [key, election] : elections_) {
    if (!election.obstacle.ok()) obstacles.emplace(key, election.obstacle);
  }
  return obstacles;
}

}  // namespace barnabas::active
