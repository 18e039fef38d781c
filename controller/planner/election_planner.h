// Plans elections that a user requests.
//
// ElectLeaders makes preferred replicas leaders, TransferLeaders any in-sync
// replicas. Current leaders that support it transfer their leadership
// themselves (yield_planner.h); the response is then sent before the change.
//
// For each requested partition, the first replica of its list becomes leader if
// it is in sync, live and not draining; otherwise the partition does not
// change, and its result has an error. If the request names no topics, it
// applies to all. Partitions without a leader need no request: they get one
// when an in-sync replica returns (partition_planner.h). The response lists at
// most kItemsPerCallMax results, first failures and changes; the counts include
// all.
//
// With `unclean`, ElectLeaders changes only partitions without a leader, or
// whose leader has lost its log. Any live replica may lead them, also an empty
// one that a move has added, and records that it lacks are lost. The request
// must name the partitions, and the cluster must be at level 3 of the feature
// "metadata". A leader that is the only in-sync replica and reports a damaged
// log is elected again with a loss, and then gives up the damaged batches.
//
// Errors of the request: UNKNOWN_TOPIC, UNKNOWN_PARTITION, LIMIT_EXCEEDED,
// INVALID_REQUEST, UNSUPPORTED_FEATURE.
// Errors of items: PREFERRED_LEADER_NOT_AVAILABLE with the reason.
#ifndef BARNABAS_CONTROLLER_PLANNER_ELECTION_PLANNER_H_
#define BARNABAS_CONTROLLER_PLANNER_ELECTION_PLANNER_H_

#include "absl/status/statusor.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "controller/planner/plan_context.h"
#include "metadata/command/planned.h"

namespace barnabas::planner {

absl::StatusOr<command::Planned<v1::ElectLeadersResponse>> PlanElection(
    const PlanContext& context, const v1::ElectLeadersRequest& request);

absl::StatusOr<command::Planned<v1::TransferLeadersResponse>> PlanTransfers(
    const PlanContext& context, const v1::TransferLeadersRequest& request);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_ELECTION_PLANNER_H_
