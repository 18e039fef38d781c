// Plans when the default of min.insync.replicas begins to follow the number of
// replicas (metadata/config/effective.h).
//
// It begins with level 6 of the feature "metadata". But a partition with three
// replicas may then have only one in sync, above all in a cluster that did not
// replicate before the upgrade. It would refuse records until a follower has
// caught up. In this case the upgrade records config::kDelayedMinInSyncKey, and
// the controller removes that key when no such partition is left.
#ifndef BARNABAS_CONTROLLER_PLANNER_MIN_IN_SYNC_PLANNER_H_
#define BARNABAS_CONTROLLER_PLANNER_MIN_IN_SYNC_PLANNER_H_

#include <cstdint>

#include "controller/planner/replica_rules.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::planner {

// Returns the records that must be in the entry that raises the feature
// "metadata" to `level`.
Records PlanMinInSyncDelay(const image::ClusterImage& image, int32_t level);

// Returns the record that ends the delay, if it is due. Without a delay, it
// does not look at any partition.
Records PlanEndOfMinInSyncDelay(const image::ClusterImage& image);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_MIN_IN_SYNC_PLANNER_H_
