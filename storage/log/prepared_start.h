// PreparedStart: a higher log start that another thread writes to its file,
// so that the writer of the log does not wait for the syncs. Thread-safe.

#ifndef BARNABAS_STORAGE_LOG_PREPARED_START_H_
#define BARNABAS_STORAGE_LOG_PREPARED_START_H_

#include <optional>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/synchronization/mutex.h"
#include "storage/log/format.h"
#include "storage/log/offset_file.h"

namespace barnabas::log {

class PreparedStart {
 public:
  // `before` writes what must be durable before the start moves.
  PreparedStart(Offset offset, absl::AnyInvocable<absl::Status()> before)
      : offset_(offset), before_(std::move(before)) {}

  Offset offset() const { return offset_; }

  // It does nothing after End. Unless the records are `synced`, it leaves the
  // file to the writer, which syncs them first (L3).
  void Write(env::FileSystem* files, const std::string& directory,
             bool synced) {
    const absl::MutexLock lock(&mutex_);
    if (ended_) return;
    if (const absl::Status status = before_(); !status.ok()) {
      result_ = status;
    } else if (synced) {
      result_ = WriteOffsetFile(files, directory, kLogStartFileName, offset_);
    }
  }

  // Waits for a running Write. Returns its result, or nullopt if the file is
  // left to the writer.
  std::optional<absl::Status> End() {
    const absl::MutexLock lock(&mutex_);
    ended_ = true;
    return result_;
  }

 private:
  const Offset offset_;
  absl::AnyInvocable<absl::Status()> before_;
  // Only the locks of the file system are taken while it is held.
  absl::Mutex mutex_;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<absl::Status> result_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_PREPARED_START_H_
