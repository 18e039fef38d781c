// Plans AlterMirror. mirrors.proto has the table of states.
//
// An action whose effect is already there succeeds, so a caller can repeat a
// call that got no answer. A topic is a copy from its first record on, so no
// producer writes to it in between.
#ifndef BARNABAS_CONTROLLER_PLANNER_MIRROR_PLANNER_H_
#define BARNABAS_CONTROLLER_PLANNER_MIRROR_PLANNER_H_

#include "absl/status/statusor.h"
#include "barnabas/v1/mirrors.pb.h"
#include "controller/planner/plan_context.h"

namespace barnabas::planner {

absl::StatusOr<command::Planned<v1::AlterMirrorResponse>> PlanAlterMirror(
    const PlanContext& context, const v1::AlterMirrorRequest& request);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_MIRROR_PLANNER_H_
