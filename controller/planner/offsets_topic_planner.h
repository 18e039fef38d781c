// Plans the internal topics: their creation, replicas and settings.
//
// Each partition has 3 replicas, or one on every registered broker that is not
// draining if there are fewer. min.insync.replicas is 2 with 3 replicas and
// otherwise 1, so groups survive the loss of one broker in every cluster of two
// or more. Until the default of that setting follows the replicas of each
// partition, the topic records the value for its partition with the fewest.
#ifndef BARNABAS_CONTROLLER_PLANNER_OFFSETS_TOPIC_PLANNER_H_
#define BARNABAS_CONTROLLER_PLANNER_OFFSETS_TOPIC_PLANNER_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "controller/planner/plan_context.h"
#include "controller/planner/replica_rules.h"
#include "metadata/command/planned.h"

namespace barnabas::planner {

// An empty `name` means __consumer_offsets. Has no records if the topic exists.
// Errors: UNSUPPORTED_FEATURE below the level of the topic, INVALID_REQUEST,
// BROKER_NOT_AVAILABLE, LIMIT_EXCEEDED.
absl::StatusOr<command::Planned<internal::v1::CreateOffsetsTopicResponse>>
PlanOffsetsTopic(const PlanContext& context, const std::string& name = "");

// Returns the next step towards the replicas and the minimum described above,
// or no records. It is cheap enough for every heartbeat.
absl::StatusOr<Records> PlanOffsetsReplicas(const PlanContext& context);

// INVALID_SETTING if users must not change this setting of the topic.
absl::Status CheckOffsetsSetting(const std::string& key);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_OFFSETS_TOPIC_PLANNER_H_
