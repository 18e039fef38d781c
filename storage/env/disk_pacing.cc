#include "storage/env/disk_pacing.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>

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

bool MayHaveOtherNames(const File& file) {
  // A file without a descriptor is in memory, and has no links.
  if (absl::IsUnimplemented(
          file.WithDescriptor([](int) { return absl::OkStatus(); })))
    return false;
  struct stat facts = {};
  return lstat(file.path().c_str(), &facts) != 0 || !S_ISREG(facts.st_mode) ||
         facts.st_nlink != 1;
}

void PauseWorker(absl::Duration time) { absl::SleepFor(time); }

}  // namespace barnabas::env
