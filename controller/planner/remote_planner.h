// Decides on the records that describe the object store.
//
// A proposal names the version of the record that it replaces, so manifests and
// points each form one chain (O2). Controllers never call the store.
#ifndef BARNABAS_CONTROLLER_PLANNER_REMOTE_PLANNER_H_
#define BARNABAS_CONTROLLER_PLANNER_REMOTE_PLANNER_H_

#include "absl/status/statusor.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "controller/planner/plan_context.h"
#include "controller/planner/replica_rules.h"

namespace barnabas::planner {

// `proposal` has `remote` or `store`, and its partition exists. Errors:
// VERSION_MISMATCH, FENCED_LEADER_EPOCH, INELIGIBLE_REPLICA,
// UNSUPPORTED_FEATURE.
absl::StatusOr<internal::v1::ClusterRecord> PlanRemoteRecord(
    const PlanContext& context, BrokerId caller,
    const internal::v1::PartitionProposal& proposal);

// Returns INVALID_SETTING if the new `settings` would give up uploaded records
// without permission. `topic` is null for settings of the cluster.
absl::Status CheckTieringChange(const PlanContext& context,
                                const Records& settings,
                                const image::TopicState* topic);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_REMOTE_PLANNER_H_
