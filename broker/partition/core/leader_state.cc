#include "broker/partition/core/leader_state.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"

namespace barnabas::replica {
namespace {

bool Contains(const std::vector<BrokerId>& list, BrokerId broker) {
  return std::find(list.begin(), list.end(), broker) != list.end();
}

}  // namespace

LeaderState::LeaderState(const Options& options, absl::Duration now)
    : options_(options),
      epoch_start_(options.own.written),
      begun_(now),
      own_(options.own),
      members_(options.members),
      high_watermark_(std::min(options.high_watermark, options.own.written)),
      propose_after_(now) {
  Advance();
}

std::optional<BrokerEpoch> LeaderState::LiveEpoch(BrokerId broker) const {
  for (const Member& member : members_.live) {
    if (member.broker == broker) return member.epoch;
  }
  return std::nullopt;
}

bool LeaderState::IsInSync(BrokerId broker) const {
  return Contains(members_.isr, broker);
}

bool LeaderState::HasEverything(BrokerId broker) const {
  const auto found = followers_.find(broker);
  return found != followers_.end() && found->second.ends.has_value() &&
         found->second.ends->written >= own_.written;
}

void LeaderState::OnOwnEnds(const ReplicaEnds& ends, absl::Duration now) {
  if (ends.written > own_.written) {
    for (auto& [broker, follower] : followers_) {
      if (!follower.ends.has_value() || follower.ends->written < own_.written) {
        continue;
      }
      // It had everything until now.
      follower.caught_up = follower.progressed = now;
      follower.goal = ends.written;
      follower.goal_time = now;
    }
  }
  own_ = ends;
  Advance();
}

void LeaderState::OnFollowerConnected(const Member& follower,
                                      absl::Duration now) {
  const auto [found, added] = followers_.try_emplace(follower.broker);
  Follower& state = found->second;
  if (added) {
    // A new replica must catch up before the high watermark waits for it.
    state.caught_up =
        IsInSync(follower.broker) ? begun_ : now - 2 * kCaughtUpMax;
    state.progressed = now;
  }
  state.epoch = follower.epoch;
  state.connected = true;
  state.failed = false;
  state.joining_since.reset();
  state.ends.reset();
  state.goal = own_.written;
  state.goal_time = now;
}

void LeaderState::OnFollowerEnds(BrokerId broker, const ReplicaEnds& ends,
                                 absl::Duration now) {
  const auto found = followers_.find(broker);
  if (found == followers_.end() || !found->second.connected) return;
  Follower& follower = found->second;
  if (ends.written >= own_.written || !follower.last_report.has_value() ||
      ends.written > follower.last_report->written) {
    follower.progressed = now;
    follower.interrupted = false;
  }
  follower.ends = follower.last_report = ends;
  confirmed_start_ = std::max(confirmed_start_, ends.checked_start);
  if (ends.written >= own_.written) {
    follower.caught_up = now;
  } else if (ends.written >= follower.goal) {
    follower.caught_up = std::max(follower.caught_up, follower.goal_time);
    follower.goal = own_.written;
    follower.goal_time = now;
  }
  Advance();
}

void LeaderState::OnFollowerGone(BrokerId broker, bool failed,
                                 absl::Duration now) {
  const auto found = followers_.find(broker);
  if (found == followers_.end()) return;
  Follower& follower = found->second;
  if (follower.connected) follower.disconnected = now;
  if (follower.ends.has_value() && follower.ends->written >= own_.written) {
    follower.progressed = now;
  }
  follower.interrupted = true;
  follower.connected = false;
  follower.failed = failed;
  follower.joining_since.reset();
  follower.ends.reset();
  Advance();
}

void LeaderState::SetMembers(const Members& members, absl::Duration now) {
  const bool changed = members.partition_epoch > members_.partition_epoch;
  members_ = members;
  if (open_.has_value() && members.partition_epoch > open_->partition_epoch) {
    // Committed, or overtaken by another change.
    open_.reset();
  }
  if (changed) propose_after_ = now;
  Advance();
}

void LeaderState::SetFlush(FlushMode flush) {
  options_.flush = flush;
  Advance();
}

bool LeaderState::IsCounted(BrokerId broker, const Follower& follower) const {
  if (IsInSync(broker)) return true;
  return follower.joining_since.has_value() ||
         (open_.has_value() && Contains(open_->isr, broker));
}

void LeaderState::Advance() {
  if (!MayCommit()) return;
  Offset lowest = Counted(own_);
  for (const BrokerId broker : members_.isr) {
    if (broker != options_.self && !followers_.contains(broker)) return;
  }
  for (const auto& [broker, follower] : followers_) {
    if (!IsCounted(broker, follower)) continue;
    if (!follower.ends.has_value()) return;
    lowest = std::min(lowest, Counted(*follower.ends));
  }
  high_watermark_ = std::max(high_watermark_, lowest);
}

uint64_t LeaderState::ProbeReturnedBy(BrokerId broker) const {
  if (broker == options_.self) return probe_;
  const auto found = followers_.find(broker);
  if (found == followers_.end()) return 0;
  const Follower& follower = found->second;
  // Another run of the broker than the one in the metadata may have led.
  if (!follower.ends.has_value() || LiveEpoch(broker) != follower.epoch) {
    return 0;
  }
  return follower.ends->probe;
}

uint64_t LeaderState::ConfirmedProbe() const {
  if (!MayCommit()) return 0;
  uint64_t lowest = probe_;
  for (const BrokerId broker : members_.isr) {
    lowest = std::min(lowest, ProbeReturnedBy(broker));
  }
  if (!open_.has_value()) return lowest;
  for (const BrokerId broker : open_->isr) {
    lowest = std::min(lowest, ProbeReturnedBy(broker));
  }
  return lowest;
}

FollowerPosition LeaderState::PositionOf(BrokerId follower) const {
  const auto found = followers_.find(follower);
  if (found == followers_.end()) return {};
  return {found->second.connected, found->second.last_report};
}

bool LeaderState::IsBehind(const Follower* follower) const {
  if (follower == nullptr || !follower->ends.has_value()) {
    const bool connected = follower != nullptr && follower->connected;
    return high_watermark_ < own_.written || (!connected && probe_ > 0);
  }
  return follower->ends->written < own_.written ||
         Counted(*follower->ends) < Counted(own_);
}

bool LeaderState::MustLeave(BrokerId broker, absl::Duration now) const {
  const std::optional<BrokerEpoch> live = LiveEpoch(broker);
  // The controller removes it, and refuses proposals that contain it.
  if (!live.has_value()) return true;
  const absl::Duration absent_max =
      std::min(options_.disconnected_max, options_.lag_max);
  const auto found = followers_.find(broker);
  if (found == followers_.end()) {
    return IsBehind(nullptr) && now - begun_ > absent_max;
  }
  const Follower& follower = found->second;
  if (follower.failed) return true;
  if (!IsBehind(&follower)) return false;
  if (follower.interrupted &&
      now - follower.progressed > options_.disconnected_max &&
      (!follower.last_report.has_value() ||
       follower.last_report->written < own_.written)) {
    return true;
  }
  return follower.connected ? now - follower.caught_up > options_.lag_max
                            : now - follower.disconnected > absent_max;
}

bool LeaderState::MayJoin(BrokerId broker, Follower& follower,
                          absl::Duration now) {
  const bool eligible =
      follower.connected && !follower.failed && follower.ends.has_value() &&
      !follower.ends->backfills && LiveEpoch(broker) == follower.epoch;
  if (!eligible) {
    follower.joining_since.reset();
    return false;
  }
  // Without new records, it does not report again.
  if (follower.ends->written >= own_.written) follower.caught_up = now;
  if (!follower.joining_since.has_value()) {
    if (now < follower.pause_until || now - follower.caught_up > kCaughtUpMax) {
      return false;
    }
    follower.joining_since = now;
  }
  const Offset counted = Counted(*follower.ends);
  // With an older log start, it would bring trimmed records back as a leader.
  if (counted >= high_watermark_ &&
      follower.ends->log_start >= members_.trimmed.value_or(own_.log_start) &&
      counted >= epoch_start_) {
    return true;
  }
  if (now - *follower.joining_since > kJoiningMax) {
    follower.joining_since.reset();
    follower.pause_until = now + kJoiningPause;
    Advance();
  }
  return false;
}

bool LeaderState::MustEndEligibility(absl::Duration now) const {
  if (members_.eligible.empty() || !HasEnough()) return false;
  return now - begun_ >= kEligibleWaitMax ||
         std::none_of(
             members_.eligible.begin(), members_.eligible.end(),
             [this](BrokerId id) { return LiveEpoch(id).has_value(); });
}

bool LeaderState::MayReportSynced(const std::vector<BrokerId>& isr) const {
  // With flush=os, later records will be committed without a sync.
  if (options_.flush != FlushMode::kDisk) return false;
  if (!members_.synced && std::ssize(isr) < members_.needed) return false;
  // Earlier leaders may have committed more than this one knows. Those records
  // are only known to be on disk if the metadata says so.
  const Offset committed = members_.synced
                               ? high_watermark_
                               : std::max(high_watermark_, epoch_start_);
  return std::all_of(isr.begin(), isr.end(), [&](BrokerId broker) {
    if (broker == options_.self) return own_.durable >= committed;
    const auto found = followers_.find(broker);
    // A follower without a report is in sync, so the metadata speaks for it.
    if (found == followers_.end() || !found->second.ends.has_value())
      return members_.synced;
    return found->second.ends->durable >= committed;
  });
}

bool LeaderState::MustReportSynced() const {
  return !members_.synced && members_.eligible.empty() &&
         LiveEpoch(options_.self).has_value() && MayReportSynced(members_.isr);
}

std::optional<IsrProposal> LeaderState::Propose(absl::Duration now) {
  if (now < propose_after_) return std::nullopt;
  if (open_.has_value()) {
    if (!open_->in_doubt) return std::nullopt;
    // When this is committed, the partition has a new epoch, and the attempt in
    // doubt can no longer be accepted.
    std::optional<IsrProposal> present = ProposalOf(members_.isr);
    open_->in_doubt = !present.has_value();
    return present;
  }
  // This runs for every batch, and allocates memory only for a change.
  const auto stays = [&](BrokerId broker) {
    return broker == options_.self || !MustLeave(broker, now);
  };
  bool changed = !std::all_of(members_.isr.begin(), members_.isr.end(), stays);
  std::vector<BrokerId> isr;
  for (auto& [broker, follower] : followers_) {
    if (IsInSync(broker) || !MayJoin(broker, follower, now)) continue;
    isr.push_back(broker);
    changed = true;
  }
  if (!changed && !MustEndEligibility(now) && !MustReportSynced())
    return std::nullopt;
  std::copy_if(members_.isr.begin(), members_.isr.end(),
               std::inserter(isr, isr.begin()), stays);
  std::optional<IsrProposal> proposal = ProposalOf(isr);
  if (!proposal.has_value()) return std::nullopt;
  open_ = OpenProposal{std::move(isr), members_.partition_epoch};
  return proposal;
}

std::optional<IsrProposal> LeaderState::ProposalOf(
    const std::vector<BrokerId>& isr) const {
  IsrProposal proposal;
  proposal.partition_epoch = members_.partition_epoch;
  proposal.synced = MayReportSynced(isr);
  for (const BrokerId broker : isr) {
    const std::optional<BrokerEpoch> live = LiveEpoch(broker);
    // This broker itself may be fenced in the metadata that it has applied.
    if (!live.has_value()) return std::nullopt;
    const auto found = followers_.find(broker);
    const Follower* follower =
        found == followers_.end() ? nullptr : &found->second;
    proposal.isr.push_back({broker, follower == nullptr || !follower->connected
                                        ? *live
                                        : follower->epoch});
  }
  return proposal;
}

std::optional<IsrProposal> LeaderState::ProposeSuccessor(BrokerId successor) {
  if (open_.has_value() || !IsInSync(successor)) return std::nullopt;
  if (!HasEverything(successor)) {
    return std::nullopt;
  }
  open_ = OpenProposal{members_.isr, members_.partition_epoch};
  IsrProposal proposal;
  proposal.partition_epoch = members_.partition_epoch;
  proposal.successor = successor;
  return proposal;
}

void LeaderState::OnProposalRefused(PartitionEpoch proposed, bool in_doubt,
                                    absl::Duration now) {
  // The metadata has overtaken the proposal, and another one may be open.
  if (!open_.has_value() || open_->partition_epoch != proposed) return;
  if (in_doubt) {
    open_->in_doubt = true;
  } else {
    open_.reset();
    // A follower whose disk hangs stays level with the high watermark that it
    // holds back, so MayJoin would never give up on it.
    for (auto& [broker, follower] : followers_) {
      if (IsInSync(broker) || !IsBehind(&follower) ||
          now - follower.joining_since.value_or(now) <= kJoiningMax)
        continue;
      follower.joining_since.reset();
      follower.pause_until = now + kJoiningPause;
    }
  }
  propose_after_ = now + kRefusedPause;
  Advance();
}

bool LeaderState::NeedsTick() const {
  if ((HasEnough() && !MayCommit()) || MustReportSynced()) return true;
  for (const BrokerId broker : members_.isr) {
    if (broker == options_.self) continue;
    const auto found = followers_.find(broker);
    if (IsBehind(found == followers_.end() ? nullptr : &found->second)) {
      return true;
    }
  }
  for (const auto& [broker, follower] : followers_) {
    if (!IsInSync(broker) && follower.connected) return true;
  }
  return false;
}

int32_t LeaderState::ReplicasWith(Offset end) const {
  int32_t count = Counted(own_) >= end ? 1 : 0;
  for (const auto& [broker, follower] : followers_) {
    if (follower.ends.has_value() && Counted(*follower.ends) >= end) ++count;
  }
  return count;
}

bool LeaderState::IsDurableOnAll(Offset end) const {
  if (own_.durable < end) return false;
  for (const BrokerId broker : members_.isr) {
    if (broker == options_.self) continue;
    const auto found = followers_.find(broker);
    if (found == followers_.end() || !found->second.ends.has_value() ||
        found->second.ends->durable < end) {
      return false;
    }
  }
  return true;
}

std::optional<Offset> LeaderState::LowestFollowerEnd() const {
  std::optional<Offset> lowest;
  for (const auto& [broker, follower] : followers_) {
    if (!follower.connected) continue;
    const Offset end =
        follower.ends.has_value() ? follower.ends->written : Offset(0);
    lowest = std::min(lowest.value_or(end), end);
  }
  return lowest;
}

Offset LeaderState::LogStartOnAll() const {
  // An eligible replica may lead next, and its log start is not known.
  if (!MayCommit()) return Offset(0);
  Offset lowest = own_.log_start;
  for (const BrokerId broker : members_.isr) {
    if (broker != options_.self && !followers_.contains(broker)) {
      return Offset(0);
    }
  }
  for (const auto& [broker, follower] : followers_) {
    if (!IsCounted(broker, follower)) continue;
    if (!follower.ends.has_value()) return Offset(0);
    lowest = std::min(lowest, follower.ends->log_start);
  }
  return lowest;
}

absl::Status CheckLeaderEpoch(LeaderEpoch current,
                              std::optional<LeaderEpoch> expected) {
  if (!expected.has_value() || *expected == current) return absl::OkStatus();
  if (*expected < current) {
    return MakeError(
        ErrorCode::kFencedLeaderEpoch,
        absl::StrCat("leader epoch ", expected->value(),
                     " of the request is older than the partition's ",
                     current.value()),
        "refresh metadata and send again with the new epoch");
  }
  return MakeError(ErrorCode::kUnknownLeaderEpoch,
                   absl::StrCat("leader epoch ", expected->value(),
                                " of the request is newer than the ",
                                current.value(), " that this broker knows"),
                   "wait until the broker has caught up, then send again");
}

}  // namespace barnabas::replica
