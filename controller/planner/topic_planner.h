// Plans creating and deleting topics, and adding partitions.
//
// Each item of a request succeeds or fails independently and has a result.
// Items are checked in order, each with the changes of the previous ones. All
// successful items form one entry. With validate_only there are no records.
//
// Errors of the request: INVALID_REQUEST (also without items), LIMIT_EXCEEDED,
// UNSUPPORTED_FEATURE.
// Errors of items: as described in error.proto, with topic, value, limit and a
// hint.
#ifndef BARNABAS_CONTROLLER_PLANNER_TOPIC_PLANNER_H_
#define BARNABAS_CONTROLLER_PLANNER_TOPIC_PLANNER_H_

#include "absl/status/statusor.h"
#include "barnabas/v1/topic_admin.pb.h"
#include "controller/planner/plan_context.h"
#include "metadata/command/planned.h"

namespace barnabas::planner {

absl::StatusOr<command::Planned<v1::CreateTopicsResponse>> PlanCreateTopics(
    const PlanContext& context, const v1::CreateTopicsRequest& request);

// Only a mirror adds partitions to its copies.
absl::StatusOr<command::Planned<v1::AddPartitionsResponse>> PlanAddPartitions(
    const PlanContext& context, const v1::AddPartitionsRequest& request,
    bool of_mirror = false);

absl::StatusOr<command::Planned<v1::DeleteTopicsResponse>> PlanDeleteTopics(
    const PlanContext& context, const v1::DeleteTopicsRequest& request);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_TOPIC_PLANNER_H_
