// Retention: deletes old records of a log, by age and by size.
//
// ApplyRetention closes the active segment if it is old enough, also without
// traffic, and moves the log start past the sealed segments that retention.ms
// and retention.bytes do not keep, but never past the high watermark. It is
// called on the log's writer. Errors are those of PartitionLog::AdvanceStart.
//
// The age of a segment is that of its latest record timestamp. A timestamp
// before the year 2000 does not show the age, because it is in seconds, absent,
// or the time of a historic event. The time of writing is used instead.
#ifndef BARNABAS_BROKER_PARTITION_RETENTION_H_
#define BARNABAS_BROKER_PARTITION_RETENTION_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "broker/partition/partition_settings.h"
#include "proto/types/offsets.h"
#include "storage/log/partition_log.h"

namespace barnabas::broker {

// `now_ms` is the wall-clock time. Without it, nothing is deleted by age.
log::KeptRange KeptBy(const PartitionSettings& settings,
                      std::optional<int64_t> now_ms);

absl::StatusOr<log::RetentionOutcome> ApplyRetention(
    const PartitionSettings& settings, std::optional<int64_t> now_ms,
    Offset high_watermark, log::PartitionLog* log);

// Describes what was deleted and why, for the log: "offsets [0, 70) in 2
// segments of 9 bytes: 2 segments by age (...)".
std::string Explain(const log::RetentionOutcome& outcome,
                    const PartitionSettings& settings);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_RETENTION_H_
