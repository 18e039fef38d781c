// Plans which brokers hold the replicas of existing partitions.
//
// A move adds the new replicas to the list of replicas first. When all replicas
// that the partition keeps are in sync and one of them leads, the others are
// removed (isr_planner.h). A later request replaces an unfinished move, and a
// cancelled one leaves the replicas from before it.
//
//   | request      | new replicas                                           |
//   |--------------|--------------------------------------------------------|
//   | partitions   | as given; they pin the partition                       |
//   | off_brokers  | each replica on these brokers moves to another broker, |
//   |              | in another rack than the rest if possible              |
//   | over_brokers | all replicas are on these brokers, with equal numbers  |
//   |              | of each topic; as few as possible move                 |
//
// New replicas go only to live brokers that are not draining. Results of
// off_brokers and over_brokers contain only partitions that change or fail.
//
// If no other broker can take a replica of an internal topic, the partition
// continues without it, provided that the replica's broker drains or is down.
// Otherwise the controller would add the replica again.
//
// Errors of the request: INVALID_REQUEST, LIMIT_EXCEEDED, UNKNOWN_TOPIC,
// BROKER_NOT_REGISTERED, UNSUPPORTED_FEATURE below level 3 of the feature
// "metadata". Errors of items: UNKNOWN_TOPIC, UNKNOWN_PARTITION,
// INVALID_REPLICA_ASSIGNMENT, NOTHING_TO_CHANGE (no move to cancel).
#ifndef BARNABAS_CONTROLLER_PLANNER_REASSIGNMENT_PLANNER_H_
#define BARNABAS_CONTROLLER_PLANNER_REASSIGNMENT_PLANNER_H_

#include "absl/status/statusor.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "controller/planner/plan_context.h"
#include "controller/planner/replica_rules.h"
#include "metadata/command/planned.h"

namespace barnabas::planner {

absl::StatusOr<command::Planned<v1::ReassignPartitionsResponse>>
PlanReassignment(const PlanContext& context,
                 const v1::ReassignPartitionsRequest& request);

// Begins to add replicas to the partitions of `topic` that have a leader and
// fewer than `replicas`, as far as there are brokers for them.
Records PlanMoreReplicas(const PlanContext& context,
                         const image::TopicState& topic, int32_t replicas);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_REASSIGNMENT_PLANNER_H_
