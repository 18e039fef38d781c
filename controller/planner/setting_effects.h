// Plans the changes of partitions that a change of settings requires.
//
// The records come before those of the settings, in the same entry:
//
//   | change                                | partitions                      |
//   |---------------------------------------|---------------------------------|
//   | lower min.insync.replicas             | with enough members in sync now,|
//   |                                       | no replica stays eligible       |
//   | the topic no longer syncs (flush=os)  | are no longer marked as synced, |
//   |                                       | and get a new partition epoch   |
//   | unclean.leader.election.enable=true   | without a leader elect any live |
//   |                                       | replica                         |
//
// There are none below level 3 of the feature "metadata".
#ifndef BARNABAS_CONTROLLER_PLANNER_SETTING_EFFECTS_H_
#define BARNABAS_CONTROLLER_PLANNER_SETTING_EFFECTS_H_

#include "absl/status/statusor.h"
#include "controller/planner/plan_context.h"
#include "controller/planner/replica_rules.h"
#include "metadata/image/topic_state.h"

namespace barnabas::planner {

// `settings` contains the records of the change. `topic` is nullptr if they
// apply to all topics.
absl::StatusOr<Records> PlanSettingEffects(const PlanContext& context,
                                           const Records& settings,
                                           const image::TopicState* topic);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_SETTING_EFFECTS_H_
