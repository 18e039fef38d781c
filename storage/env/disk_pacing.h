// Calls that spread the work of a disk over time. All are thread-safe, and
// none changes what is durable.
#ifndef BARNABAS_STORAGE_ENV_DISK_PACING_H_
#define BARNABAS_STORAGE_ENV_DISK_PACING_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "storage/env/file.h"

namespace barnabas::env {

// Passes the changed pages of [begin, end) to the disk without waiting for it.
// The next Sync reports a write that fails, whatever this function returns.
absl::Status BeginWriteBack(const File& file, int64_t begin, int64_t end);

// Whether the file is open elsewhere, is a symbolic link or has hard links. A
// truncation would then damage a backup or a read. True in case of doubt.
bool MayHaveOtherUsers(const File& file);

// Blocks a worker thread for `time`, if that is positive.
void PauseWorker(absl::Duration time);

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_DISK_PACING_H_
