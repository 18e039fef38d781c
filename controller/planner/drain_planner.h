// Plans draining, undraining and decommissioning of brokers.
//
//   | before                      | request      | after                    |
//   |-----------------------------|--------------|--------------------------|
//   | any                         | drain        | draining; other in-sync  |
//   |                             |              | replicas lead instead    |
//   | draining or leaving         | undrain      | normal                   |
//   | running or connected        | decommission | refused                  |
//   | fenced, has replicas        | decommission | refused, with their names|
//   | fenced, has none            | decommission | removed, with settings   |
//   | running, or has replicas    | with `move`  | leaving and draining     |
//
// Brokers that one request drains do not take over partitions from each other.
// A partition never loses its leader because of draining. C2 and C4 hold after
// each record. Leaders that transfer their leadership themselves
// (yield_planner.h) count as moved, although they still lead for a short time.
//
// Errors of the request: INVALID_REQUEST (also without brokers),
// LIMIT_EXCEEDED, UNSUPPORTED_FEATURE if the feature level does not permit
// draining. Errors of items: BROKER_NOT_REGISTERED, BROKER_IN_USE.
#ifndef BARNABAS_CONTROLLER_PLANNER_DRAIN_PLANNER_H_
#define BARNABAS_CONTROLLER_PLANNER_DRAIN_PLANNER_H_

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "controller/planner/plan_context.h"
#include "controller/planner/replica_rules.h"
#include "metadata/command/planned.h"
#include "proto/types/ids.h"

namespace barnabas::planner {

absl::StatusOr<command::Planned<v1::DrainBrokersResponse>> PlanDrain(
    const PlanContext& context, const v1::DrainBrokersRequest& request);

absl::StatusOr<command::Planned<v1::UndrainBrokersResponse>> PlanUndrain(
    const PlanContext& context, const v1::UndrainBrokersRequest& request);

// `connected`: its session is open, whether it is fenced or not.
absl::StatusOr<command::Planned<v1::DecommissionBrokersResponse>>
PlanDecommission(const PlanContext& context,
                 const v1::DecommissionBrokersRequest& request,
                 absl::FunctionRef<bool(BrokerId)> connected);

// Removes the registration and the settings of a broker without replicas.
void PlanRemoval(const image::ClusterImage& image,
                 const image::BrokerState& broker, Records& records);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_DRAIN_PLANNER_H_
