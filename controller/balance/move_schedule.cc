#include "controller/balance/move_schedule.h"

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "controller/planner/replica_rules.h"

namespace barnabas::balance {

MoveSchedule::MoveSchedule(const PlanDraft& draft) : model_(draft.model()) {
  ObserveBrokers();
  for (int i = 0; i < model_.layout().size(); ++i) {
    const image::PartitionState& state = model_.layout().StateOf(i);
    for (const BrokerId id : state.adding) {
      if (state.HasLeader() && !planner::Contains(state.isr, id))
        CountCopy(i, id,
                  static_cast<v1::BalanceGoal>(state.placement.move_goal));
    }
  }
  for (const PlanDraft::Change& change : draft.changes()) Add(change);
  FinishCopiedMoves();
  std::sort(moves_.begin(), moves_.end(),
            [](const auto& a, const auto& b) { return a.key < b.key; });
}

// A fence or a changed setting can complete a move without a proposal.
void MoveSchedule::FinishCopiedMoves() {
  for (int i = 0; i < model_.layout().size(); ++i) {
    const image::PartitionState& state = model_.layout().StateOf(i);
    if (!state.IsMoving() || !state.HasLeader() ||
        planner::Contains(state.removing, state.leader) ||
        !planner::IsMoveCopied(state, model_.MinInSync(i)))
      continue;
    std::vector<BrokerId> kept =
        planner::Without(state.replicas, state.removing);
    if (kept != model_.layout().IdsOf(i)) continue;
    moves_.push_back({model_.layout().KeyOf(i), state.partition_epoch,
                      std::move(kept),
                      static_cast<v1::BalanceGoal>(state.placement.move_goal)});
  }
}

bool MoveSchedule::IsOn(v1::BalanceGoal goal) const {
  const std::string& mode = model_.settings().mode;
  return mode == "full" || (mode == "repair" && goal <= v1::BALANCE_GOAL_SPACE);
}

std::string MoveSchedule::WaitOf(v1::BalanceGoal goal) const {
  const auto found = waits_.find(goal);
  return found == waits_.end() ? "" : found->second;
}

void MoveSchedule::ObserveBrokers() {
  int counted = 0;
  int fenced = 0;
  absl::Duration changed = -absl::InfiniteDuration();
  for (const ClusterModel::Broker& broker : model_.brokers()) {
    const image::BrokerState& state = *broker.state;
    if (broker.leaving ||
        (state.fenced && model_.image().CountPartitionsOn(state.id) == 0))
      continue;
    ++counted;
    if (state.fenced) ++fenced;
    changed = std::max(changed, broker.observed->changed);
    if (!state.IsEligible() && !broker.gone)
      instability_ = absl::StrCat("broker ", state.id.value(), " is down");
  }
  if (3 * fenced > counted)
    outage_ = absl::StrCat(fenced, " of ", counted,
                           " brokers are down, which is more than a third");
  const absl::Duration manual = model_.observations()->manual_move;
  const absl::Duration left =
      std::max(changed, manual) + model_.settings().stable - model_.now();
  if (manual == model_.now()) instability_ = "a user's move is running";
  if (!instability_.empty() || left <= absl::ZeroDuration()) return;
  instability_ = absl::StrCat(
      "moves begin in ",
      absl::FormatDuration(absl::Ceil(left, absl::Seconds(1))), ", because ",
      manual > changed ? "a user has moved replicas"
                       : "a broker or the active controller has changed");
}

void MoveSchedule::CountCopy(int partition, BrokerId target,
                             v1::BalanceGoal goal) {
  ++copies_[target].all;
  if (model_.partitions()[partition].bytes > kLargeCopyBytes)
    ++copies_[target].large;
  repairing_ |=
      goal != v1::BALANCE_GOAL_UNSPECIFIED && goal <= v1::BALANCE_GOAL_SPACE;
}

std::string MoveSchedule::FindWait(const PlanDraft::Change& change,
                                   const std::vector<BrokerId>& targets) {
  using Kind = PlanDraft::Kind;
  if (change.kind == Kind::kCancellation) return "";
  if (change.kind != Kind::kRequested) {
    if (!IsOn(change.goal)) return "balance.mode is " + model_.settings().mode;
    if (!outage_.empty()) return outage_;
  }
  const bool repairs = change.goal == v1::BALANCE_GOAL_REPLICAS;
  const image::PartitionState& state =
      model_.layout().StateOf(change.partition);
  // A move for racks takes the place of one for space in a plan.
  const bool frees_disk =
      change.goal == v1::BALANCE_GOAL_RACKS &&
      std::any_of(state.replicas.begin(), state.replicas.end(),
                  [&](BrokerId id) { return model_.BrokerOf(id).full; });
  const bool urgent = (repairs && change.kind != Kind::kGrowth) ||
                      change.goal == v1::BALANCE_GOAL_SPACE || frees_disk;
  if (!urgent && !instability_.empty()) return instability_;
  if (change.goal > v1::BALANCE_GOAL_SPACE && repairing_)
    return "the moves of an earlier goal end first";
  const bool large =
      model_.partitions()[change.partition].bytes > kLargeCopyBytes;
  // A move whose copies have ended may wait for a replica on a full disk.
  bool busy = !repairs && state.IsMoving() &&
              (change.goal != v1::BALANCE_GOAL_SPACE ||
               !planner::Without(state.adding, state.isr).empty());
  for (const BrokerId id : targets)
    busy |= copies_[id].all >= kCopiesMax ||
            (large && copies_[id].large >= kLargeCopiesMax);
  return busy ? "the running moves end first" : "";
}

void MoveSchedule::Add(const PlanDraft::Change& change) {
  const image::PartitionState& state =
      model_.layout().StateOf(change.partition);
  PlannedMove move{model_.layout().KeyOf(change.partition),
                   state.partition_epoch,
                   model_.layout().IdsOf(change.partition), change.goal};
  if (move.replicas == planner::Without(state.replicas, state.removing)) return;
  const std::vector<BrokerId> targets =
      planner::Without(move.replicas, state.replicas);
  if (std::string wait = FindWait(change, targets); !wait.empty()) {
    waits_.try_emplace(change.goal, std::move(wait));
    return;
  }
  CHECK(change.kind != PlanDraft::Kind::kCancellation || targets.empty())
      << "a cancellation begins no copy";
  for (const BrokerId id : targets) {
    CHECK_LT(copies_[id].all, kCopiesMax)
        << "a copy begins only in a free slot of its target";
    CountCopy(change.partition, id, change.goal);
  }
  if (!targets.empty())
    model_.observations()->moved[move.key] = {
        model_.partitions()[change.partition].bytes, model_.now()};
  auto& rests = model_.observations()->rests;
  if (change.kind == PlanDraft::Kind::kCancellation) {
    move.goal = static_cast<v1::BalanceGoal>(state.placement.move_goal);
  } else if (change.goal == v1::BALANCE_GOAL_SPACE) {
    rests[move.key].space.Begin(model_.now(), model_.settings().Rest());
  } else if (change.goal == v1::BALANCE_GOAL_LOAD) {
    rests[move.key].load.Begin(model_.now(), model_.settings().Rest());
  }
  moves_.push_back(std::move(move));
}

}  // namespace barnabas::balance
