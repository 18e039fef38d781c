#include "controller/balance/balance_status.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "controller/balance/advice.h"
#include "controller/planner/replica_rules.h"

namespace barnabas::balance {
namespace {

constexpr int kListedMovesMax = 1000;
constexpr int kObstaclesPerGoalMax = 20;

int64_t Whole(double bytes) {
  return std::llround(std::clamp(bytes, 0.0, 1e18));
}

int32_t DiskPercent(const ClusterModel::Broker& broker, double bytes) {
  return static_cast<int32_t>(
      std::clamp(100 * bytes / broker.capacity, 0.0, 100.0));
}

std::string NameOf(const ClusterModel::Broker& broker) {
  return "broker " + broker.state->id.ToString();
}

std::string SummaryOf(v1::BalanceGoal goal, const ClusterModel& model) {
  const auto& brokers = model.brokers();
  const auto& placed = model.layout().brokers();
  if (goal == v1::BALANCE_GOAL_REPLICAS) {
    int64_t replicas = 0;
    for (const ClusterModel::Broker& each : brokers) {
      if (each.gone || each.leaving)
        replicas += model.image().CountPartitionsOn(each.state->id);
    }
    return absl::StrCat(replicas, " on brokers that are gone or leaving");
  }
  std::set<double> values;
  for (const int member : model.members()) {
    if (goal == v1::BALANCE_GOAL_RACKS) values.insert(placed[member].rack);
    if (goal == v1::BALANCE_GOAL_SPACE && brokers[member].reported)
      values.insert(DiskPercent(brokers[member], brokers[member].reported_use));
    if (goal == v1::BALANCE_GOAL_LOAD)
      values.insert(brokers[member].load / (1 << 20));
    if (goal == v1::BALANCE_GOAL_COUNT)
      values.insert(static_cast<double>(
          model.image().CountPartitionsOn(placed[member].id)));
  }
  if (values.empty()) return "no broker has reported";
  const int digits = goal == v1::BALANCE_GOAL_LOAD ? 1 : 0;
  std::string range = absl::StrFormat("%.*f", digits, *values.begin());
  const std::string most = absl::StrFormat("%.*f", digits, *values.rbegin());
  if (most != range) range += " to " + most;
  if (goal == v1::BALANCE_GOAL_RACKS)
    return absl::StrCat(values.size(), values.size() == 1 ? " rack" : " racks");
  if (goal == v1::BALANCE_GOAL_SPACE) return "disks are " + range + " % full";
  if (goal == v1::BALANCE_GOAL_LOAD) return range + " MiB/s per broker";
  return range + " replicas per broker";
}

std::string ReasonOf(const v1::BalanceMove& move, const ClusterModel& model) {
  if (move.goal() == v1::BALANCE_GOAL_UNSPECIFIED)
    return "a user has asked for it";
  if (move.removing().empty()) {
    return move.adding().empty()
               ? absl::StrCat("broker ", move.replicas(0), " leads too little")
               : "the topic lacks replicas";
  }
  const ClusterModel::Broker& from = model.BrokerOf(BrokerId(move.removing(0)));
  // In the order of the goals.
  const char* const causes[] = {
      from.leaving         ? " is leaving"
      : from.state->fenced ? " is gone"
                           : " was gone or leaving",
      " shares a rack with another replica", " has too little space",
      " has more load than others", " has more replicas than others"};
  return NameOf(from) + causes[move.goal() - 1];
}

class PlanDescription {
 public:
  PlanDescription(const PlanDraft& draft, const MoveSchedule& schedule,
                  BalancePlan& plan)
      : draft_(draft),
        model_(draft.model()),
        layout_(model_.layout()),
        schedule_(schedule),
        plan_(plan) {}

  void Write() {
    for (int i = 0; i < layout_.size(); ++i) {
      const image::PartitionState& state = layout_.StateOf(i);
      if (state.IsMoving())
        AddMove(i, static_cast<v1::BalanceGoal>(state.placement.move_goal),
                /*running=*/true);
    }
    for (const PlanDraft::Change& change : draft_.changes()) {
      if (change.kind != PlanDraft::Kind::kCancellation)
        AddMove(change.partition, change.goal, /*running=*/false);
    }
    for (v1::BalanceGoalStatus& goal : *plan_.status.mutable_goals())
      Conclude(goal);
    DescribeDisks();
  }

 private:
  void AddMove(int partition, v1::BalanceGoal goal, bool running) {
    using planner::Without;
    const image::PartitionState& state = layout_.StateOf(partition);
    const std::vector<BrokerId> present =
        Without(state.replicas, state.removing);
    const std::vector<BrokerId> before =
        running ? Without(state.replicas, state.adding) : present;
    const std::vector<BrokerId> after =
        running ? present : layout_.IdsOf(partition);
    if (before == after) return;
    const bool copies = !Without(state.adding, state.isr).empty();
    if (running && state.HasLeader()) {
      if (copies && model_.BrokerOf(state.leader).pauses_copies) {
        paused_.emplace(goal, partition);
      } else if (copies ||
                 planner::IsMoveCopied(state, model_.MinInSync(partition))) {
        advancing_.insert(goal);
      }
    }
    v1::BalanceMove move;
    move.set_goal(goal);
    move.set_running(running);
    const double bytes = model_.partitions()[partition].bytes;
    for (const BrokerId id : Without(after, before)) {
      move.add_adding(id.value());
      move.set_bytes(move.bytes() + Whole(bytes));
      move.set_copied_bytes(
          move.copied_bytes() +
          Whole(planner::Contains(state.isr, id)
                    ? bytes
                    : std::min(bytes, model_.BytesOn(partition, id))));
    }
    if (goal != v1::BALANCE_GOAL_UNSPECIFIED) {
      v1::BalanceGoalStatus& sum = *plan_.status.mutable_goals(goal - 1);
      sum.set_running_moves(sum.running_moves() + (running ? 1 : 0));
      sum.set_planned_moves(sum.planned_moves() + (running ? 0 : 1));
      sum.set_remaining_bytes(Whole(static_cast<double>(
          sum.remaining_bytes() + move.bytes() - move.copied_bytes())));
    }
    if (plan_.status.moves_size() == kListedMovesMax)
      return plan_.status.set_unlisted_moves(plan_.status.unlisted_moves() + 1);
    move.mutable_partition()->set_topic(layout_.TopicOf(partition).name);
    move.mutable_partition()->set_partition(layout_.IndexOf(partition));
    for (const BrokerId id : after) move.add_replicas(id.value());
    for (const BrokerId id : Without(before, after))
      move.add_removing(id.value());
    move.set_reason(ReasonOf(move, model_));
    *plan_.status.add_moves() = std::move(move);
  }

  void AddObstacle(v1::BalanceGoal goal, const std::string& subject,
                   const Advice& advice, bool requested = false) {
    if (++obstacles_ > kObstaclesPerGoalMax) return;
    v1::BalanceObstacle& obstacle = *plan_.status.add_obstacles();
    obstacle.set_goal(goal);
    obstacle.set_subject(subject);
    obstacle.set_message(advice.message);
    obstacle.set_hint(advice.hint);
    if (!requested && !schedule_.IsOn(goal)) return;
    if (goal != v1::BALANCE_GOAL_REPLICAS) {
      // Each full disk has a note of its own.
      if (goal != v1::BALANCE_GOAL_SPACE && !advice.passes &&
          !note_.has_value())
        note_ = {absl::StrCat(subject, ": ", advice.message), advice.hint};
      return;
    }
    v1::HealthFinding& finding = plan_.findings.emplace_back();
    finding.set_level(v1::HEALTH_LEVEL_WARNING);
    finding.set_kind(v1::HEALTH_KIND_REPAIR_BLOCKED);
    finding.set_subject(subject);
    finding.set_message("replicas are not replaced: " + advice.message);
    finding.set_hint(advice.hint);
  }

  void AddNote(const std::string& subject, const std::string& message,
               const std::string& hint) {
    v1::HealthFinding& note = plan_.notes.emplace_back();
    note.set_subject(subject);
    note.set_message(message);
    note.set_hint(hint);
  }

  void AddObstacles(v1::BalanceGoal goal) {
    if (goal == v1::BALANCE_GOAL_SPACE) {
      for (const auto& [broker, why] : draft_.full_disks()) {
        Advice advice = AdviceForFullDisk(model_, broker, why);
        advice.message = "its disk is too full, and " + advice.message;
        AddObstacle(goal, NameOf(model_.brokers()[broker]), advice);
      }
    } else if (goal == v1::BALANCE_GOAL_LOAD) {
      for (const int broker : draft_.uneven_loads()) {
        AddObstacle(goal, NameOf(model_.brokers()[broker]),
                    {"its load is uneven, and no move improves that",
                     "give the busiest topics more partitions"});
      }
    }
    // These two goals are met if no broker is beyond their threshold.
    if (obstacles_ == 0 &&
        (goal == v1::BALANCE_GOAL_SPACE || goal == v1::BALANCE_GOAL_LOAD))
      return;
    for (const auto& [refusal, example] : draft_.refusals()) {
      if (refusal.goal != goal || obstacles_ > kObstaclesPerGoalMax) continue;
      AddObstacle(goal,
                  refusal.obstacle >= Obstacle::kNoReport
                      ? NameOf(model_.brokers()[refusal.subject])
                      : "topic " + layout_.TopicOf(example.partition).name,
                  AdviceFor(model_, goal, refusal.obstacle, example.partition),
                  example.kind == PlanDraft::Kind::kRequested);
    }
  }

  void DescribeDisks() {
    v1::DescribeBalanceResponse& status = plan_.status;
    const double limit = model_.settings().disk_share;
    status.set_disk_percent_max(static_cast<int32_t>(std::lround(100 * limit)));
    double unplaced = 0;
    for (const int partition : draft_.unplaced()) {
      status.set_unplaced_replicas(status.unplaced_replicas() + 1);
      unplaced += draft_.CostOf(partition);
    }
    status.set_unplaced_bytes(Whole(unplaced));
    for (int i = 0; i < status.brokers_size(); ++i) {
      const ClusterModel::Broker& broker = model_.brokers()[i];
      if (!broker.reported) continue;
      status.mutable_brokers(i)->set_planned_disk_percent(
          DiskPercent(broker, broker.used));
      if (broker.reported_use <= limit * broker.capacity) continue;
      Advice advice = AdviceForDisk(draft_, schedule_, i);
      if (const auto paused = paused_.find(v1::BALANCE_GOAL_SPACE);
          advice.passes && paused != paused_.end())
        advice =
            AdviceFor(model_, paused->first, Obstacle::kPaused, paused->second);
      AddNote(
          NameOf(broker),
          absl::StrCat("its disk is above the limit of ",
                       status.disk_percent_max(), " %, and ", advice.message),
          advice.hint);
    }
  }

  void Conclude(v1::BalanceGoalStatus& status) {
    const v1::BalanceGoal goal = status.goal();
    const bool idle = status.running_moves() + status.planned_moves() == 0;
    std::string wait = schedule_.WaitOf(goal);
    obstacles_ = 0;
    note_.reset();
    if (!wait.empty() && wait == schedule_.outage()) {
      AddObstacle(goal, "brokers", AdviceForOutage(schedule_));
    }
    if (const auto paused = paused_.find(goal); paused != paused_.end()) {
      AddObstacle(goal, "topic " + layout_.TopicOf(paused->second).name,
                  AdviceFor(model_, goal, Obstacle::kPaused, paused->second),
                  /*requested=*/true);
    }
    const bool unplanned =
        idle && draft_.HasEnough() && goal > draft_.changes().back().goal;
    if (goal == v1::BALANCE_GOAL_REPLICAS || (idle && !draft_.HasEnough()))
      AddObstacles(goal);
    if (unplanned) wait = "it is planned after the earlier goals";
    if (wait.empty() && draft_.awaited().contains(goal))
      wait = draft_.awaited().at(goal);
    if (wait.empty() && status.running_moves() > 0 && !paused_.contains(goal))
      wait = "its moves end when their other replicas are in sync";
    const bool moves =
        advancing_.contains(goal) ||
        std::any_of(plan_.moves.begin(), plan_.moves.end(),
                    [&](const PlannedMove& each) { return each.goal == goal; });
    status.set_state(moves                  ? v1::BALANCE_STATE_MOVING
                     : obstacles_ > 0       ? v1::BALANCE_STATE_BLOCKED
                     : wait.empty()         ? v1::BALANCE_STATE_MET
                     : schedule_.IsOn(goal) ? v1::BALANCE_STATE_WAITING
                                            : v1::BALANCE_STATE_OFF);
    if (!moves && !wait.empty())
      absl::StrAppend(status.mutable_detail(), "; ", wait);
    if (moves || !note_.has_value()) return;
    // In the order of the goals.
    const char* const names[] = {"replicas", "racks", "space", "load", "count"};
    AddNote(absl::StrCat("goal ", names[goal - 1]),
            "it is blocked by " + note_->message, note_->hint);
  }

  const PlanDraft& draft_;
  const ClusterModel& model_;
  const planner::ImageLayout& layout_;
  const MoveSchedule& schedule_;
  BalancePlan& plan_;

  std::set<v1::BalanceGoal> advancing_;
  // A partition of each goal whose copy is paused.
  std::map<v1::BalanceGoal, int> paused_;
  // Those of the present goal, also the unlisted ones.
  int obstacles_ = 0;
  // The first of them that needs an operator.
  std::optional<Advice> note_;
};

}  // namespace

v1::DescribeBalanceResponse DescribeModel(const ClusterModel& model) {
  v1::DescribeBalanceResponse status;
  status.set_mode(model.settings().mode);
  status.set_metadata_version(model.image().version().value());
  for (int number = 1; number <= v1::BalanceGoal_MAX; ++number) {
    v1::BalanceGoalStatus& goal = *status.add_goals();
    goal.set_goal(static_cast<v1::BalanceGoal>(number));
    goal.set_detail(SummaryOf(goal.goal(), model));
  }
  for (const auto& placed : model.layout().brokers()) {
    const ClusterModel::Broker& broker = model.BrokerOf(placed.id);
    v1::BrokerBalance& row = *status.add_brokers();
    row.set_broker_id(placed.id.value());
    row.set_replicas(
        static_cast<int32_t>(model.image().CountPartitionsOn(placed.id)));
    row.set_preferred_leaders(static_cast<int32_t>(placed.leaders));
    row.set_bytes_per_second(Whole(broker.load));
    if (broker.reported)
      row.set_disk_percent(DiskPercent(broker, broker.reported_use));
  }
  return status;
}

void DescribePlan(const PlanDraft& draft, const MoveSchedule& schedule,
                  BalancePlan& plan) {
  PlanDescription(draft, schedule, plan).Write();
}

}  // namespace barnabas::balance
