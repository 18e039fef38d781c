#include "controller/balance/balance_planner.h"

#include "controller/balance/balance_status.h"
#include "controller/balance/goals.h"
#include "controller/balance/move_schedule.h"

namespace barnabas::balance {

BalancePlan PlanMoves(const BalanceInput& input) {
  ClusterModel model(input);
  BalancePlan plan;
  plan.status = DescribeModel(model);

  PlanDraft draft(&model);
  draft.Begin(v1::BALANCE_GOAL_REPLICAS);
  ReviseMoves(draft);
  PlanRepairs(draft);
  draft.Begin(v1::BALANCE_GOAL_RACKS);
  placement::SpreadOverRacks(draft);
  draft.Begin(v1::BALANCE_GOAL_SPACE);
  PlanSpace(draft);
  // Numbers are planned before load, but never against it. A new broker then
  // gets its load as a share of every topic, instead of the whole busiest one.
  draft.Begin(v1::BALANCE_GOAL_COUNT);
  placement::LevelReplicas(draft);
  if (model.settings().moves_leaders) placement::LevelLeaders(draft);
  draft.Begin(v1::BALANCE_GOAL_LOAD);
  PlanLoad(draft);

  const MoveSchedule schedule(draft);
  plan.moves = schedule.moves();
  DescribePlan(draft, schedule, plan);
  for (const ClusterModel::Broker& broker : model.brokers()) {
    // It stays during a restart, or it would return as a new broker.
    if (broker.leaving &&
        input.image.CountPartitionsOn(broker.state->id) == 0 &&
        model.DownTime(broker) >= model.settings().Confirmation())
      plan.removals.push_back(broker.state->id);
  }
  if (input.steady.has_value())
    plan.yields = planner::PlanPeriodicYields(input.image, *input.steady);
  plan.observations = model.observations();
  return plan;
}

}  // namespace barnabas::balance
