// The goals that need more than metadata/placement. Each one adds its steps to
// a draft, after PlanDraft::Begin.
#ifndef BARNABAS_CONTROLLER_BALANCE_GOALS_H_
#define BARNABAS_CONTROLLER_BALANCE_GOALS_H_

#include "controller/balance/plan_draft.h"

namespace barnabas::balance {

// Takes back the new replicas of automatic moves whose target has failed, or
// whose gone broker is in sync again. It never drops one that is in sync (B1).
void ReviseMoves(PlanDraft& draft);

// Replaces the replicas of brokers that are gone or leaving, and adds those
// that topics lack. Partitions with the fewest in-sync replicas are first.
void PlanRepairs(PlanDraft& draft);

// Moves replicas off the disks that are too full.
void PlanSpace(PlanDraft& draft);

// Changes preferred leaders, and then moves the replicas with the most load for
// each copied byte.
void PlanLoad(PlanDraft& draft);

}  // namespace barnabas::balance

#endif  // BARNABAS_CONTROLLER_BALANCE_GOALS_H_
