#include "storage/env/disk_pacing.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <csignal>

#include "absl/time/clock.h"

namespace barnabas::env {

absl::Status BeginWriteBack(const File& file, int64_t begin, int64_t end) {
  return file.WithDescriptor([=](int descriptor) {
    // Only the flags that wait would take the error from the next sync.
    return sync_file_range(descriptor, begin, end - begin,
                           SYNC_FILE_RANGE_WRITE) == 0
               ? absl::OkStatus()
               : absl::ErrnoToStatus(errno, "sync_file_range");
  });
}

bool MayHaveOtherUsers(const File& file) {
  const absl::Status alone = file.WithDescriptor([&](int descriptor) {
    struct stat facts = {};
    // Only the sole opener gets a write lease. An open during the lease sends a
    // signal: SIGIO would end the process, and SIGURG is ignored.
    return lstat(file.path().c_str(), &facts) == 0 && S_ISREG(facts.st_mode) &&
                   facts.st_nlink == 1 &&
                   fcntl(descriptor, F_SETSIG, SIGURG) == 0 &&
                   fcntl(descriptor, F_SETLEASE, F_WRLCK) == 0 &&
                   fcntl(descriptor, F_SETLEASE, F_UNLCK) == 0
               ? absl::OkStatus()
               : absl::UnavailableError("it may be shared");
  });
  // A file without a descriptor is in memory.
  return !alone.ok() && !absl::IsUnimplemented(alone);
}

void PauseWorker(absl::Duration time) { absl::SleepFor(time); }

}  // namespace barnabas::env
