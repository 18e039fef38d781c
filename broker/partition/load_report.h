// Makes the report from which the controller plans automatic moves.
//
// It waits neither for the disk nor for the loop of a partition.
#ifndef BARNABAS_BROKER_PARTITION_LOAD_REPORT_H_
#define BARNABAS_BROKER_PARTITION_LOAD_REPORT_H_

#include <memory>
#include <vector>

#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "broker/partition/disk_guard.h"
#include "broker/partition/partition.h"

namespace barnabas::broker {

// Only the largest and busiest are reported, so a report stays below 3 MiB.
inline constexpr int kReportedReplicasMax = 50'000;

// Takes the traffic of `partitions`, which was counted for the time `counted`.
internal::v1::LoadReport TakeLoadReport(
    const std::vector<std::shared_ptr<Partition>>& partitions,
    const DiskGuard::Facts& disk, absl::Duration counted);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_LOAD_REPORT_H_
