// The texts that say what blocks a move, and what an operator can do about it.
//
// The balance simulator follows each hint, and checks that it helps (B7).
#ifndef BARNABAS_CONTROLLER_BALANCE_ADVICE_H_
#define BARNABAS_CONTROLLER_BALANCE_ADVICE_H_

#include <string>

#include "controller/balance/move_schedule.h"
#include "controller/balance/plan_draft.h"

namespace barnabas::balance {

struct Advice {
  std::string message;
  std::string hint;
  // The obstacle ends by itself, or health reports its cause.
  bool passes = false;
};

Advice AdviceFor(const ClusterModel& model, v1::BalanceGoal goal,
                 Obstacle obstacle, int partition);
// Too many brokers are down for moves.
Advice AdviceForOutage(const MoveSchedule& schedule);

// The messages of these two continue a sentence about the disk of `broker`. The
// first is for a disk that the plan leaves above the limit, and the second for
// any disk that is above it now.
Advice AdviceForFullDisk(const ClusterModel& model, int broker,
                         const PlanDraft::FullDisk& why);
Advice AdviceForDisk(const PlanDraft& draft, const MoveSchedule& schedule,
                     int broker);

}  // namespace barnabas::balance

#endif  // BARNABAS_CONTROLLER_BALANCE_ADVICE_H_
