// RestoreTopic: copies one topic of a point into a running simulated cluster.
//
// It takes the steps of `topic restore` with the product's functions: the
// brokers describe and read the backup, and append it to the copy of a mirror,
// which is then promoted. Meanwhile the store has faults, and brokers crash.
#ifndef BARNABAS_TESTS_SIM_TOPIC_RESTORE_H_
#define BARNABAS_TESTS_SIM_TOPIC_RESTORE_H_

#include <cstdint>
#include <string>

#include "barnabas/v1/remote.pb.h"
#include "tests/sim/restore_cluster.h"

namespace barnabas::sim {

inline constexpr char kRestoredTopic[] = "restored";

// Creates the mirror, which keeps sweeps away from the point.
void BeginTopicRestore(RestoreCluster& cluster, int64_t point);
// Restores `topic` as kRestoredTopic, and returns its description. A step that
// does not end is a violation of the cluster.
v1::DescribeBackupResponse RestoreTopic(RestoreCluster& cluster, int64_t point,
                                        const std::string& topic);

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_TOPIC_RESTORE_H_
