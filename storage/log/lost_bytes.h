// Prepares a log whose files are missing or too short for its repair.
//
// Zeros are written where durable batches are missing. They are ordinary damage
// then: readers and followers stop there, and the repair replaces them. Missing
// first segments are given up at once (lost_start.h), unless a follower may
// have them. No intact batch is changed. Call it before recovery, and only
// after an operator has given up the damage. It can be interrupted and
// repeated. Errors are those of the disk.
#ifndef BARNABAS_STORAGE_LOG_LOST_BYTES_H_
#define BARNABAS_STORAGE_LOG_LOST_BYTES_H_

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "storage/env/file.h"
#include "storage/log/recovery.h"

namespace barnabas::log {

absl::Status MarkLostBytes(const RecoveryOptions& options);

// Returns an offset that the log reaches once it is prepared and opened, and
// the epoch of the record before it. The offset is 0 if it is known that the
// log cannot be opened that way. It changes nothing.
absl::StatusOr<std::pair<LeaderEpoch, Offset>> RepairableEnd(
    env::FileSystem* files, const std::string& directory);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_LOST_BYTES_H_
