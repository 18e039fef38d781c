#include "storage/env/disk_pacing.h"

#include <fcntl.h>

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

void PauseWorker(absl::Duration time) { absl::SleepFor(time); }

}  // namespace barnabas::env
