// The goal "replicas".
#include <glog/logging.h>

#include <algorithm>
#include <optional>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "controller/balance/goals.h"
#include "controller/planner/replica_rules.h"

namespace barnabas::balance {
namespace {

using planner::Contains;
using Kind = PlanDraft::Kind;

constexpr absl::Duration kFullDiskMemory = absl::Hours(7 * 24);

bool Departs(const ClusterModel::Broker& broker) {
  return broker.gone || broker.leaving;
}

// Notes the progress of a new replica. Returns whether it has stalled.
bool ObserveCopy(const ClusterModel& model, int partition, BrokerId target) {
  const std::pair key(model.layout().KeyOf(partition), target);
  const double bytes = std::min(model.BytesOn(partition, target),
                                model.partitions()[partition].bytes);
  const auto found = model.earlier().copies.find(key);
  const bool advanced =
      found == model.earlier().copies.end() || bytes > found->second.bytes;
  Observations::Copy copy =
      advanced ? Observations::Copy{bytes, model.now()} : found->second;
  // A pause is no fault of the target.
  if (model.BrokerOf(model.layout().StateOf(partition).leader).pauses_copies)
    copy.since = model.now();
  model.observations()->copies.emplace(key, copy);
  // A leader sends only a few replicas at once, so this one may wait for
  // others.
  absl::Duration& any = model.BrokerOf(target).observed->copied;
  if (advanced && bytes > 0) any = model.now();
  return model.now() - std::max(copy.since, any) >= model.settings().Stall();
}

// Returns the best of the replicas that a move would still remove, or kNobody,
// and whether it can stay.
std::pair<int, bool> FormerReplica(const ClusterModel& model, int partition) {
  const image::PartitionState& state = model.layout().StateOf(partition);
  int former = kNobody;
  for (const BrokerId id : state.removing) {
    if (model.layout().Has(partition, model.layout().NumberOf(id))) continue;
    former = model.layout().NumberOf(id);
    if (Contains(state.isr, id) && !Departs(model.BrokerOf(id)))
      return {former, true};
  }
  return {former, false};
}

// A full disk gets no moves anyway, and they should continue when it has space
// again. Only a disk that fills repeatedly therefore needs a pause.
void PauseTarget(const ClusterModel& model, bool stalled,
                 Observations::Broker& target) {
  const absl::Duration now = model.now();
  const absl::Duration first = model.settings().Stall();
  if (!stalled && target.failed.IsForgotten(now, first)) {
    if (now - target.filled >= kFullDiskMemory) target.filled = now;
    // Taking back all moves may need several plans.
    if (now - target.filled <= 3 * model.settings().Period()) return;
  }
  if (!target.failed.Lasts(now, first)) target.failed.Begin(now, first);
}

void ReviseCopy(PlanDraft& draft, int partition, BrokerId id) {
  ClusterModel& model = draft.model();
  const image::PartitionState& state = model.layout().StateOf(partition);
  const int number = model.layout().NumberOf(id);
  const ClusterModel::Broker& target = model.brokers()[number];
  const bool repairs = state.placement.move_goal == v1::BALANCE_GOAL_REPLICAS;
  bool stalled = ObserveCopy(model, partition, id) ||
                 model.DownTime(target) >= model.settings().stable;
  if (stalled) target.observed->stalled = model.now();
  // An eligible replica has all committed records.
  if (Contains(state.elr, id) && !Departs(target)) return;
  if (stalled && repairs &&
      model.layout().Choose(
          partition, number, placement::kAnyRank, [&](int other) {
            return !draft.CheckTarget({partition, number, other}).has_value();
          }) == kNobody) {
    stalled = draft.Refuse(Obstacle::kStalled, partition);
  }
  const auto [former, healthy] = FormerReplica(model, partition);
  const bool fills =
      target.reported && (target.full || target.peak > target.capacity);
  const bool failed = stalled || fills || Departs(target);
  if (!failed && !(repairs && healthy)) return;
  if (failed && target.state->AcceptsNewReplicas())
    PauseTarget(model, stalled, *target.observed);
  draft.Take({partition, number, former});
}

// Prefers a disk that keeps its usual space, unless that harms the racks.
int ChooseForRepair(PlanDraft& draft, int partition, int from) {
  placement::ReplicaLayout& layout = draft.layout();
  const auto fits = [&](int to) {
    return !draft.CheckTarget({partition, from, to}).has_value();
  };
  const int any = layout.Choose(partition, from, placement::kAnyRank, fits);
  if (any == kNobody) return kNobody;
  placement::Rank limit = placement::kAnyRank;
  limit.same_rack =
      layout.CountInRack(partition, layout.brokers()[any].rack, from);
  const int roomy = layout.Choose(partition, from, limit, [&](int to) {
    return draft.ShareAfter({partition, from, to}) <= draft.TargetShare() &&
           fits(to);
  });
  return roomy == kNobody ? any : roomy;
}

// Returns the number of brokers that stay, to which internal topics may shrink.
// It is 0 if another topic needs more, because no broker can leave then.
int64_t CountStaying(const ClusterModel& model) {
  const auto& brokers = model.brokers();
  const int64_t staying =
      std::count_if(brokers.begin(), brokers.end(),
                    [](const auto& each) { return !each.leaving; });
  for (int i = 0; i < model.layout().size(); ++i) {
    if (std::ssize(model.layout().ReplicasOf(i)) > staying &&
        !model.layout().TopicOf(i).IsInternal())
      return 0;
  }
  return staying;
}

void Replace(PlanDraft& draft, int partition, int from, int64_t staying) {
  if (!draft.MayMove(partition, from)) return;
  planner::ImageLayout& layout = draft.model().layout();
  const int to = ChooseForRepair(draft, partition, from);
  const bool leaves = draft.model().brokers()[from].leaving;
  const bool shrinks = layout.TopicOf(partition).IsInternal() && leaves &&
                       staying > 0 &&
                       std::ssize(layout.ReplicasOf(partition)) > staying;
  if (to != kNobody || shrinks) return draft.Take({partition, from, to});
  const int best = layout.Choose(partition, from, placement::kAnyRank,
                                 [](int) { return true; });
  const std::optional<Obstacle> obstacle =
      best == kNobody ? Obstacle::kNoBroker
                      : draft.CheckTarget({partition, from, best});
  CHECK(obstacle.has_value()) << "a repair uses any broker that fits";
  draft.Refuse(*obstacle, partition, best);
  if (leaves && obstacle == Obstacle::kNoSpace) draft.NoteUnplaced(partition);
}

void Grow(PlanDraft& draft, int partition) {
  const planner::ImageLayout& layout = draft.model().layout();
  while (std::ssize(layout.ReplicasOf(partition)) <
             layout.StateOf(partition).placement.wanted_replicas &&
         draft.MayMove(partition, kNobody)) {
    const int to = ChooseForRepair(draft, partition, kNobody);
    if (to != kNobody) {
      draft.Take({partition, kNobody, to});
      continue;
    }
    // A small cluster is no fault, but a full one is.
    const int best = draft.layout().Choose(
        partition, kNobody, placement::kAnyRank, [](int) { return true; });
    if (best != kNobody &&
        draft.CheckTarget({partition, kNobody, best}) == Obstacle::kNoSpace)
      draft.Refuse(Obstacle::kNoSpace, partition, best);
    return;
  }
}

void AwaitFenced(PlanDraft& draft) {
  const ClusterModel& model = draft.model();
  for (const ClusterModel::Broker& broker : model.brokers()) {
    if (!broker.state->fenced || Departs(broker) ||
        model.image().CountPartitionsOn(broker.state->id) == 0)
      continue;
    const absl::Duration left = absl::Ceil(
        model.DownTimeMax(broker) - model.DownTime(broker), absl::Seconds(1));
    draft.Await(absl::StrCat("broker ", broker.state->id.value(),
                             " is down, and counts as gone in ",
                             absl::FormatDuration(left)));
  }
}

}  // namespace

void ReviseMoves(PlanDraft& draft) {
  const ClusterModel& model = draft.model();
  draft.set_kind(Kind::kCancellation);
  for (int partition = 0; partition < model.layout().size(); ++partition) {
    const image::PartitionState& state = model.layout().StateOf(partition);
    if (!state.IsMoving() || !state.HasLeader()) continue;
    if (state.placement.move_goal == 0) {
      // One that waits for a broker must not hold up all others.
      if (std::all_of(
              state.adding.begin(), state.adding.end(),
              [&](BrokerId id) { return planner::IsLive(model.image(), id); }))
        model.observations()->manual_move = model.now();
      continue;
    }
    for (const BrokerId id : state.adding) {
      if (!Contains(state.isr, id)) ReviseCopy(draft, partition, id);
    }
  }
}

void PlanRepairs(PlanDraft& draft) {
  AwaitFenced(draft);
  const auto& brokers = draft.model().brokers();
  const planner::ImageLayout& layout = draft.model().layout();
  // Requested moves are first, because the others may have to wait.
  std::vector<std::tuple<bool, size_t, int>> damaged;
  for (int partition = 0; partition < layout.size(); ++partition) {
    bool departs = false;
    for (const int each : layout.ReplicasOf(partition))
      departs |= Departs(brokers[each]);
    if (!departs) continue;
    // The gone replicas of a partition are replaced together with a leaving
    // one.
    const image::PartitionState& state = layout.StateOf(partition);
    bool leaves = false;
    for (const BrokerId id : state.replicas)
      leaves |= draft.model().BrokerOf(id).leaving;
    damaged.emplace_back(!leaves, state.isr.size(), partition);
  }
  std::sort(damaged.begin(), damaged.end());
  const int64_t staying = CountStaying(draft.model());
  for (const auto& [ordinary, in_sync, partition] : damaged) {
    if (draft.HasEnough()) return;
    draft.set_kind(ordinary ? Kind::kOrdinary : Kind::kRequested);
    for (const int each :
         planner::ImageLayout::Replicas(layout.ReplicasOf(partition))) {
      if (Departs(brokers[each])) Replace(draft, partition, each, staying);
    }
  }
  draft.set_kind(Kind::kGrowth);
  for (int i = 0; i < layout.size() && !draft.HasEnough(); ++i) Grow(draft, i);
}

}  // namespace barnabas::balance
