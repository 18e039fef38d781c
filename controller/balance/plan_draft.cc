#include "controller/balance/plan_draft.h"

#include <glog/logging.h>

#include <algorithm>

#include "controller/planner/replica_rules.h"

namespace barnabas::balance {

double LoadTolerance(double mean) {
  return std::max(0.2 * mean, 5.0 * (1 << 20));
}

PlanDraft::PlanDraft(ClusterModel* model)
    : StepRules(&model->layout()),
      model_(*model),
      change_of_(model->layout().size(), kNobody) {}

void PlanDraft::Begin(v1::BalanceGoal goal) {
  goal_ = goal;
  kind_ = Kind::kOrdinary;
  const auto [of_broker, of_replica] = model_.MeanLoads();
  mean_load_ = of_broker;
  load_min_ = of_replica / 10;
}

bool PlanDraft::MayMove(int partition, int from) {
  if (const int earlier = change_of_[partition]; earlier != kNobody) {
    if (changes_[earlier].goal != goal_ ||
        changes_[earlier].kind == Kind::kCancellation)
      return false;
  }
  const image::PartitionState& state = model_.layout().StateOf(partition);
  const std::optional<Obstacle> obstacle = CheckSource(partition, from);
  if (from != kNobody) {
    if (obstacle != Obstacle::kNoLeader && obstacle != Obstacle::kManualMove &&
        planner::Contains(state.adding, layout().brokers()[from].id))
      return false;
    return !obstacle.has_value() || Refuse(*obstacle, partition);
  }
  // A new preferred leader must be able to lead, and is not worth a note.
  return !obstacle.has_value() &&
         (goal_ == v1::BALANCE_GOAL_REPLICAS || state.IsMoving() ||
          state.isr.size() == state.replicas.size());
}

std::optional<Obstacle> PlanDraft::CheckSource(int partition, int from) const {
  const image::PartitionState& state = model_.layout().StateOf(partition);
  const BrokerId source =
      from == kNobody ? kNoBroker : layout().brokers()[from].id;
  if (!state.HasLeader()) return Obstacle::kNoLeader;
  if (state.IsMoving() && state.placement.move_goal == 0)
    return Obstacle::kManualMove;
  if (!model_.partitions()[partition].sized) return Obstacle::kNoSize;
  if (goal_ == v1::BALANCE_GOAL_REPLICAS) return std::nullopt;
  if (IsPinned(partition, source)) return Obstacle::kPinned;
  // The in-sync set confirms this report, so the move cannot be in a cycle.
  const bool is_stuck = goal_ == v1::BALANCE_GOAL_SPACE &&
                        model_.brokers()[from].full &&
                        !planner::Contains(state.isr, source);
  if (!is_stuck && Rests(partition)) return Obstacle::kResting;
  return std::nullopt;
}

// No user has chosen the replicas that a repair has added.
bool PlanDraft::IsPinned(int partition, BrokerId source) const {
  const image::Placement& placement =
      model_.layout().StateOf(partition).placement;
  return placement.pinned &&
         (goal_ > v1::BALANCE_GOAL_SPACE || placement.named_replicas.empty() ||
          planner::Contains(placement.named_replicas, source));
}

// Only moves for space and load can form cycles. Each of these goals waits for
// its own growing pause, and later goals for its first length.
bool PlanDraft::Rests(int partition) const {
  const auto& rests = model_.earlier().rests;
  const auto found = rests.find(model_.layout().KeyOf(partition));
  if (found == rests.end() || goal_ == v1::BALANCE_GOAL_RACKS) return false;
  const auto& [space, load] = found->second;
  const absl::Duration now = model_.now();
  const absl::Duration first = model_.settings().Rest();
  if (goal_ == v1::BALANCE_GOAL_SPACE) return space.Lasts(now, first);
  return space.BeganAfter(now - first) ||
         (goal_ == v1::BALANCE_GOAL_LOAD ? load.Lasts(now, first)
                                         : load.BeganAfter(now - first));
}

double PlanDraft::ShareAfter(const Step& step) const {
  const ClusterModel::Broker& to = model_.brokers()[step.to];
  return (to.peak + CostOf(step.partition)) / to.capacity;
}

std::optional<Obstacle> PlanDraft::CheckTarget(const Step& step) const {
  const ClusterModel::Broker& to = model_.brokers()[step.to];
  if (!to.reported) return Obstacle::kNoReport;
  if (to.full) return Obstacle::kNoSpace;
  if (layout().Has(step.partition, step.to)) return std::nullopt;
  if (to.observed->stalled == model_.now() ||
      to.observed->failed.Lasts(model_.now(), model_.settings().Stall()))
    return Obstacle::kFailedMove;
  if (ShareAfter(step) > ShareMax(step)) return Obstacle::kNoSpace;
  return std::nullopt;
}

double PlanDraft::ShareMax(const Step& step) const {
  const double disk_limit = model_.settings().disk_share;
  if (goal_ == v1::BALANCE_GOAL_SPACE) return TargetShare();
  if (goal_ != v1::BALANCE_GOAL_REPLICAS) {
    const ClusterModel::Broker& from = model_.brokers()[step.from];
    if (!from.reported) return TargetShare();
    // Later goals do not fill a disk again that was relieved for space.
    // Replicas may move between equally full disks, and within a shared one.
    return std::clamp(
        from.used / from.capacity + 0.01,
        goal_ > v1::BALANCE_GOAL_SPACE ? RelievedShare() : TargetShare(),
        disk_limit);
  }
  if (step.from == kNobody) return disk_limit;
  const image::PartitionState& state = model_.layout().StateOf(step.partition);
  const ClusterModel::Broker& from = model_.brokers()[step.from];
  bool requested = from.leaving;
  // The step may give the move of a decommission another target.
  if (planner::Contains(state.adding, from.state->id)) {
    requested =
        std::any_of(state.removing.begin(), state.removing.end(),
                    [&](BrokerId id) { return model_.BrokerOf(id).leaving; });
  }
  // A tiered replica evicts its records before it fills a disk, and such disks
  // stay near the limit.
  const bool evicts =
      model_.image().RemoteOf(model_.layout().KeyOf(step.partition)).end() > 0;
  return requested || evicts || model_.NeedsReplica(step.partition, step.from)
             ? std::max(kRepairShare, disk_limit)
             : disk_limit;
}

bool PlanDraft::KeepsLoadEven(const Step& step) const {
  const double load = model_.LoadOf(step);
  const double from = model_.brokers()[step.from].load - load;
  const double to = model_.brokers()[step.to].load + load;
  const double tolerance = LoadTolerance(mean_load_);
  const auto tolerates = [&](int broker, double distance) {
    // The goal "load" would undo a step that leaves its own, narrower margin.
    if (model_.brokers()[broker].observed->load.counts())
      return distance <= 0.5 * tolerance;
    return distance <= 0.75 * tolerance || to <= from;
  };
  // Several small steps together must not outweigh one for load.
  return load <= load_min_ / 10 || (tolerates(step.from, mean_load_ - from) &&
                                    tolerates(step.to, to - mean_load_));
}

bool PlanDraft::Allows(const Step& step) {
  // This is no obstacle: numbers are only to be as equal as the load permits.
  if (goal_ == v1::BALANCE_GOAL_COUNT && !KeepsLoadEven(step)) return false;
  const std::optional<Obstacle> obstacle = CheckTarget(step);
  if (!obstacle.has_value()) return true;
  return !layout().Has(step.partition, step.to) &&
         Refuse(*obstacle, step.partition, step.to);
}

void PlanDraft::Take(const Step& step) {
  CHECK(model_.layout().StateOf(step.partition).HasLeader())
      << "only a partition with a leader changes its replicas";
  CHECK(goal_ == v1::BALANCE_GOAL_REPLICAS ||
        (step.from != kNobody && step.to != kNobody))
      << "only a repair changes the number of replicas";
  model_.Apply(step);
  if (const int earlier = change_of_[step.partition]; earlier != kNobody) {
    CHECK(changes_[earlier].goal == goal_)
        << "a partition changes for only one goal in a plan";
    return;
  }
  change_of_[step.partition] = static_cast<int>(changes_.size());
  changes_.push_back({step.partition, goal_, kind_});
}

bool PlanDraft::Refuse(Obstacle obstacle, int partition, int broker) {
  const int subject =
      broker == kNobody ? layout().partitions()[partition].topic : broker;
  refusals_.try_emplace({goal_, obstacle, subject}, Example{partition, kind_});
  return false;
}

}  // namespace barnabas::balance
