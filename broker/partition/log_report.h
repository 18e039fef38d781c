// Describes a log for the comparison with other replicas: its epochs, and the
// records that are known to be committed. All functions are thread-safe.
#ifndef BARNABAS_BROKER_PARTITION_LOG_REPORT_H_
#define BARNABAS_BROKER_PARTITION_LOG_REPORT_H_

#include "barnabas/internal/v1/controller.pb.h"
#include "broker/partition/core/removal_rules.h"
#include "storage/log/partition_log.h"

namespace barnabas::broker {

// Returns `high_watermark` with the epoch of the record below it in `log`.
replica::CommitMark MarkIn(const log::PartitionLog& log, Offset high_watermark);

// Returns the offset up to which `mark`, from an earlier run of the broker,
// shows that the records of `log` are committed. The log may be an older copy,
// whose last records were never committed.
Offset CommittedIn(const log::PartitionLog& log,
                   const replica::CommitMark& mark);

// Sets the positions and epochs of `report`.
void DescribeLog(const log::PartitionLog& log, internal::v1::LogReport* report);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_LOG_REPORT_H_
