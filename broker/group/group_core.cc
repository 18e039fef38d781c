#include "broker/group/group_core.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/group/group_view.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"

namespace barnabas::group {
namespace {

// A round takes no further event after this many bytes or events.
constexpr int64_t kRoundBytes = kMiB;
constexpr int kRoundEvents = 1000;
// A longer time between two rounds does not count against members, because the
// coordinator could not hear or answer them.
constexpr absl::Duration kStall = absl::Milliseconds(500);
// The work of a sweep per tick, in offsets. A group counts as 20 offsets.
constexpr int64_t kSweepWork = 500;
constexpr int64_t kSweepWorkPerGroup = 20;
constexpr int64_t kSweepIntervalMsMax = 10 * kMinuteMs;

const KafkaRequest::Body* KafkaBodyOf(const GroupCore::Event& event) {
  const auto* called = std::get_if<GroupCore::KafkaCalled>(&event);
  return called == nullptr ? nullptr : &called->request->body;
}

bool Deletes(const GroupCore::Event& event) {
  if (const KafkaRequest::Body* body = KafkaBodyOf(event)) {
    return std::holds_alternative<kafka::OffsetDeleteRequest>(*body) ||
           std::holds_alternative<KafkaGroupDeletion>(*body);
  }
  const auto* called = std::get_if<GroupCore::Called>(&event);
  return called != nullptr &&
         (std::holds_alternative<v1::DeleteOffsetsRequest>(*called->request) ||
          std::holds_alternative<v1::DeleteGroupRequest>(*called->request));
}

// Subscriptions become records only at the end of a round.
size_t SubscriptionBytes(const GroupCore::Event& event) {
  if (const auto* joined = std::get_if<GroupCore::Joined>(&event))
    return joined->frame->ByteSizeLong();
  const auto* heartbeat =
      std::get_if<kafka::ConsumerGroupHeartbeatRequest>(KafkaBodyOf(event));
  if (heartbeat != nullptr && heartbeat->subscribed_topic_names.has_value()) {
    size_t bytes = 0;
    for (const std::string& name : *heartbeat->subscribed_topic_names)
      bytes += name.size();
    return bytes;
  }
  const auto* received = std::get_if<GroupCore::Received>(&event);
  return received == nullptr ? 0 : received->frame->subscribe().ByteSizeLong();
}

}  // namespace

void GroupCore::Enqueue(Event event, const Instant& now) {
  queue_.push_back({std::move(event), now.monotonic});
}

absl::StatusOr<std::optional<std::vector<Batch>>> GroupCore::Plan(
    const Metadata& metadata, const Instant& now) {
  const absl::Duration pause = now.monotonic - now_.monotonic;
  if (pause > kStall) ExtendTimeouts(pause - kStall);
  const bool topics_changed =
      metadata.topics_version != metadata_.topics_version;
  metadata_ = metadata;
  now_ = now;
  if (!std::exchange(staged_loaded_, true)) {
    staged_.Load();
    if (metadata.just_restored) RemoveRestoredMembers();
  }
  if (topics_changed) {
    queues_.OnTopicsChanged();
    for (auto& [name, group] : groups_)
      Use(name).OnTopicsChanged(metadata_.image);
  }
  const bool tick = now.monotonic - last_tick_ >= kTick / 2;
  if (tick) {
    last_tick_ = now.monotonic;
    replies_.deleted_jobs.merge(queues_.Sweep(metadata_.image, now_));
    Sweep();
  }
  HandleQueue();
  if (tick) RemoveOverdueMembers();
  for (const std::string& name : used_) Settle(groups_.at(name));
  RETURN_IF_ERROR(table_.status());
  if (table_.bytes() > 0 || !replies_.frames.empty() ||
      !replies_.responses.empty() || !replies_.kafka.empty() ||
      !replies_.transactions.empty() || !heartbeats_.empty())
    return table_.TakeBatches();
  EndRound();
  return std::nullopt;
}

void GroupCore::HandleQueue() {
  int64_t subscription_bytes = 0;
  for (int handled = 0; handled < kRoundEvents && !queue_.empty(); ++handled) {
    if (table_.bytes() + subscription_bytes >= kRoundBytes) return;
    // A deletion reads the table, which lacks the records of this round.
    if (table_.bytes() > 0 && Deletes(queue_.front().event)) return;
    const auto* called = std::get_if<QueueCalled>(&queue_.front().event);
    if (called != nullptr && queues_.NeedsNextRound(*called->request)) return;
    const Queued next = std::move(queue_.front());
    queue_.pop_front();
    subscription_bytes += static_cast<int64_t>(SubscriptionBytes(next.event));
    std::visit([this](const auto& event) { On(event); }, next.event);
  }
}

absl::StatusOr<GroupCore::Replies> GroupCore::Complete() {
  // The table now has the commits of this round, after which new owners begin.
  staged_.EndRound();
  for (const std::string& name : used_) {
    Group& group = groups_.at(name);
    for (auto& [id, member] : group.members()) {
      if (member.session == 0 || !member.outdated ||
          AwaitsTransaction(group, member))
        continue;
      member.outdated = false;
      v1::MemberAssignment* sent = Send(member.session).mutable_assignment();
      *sent = AssignmentOf(group, member, OffsetsOf(group));
      sent->set_number(++sessions_.at(member.session).assignments);
    }
  }
  AnswerHeartbeats();
  RETURN_IF_ERROR(table_.status());
  EndRound();
  return std::exchange(replies_, {});
}

void GroupCore::EndRound() {
  for (const std::string& name : std::exchange(used_, {})) {
    if (groups_.at(name).idle()) groups_.erase(name);
  }
  active_groups_ = groups_.size();
  queues_.EndRound();
}

Group& GroupCore::Use(const std::string& name) {
  const auto [entry, added] = groups_.try_emplace(name, name, &table_, now_);
  if (added) entry->second.OnTopicsChanged(metadata_.image);
  used_.insert(name);
  return entry->second;
}

void GroupCore::Settle(Group& group) {
  if (auto rebalance = group.Settle(metadata_.image, now_)) {
    replies_.rebalances.emplace_back(group.name(), *std::move(rebalance));
  }
  for (auto& [call, response] : group.classic().TakeAnswers())
    replies_.kafka.emplace_back(call, std::move(response));
}

absl::StatusOr<GroupOffsets::List<v1::RefusedOffset>> GroupCore::Commit(
    Group& group, const GroupOffsets::List<v1::GroupOffset>& offsets,
    const std::optional<GroupOffsets::Committer>& committer,
    GroupOffsets::Negative negative, int64_t retention_ms) {
  ASSIGN_OR_RETURN(auto refused,
                   OffsetsOf(group).Commit(offsets, committer, negative,
                                           now_.wall_ms, retention_ms));
  if (staged_.Has(group.name())) {
    std::set<StagedOffsets::Place> places;
    for (const v1::GroupOffset& offset : offsets)
      places.emplace(offset.topic(), offset.partition());
    for (const v1::RefusedOffset& offset : refused)
      places.erase({offset.topic(), offset.partition()});
    staged_.OnCommitted(group.name(), places);
  }
  replies_.committed_offsets += offsets.size() - refused.size();
  replies_.refused_offsets += refused.size();
  return refused;
}

absl::StatusOr<int32_t> GroupCore::DeleteOffsets(
    Group& group, const GroupOffsets::List<v1::PartitionList>& topics) {
  ASSIGN_OR_RETURN(const int32_t deleted, OffsetsOf(group).Delete(topics));
  if (!staged_.Has(group.name())) return deleted;
  // The commit of an earlier staged offset would undo the deletion.
  std::set<StagedOffsets::Place> kept = staged_.Unstable(group.name());
  std::set<StagedOffsets::Place> places;
  for (const v1::PartitionList& list : topics) {
    auto next = kept.lower_bound({list.topic(), 0});
    if (next == kept.end() || next->first != list.topic()) continue;
    if (list.partitions().empty()) {
      while (next != kept.end() && next->first == list.topic())
        places.insert(kept.extract(next++));
    }
    for (const int32_t partition : list.partitions())
      places.insert(kept.extract({list.topic(), partition}));
  }
  staged_.OnCommitted(group.name(), places);
  return deleted;
}

void GroupCore::ExtendTimeouts(absl::Duration by) {
  queue_members_.ExtendTimeouts(by);
  for (auto& [name, group] : groups_) {
    for (auto& [id, member] : group.members()) {
      member.expires += by;
      member.release_by += by;
      if (member.join_by.has_value()) *member.join_by += by;
      if (member.sync_by.has_value()) *member.sync_by += by;
    }
    group.classic().ExtendTimeouts(by);
  }
}

void GroupCore::RemoveOverdueMembers() {
  // The heartbeat of a member may still be in the queue.
  const absl::Duration handled_until =
      queue_.empty() ? now_.monotonic : queue_.front().arrived;
  queue_members_.Expire(handled_until);
  const auto is_over = [&](const std::optional<absl::Duration>& deadline) {
    return deadline.has_value() && *deadline <= handled_until;
  };
  const auto text = [](int32_t ms) {
    return absl::FormatDuration(absl::Milliseconds(ms));
  };
  for (auto& [name, group] : groups_) {
    if (group.classic().Expire(handled_until, now_)) Use(name);
    for (auto next = group.members().begin(); next != group.members().end();) {
      const auto& [id, member] = *next++;
      if (member.expires <= handled_until) {
        const std::string timeout = text(member.value.session_timeout_ms);
        Fence(Use(name), std::string(id), v1::REBALANCE_CAUSE_MEMBER_SILENT,
              member.away ? "left and did not return within " + timeout
              : !member.IsConnected() ? "lost its connection and did not return"
                                      : "was silent for " + timeout);
      } else if (member.current.state == MemberState::kRevoking &&
                 member.release_by <= handled_until) {
        Fence(Use(name), std::string(id), v1::REBALANCE_CAUSE_MEMBER_FENCED,
              "did not release its partitions within " +
                  text(member.value.rebalance_timeout_ms));
      } else if (is_over(member.join_by) || is_over(member.sync_by)) {
        Fence(
            Use(name), std::string(id), v1::REBALANCE_CAUSE_MEMBER_FENCED,
            absl::StrCat("did not ",
                         is_over(member.join_by) ? "join" : "send SyncGroup",
                         " within ", text(member.value.rebalance_timeout_ms)));
      }
    }
  }
}

void GroupCore::RemoveRestoredMembers() {
  constexpr v1::RebalanceCause kCause = v1::REBALANCE_CAUSE_MEMBER_FENCED;
  const std::string what = "had joined before the cluster was restored";
  std::vector<std::string> names;
  table_.ForEachGroup("", [&](const std::string& name) {
    names.push_back(name);
    return true;
  });
  for (const std::string& name : names) {
    if (Group(name, &table_, now_).idle()) continue;
    Group& group = Use(name);
    while (!group.members().empty())
      Fence(group, std::string(group.members().begin()->first), kCause, what);
    for (ClassicGroup& classic = group.classic(); !classic.members().empty();)
      classic.Remove(std::string(classic.members().begin()->first), kCause,
                     what, now_);
  }
}

void GroupCore::Sweep() {
  const int64_t retention_ms = metadata_.retention_ms.value_or(INT64_MAX);
  const int64_t interval_ms = std::min(retention_ms / 2, kSweepIntervalMsMax);
  if (now_.monotonic < swept_at_ + absl::Milliseconds(interval_ms)) return;
  const int64_t oldest_ms = std::max<int64_t>(now_.wall_ms, 0) - retention_ms;
  for (int64_t work = 0; work < kSweepWork;) {
    table_.ForEachGroup(std::exchange(swept_group_, ""),
                        [&](const std::string& name) {
                          swept_group_ = name;
                          return false;
                        });
    if (swept_group_.empty()) {
      swept_at_ = now_.monotonic;
      return;
    }
    Group& group = Use(swept_group_);
    // It finds the topics of classic members.
    if (group.members().empty()) Settle(group);
    const auto [expired, kept] =
        OffsetsOf(group).Expire(oldest_ms, now_.wall_ms);
    if (expired > 0)
      replies_.expired_offsets.emplace_back(group.name(), expired);
    // The last rebalance of an empty group is the one that made it empty.
    const std::vector<v1::Rebalance>& rebalances = group.value().rebalances;
    if (kept == 0 && group.idle() && !staged_.Has(group.name()) &&
        (rebalances.empty() || rebalances.back().time_ms() <= oldest_ms)) {
      group.Delete();
    }
    work += kSweepWorkPerGroup + expired + kept;
  }
}

}  // namespace barnabas::group
