// Plans blocks of producer ids, which are never given out twice.
//
// Each call reserves the next block for a registered broker. Unused ids of a
// block are lost. The first block of a term follows a gap of random size. After
// all nodes were restored from copies, no node knows the ids that running
// producers still use, and the gap avoids them.
//
// Errors: BROKER_NOT_REGISTERED, STALE_BROKER_EPOCH; LIMIT_EXCEEDED when 63
// bits of ids are used up.
#ifndef BARNABAS_CONTROLLER_PLANNER_PRODUCER_ID_PLANNER_H_
#define BARNABAS_CONTROLLER_PLANNER_PRODUCER_ID_PLANNER_H_

#include "absl/status/statusor.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "controller/planner/plan_context.h"
#include "metadata/command/planned.h"

namespace barnabas::planner {

absl::StatusOr<command::Planned<internal::v1::AllocateProducerIdsResponse>>
PlanProducerIds(const PlanContext& context,
                const internal::v1::AllocateProducerIdsRequest& request);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_PRODUCER_ID_PLANNER_H_
