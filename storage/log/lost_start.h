// Lets a log that has lost its first segments open again.
//
// Batches without records take the place of the lost ones, and the log start
// stays. A mirror cannot tell a higher log start from a trim, so it would
// delete what may be the last copy of these records.
#ifndef BARNABAS_STORAGE_LOG_LOST_START_H_
#define BARNABAS_STORAGE_LOG_LOST_START_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "storage/env/file.h"

namespace barnabas::log {

// Returns the offset up to which the start of the local log must move instead.
// The object store has the records below `remote_end`.
Offset LostStartMax(bool is_internal_topic, Offset remote_end);

// Returns the offset at which the file of leader epochs begins, or nullopt if
// that file is unusable. The log has no record below it.
absl::StatusOr<std::optional<Offset>> StartOfStoredEpochs(
    env::FileSystem* files, const std::string& folder);

// `lost` reaches from the log start to the first segment. The start moves as
// far into it as `start_max` permits, and the rest is filled. The log must be
// closed, and an operator must have given up these records. The call can be
// interrupted and repeated. Errors are those of the disk.
absl::Status GiveUpLostStart(env::FileSystem* files, const std::string& folder,
                             OffsetRange lost, Offset start_max,
                             int64_t now_ms);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_LOST_START_H_
