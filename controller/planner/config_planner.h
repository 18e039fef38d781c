// Plans changes of settings of topics, brokers and the cluster.
//
// AlterTopics names topics, AlterConfig names scopes. The settings of one item
// are changed together or not at all; other items of the request are
// independent. Setting the present value is not an error and writes no record.
// An item without settings is NOTHING_TO_CHANGE.
//
// Errors: INVALID_SETTING with all errors, UNKNOWN_TOPIC,
// BROKER_NOT_REGISTERED, VERSION_MISMATCH with both versions,
// UNSUPPORTED_FEATURE for a setting or value above the level of the cluster.
#ifndef BARNABAS_CONTROLLER_PLANNER_CONFIG_PLANNER_H_
#define BARNABAS_CONTROLLER_PLANNER_CONFIG_PLANNER_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "barnabas/v1/config_admin.pb.h"
#include "barnabas/v1/topic_admin.pb.h"
#include "controller/planner/plan_context.h"
#include "metadata/command/planned.h"

namespace barnabas::planner {

// The number of groups that may have settings of their own.
inline constexpr int32_t kConfiguredGroupsMax = 20000;

absl::StatusOr<command::Planned<v1::AlterTopicsResponse>> PlanAlterTopics(
    const PlanContext& context, const v1::AlterTopicsRequest& request);

absl::StatusOr<command::Planned<v1::AlterConfigResponse>> PlanAlterConfig(
    const PlanContext& context, const v1::AlterConfigRequest& request);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_CONFIG_PLANNER_H_
