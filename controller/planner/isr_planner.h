// Plans the changes that brokers propose for partitions (AlterPartitions).
//
// The leader of a partition proposes other in-sync replicas, or the next
// leader. Any broker may report that its log of a partition is lost. Each
// proposal succeeds or fails independently, and is checked against the state
// after those before it. All successful ones form one entry.
//
//   | proposal  | result                                                    |
//   |-----------|-----------------------------------------------------------|
//   | isr       | the new in-sync replicas; removed ones are eligible while |
//   |           | there are fewer than min.insync.replicas                  |
//   | successor | it leads, with the next leader epoch                      |
//   | log_lost  | the caller leaves the in-sync and the eligible replicas,  |
//   |           | and another one leads; nothing changes if it is the last  |
//   | refuses_  | the partition has no leader until its logs are compared   |
//   | leader    |                                                           |
//   | log_start | the metadata records the trim                             |
//
// If a leader proposes to remove live followers, so that fewer than
// min.insync.replicas remain, the leader itself may be disconnected. If such a
// follower reports that it cannot connect to the leader, it is elected instead,
// and the leader leaves the in-sync replicas.
//
// A proposal that was carried out before succeeds again without a change, so a
// leader may repeat a call whose response was lost. From level 6 on, log_lost
// must be repeated with the present epochs. The move of a partition ends with
// the change that makes all its new replicas in sync.
//
// Errors of the request: BROKER_NOT_REGISTERED, STALE_BROKER_EPOCH,
// UNSUPPORTED_FEATURE below level 3 of the feature "metadata", LIMIT_EXCEEDED.
// Errors of items: UNKNOWN_TOPIC, UNKNOWN_PARTITION, FENCED_LEADER_EPOCH,
// NOT_LEADER, VERSION_MISMATCH, INELIGIBLE_REPLICA, INVALID_REQUEST.
#ifndef BARNABAS_CONTROLLER_PLANNER_ISR_PLANNER_H_
#define BARNABAS_CONTROLLER_PLANNER_ISR_PLANNER_H_

#include "absl/status/statusor.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "controller/planner/plan_context.h"
#include "metadata/command/planned.h"

namespace barnabas::planner {

absl::StatusOr<command::Planned<internal::v1::AlterPartitionsResponse>>
PlanAlterPartitions(const PlanContext& context,
                    const internal::v1::AlterPartitionsRequest& request);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_ISR_PLANNER_H_
