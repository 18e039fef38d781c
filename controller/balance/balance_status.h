// Puts a plan into words, for `cluster balance` and `cluster health`.
#ifndef BARNABAS_CONTROLLER_BALANCE_BALANCE_STATUS_H_
#define BARNABAS_CONTROLLER_BALANCE_BALANCE_STATUS_H_

#include "controller/balance/move_schedule.h"

namespace barnabas::balance {

// Returns the present figures. Call it before the first step.
v1::DescribeBalanceResponse DescribeModel(const ClusterModel& model);

// Completes `plan.status`, and sets `plan.findings` and `plan.notes`.
void DescribePlan(const PlanDraft& draft, const MoveSchedule& schedule,
                  BalancePlan& plan);

}  // namespace barnabas::balance

#endif  // BARNABAS_CONTROLLER_BALANCE_BALANCE_STATUS_H_
