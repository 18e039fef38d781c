// PreparedStart: a higher log start that another thread writes to its file,
// so that the writer of the log does not wait for the syncs. Thread-safe.

#ifndef BARNABAS_STORAGE_LOG_PREPARED_START_H_
#define BARNABAS_STORAGE_LOG_PREPARED_START_H_

#include <optional>
#include <string>

#include "absl/synchronization/mutex.h"
#include "proto/types/status_macros.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/offset_file.h"

namespace barnabas::log {

class PreparedStart {
 public:
  // `base` is that of the first segment that stays.
  PreparedStart(Offset offset, Offset base) : offset_(offset), base_(base) {}

  Offset offset() const { return offset_; }

  // It does nothing after End.
  void Write(env::FileSystem* files, const std::string& directory) {
    const absl::MutexLock lock(&mutex_);
    if (!ended_) result_ = WriteFiles(files, directory);
  }

  // Waits for a running Write. Returns its result, or nullopt if none has
  // begun.
  std::optional<absl::Status> End() {
    const absl::MutexLock lock(&mutex_);
    ended_ = true;
    return result_;
  }

 private:
  // Only the snapshot at `base_` keeps the producers of the removed segments.
  // It
  // may be newer than the last sync, or missing after a full disk.
  absl::Status WriteFiles(env::FileSystem* files,
                          const std::string& directory) const {
    const std::string snapshot =
        JoinPath(directory, FileName(base_, kSnapshotSuffix));
    if (files->Exists(snapshot)) {
      ASSIGN_OR_RETURN(const auto file,
                       files->Open(snapshot, env::OpenMode::kReadWrite));
      RETURN_IF_ERROR(file->Sync());
      RETURN_IF_ERROR(files->SyncDirectory(directory));
    }
    return WriteOffsetFile(files, directory, kLogStartFileName, offset_);
  }

  const Offset offset_;
  const Offset base_;
  // Only the locks of the file system are taken while it is held.
  absl::Mutex mutex_;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<absl::Status> result_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_PREPARED_START_H_
