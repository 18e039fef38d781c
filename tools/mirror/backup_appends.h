// Turns the answers of ReadBackup into the appends of `topic restore`. The
// functions are pure, and `log` is the last answer of the copy's leader.
#ifndef BARNABAS_TOOLS_MIRROR_BACKUP_APPENDS_H_
#define BARNABAS_TOOLS_MIRROR_BACKUP_APPENDS_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "barnabas/v1/mirrors.pb.h"
#include "barnabas/v1/remote.pb.h"

namespace barnabas::mirror {

// Returns true if the log has the start and the end of the backup.
bool IsRestored(const v1::BackupPartition& backup, const v1::MirrorEnd& log);

// Adds the records of `read` to `entry`, and fills the offsets without records.
// Returns the end that the log has after this append.
absl::StatusOr<int64_t> FillAppend(const v1::BackupPartition& backup,
                                   const v1::MirrorEnd& log,
                                   const v1::ReadBackupResponse& read,
                                   v1::MirrorBatches* entry);

}  // namespace barnabas::mirror

#endif  // BARNABAS_TOOLS_MIRROR_BACKUP_APPENDS_H_
