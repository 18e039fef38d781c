// SharedSyncs: a file system on which the syncs of many logs share one call.
//
// Creating, recovering or closing a log takes several syncs in a fixed order.
// RunTogether runs such tasks on many threads. A task that syncs a file or a
// directory waits until most other tasks do so too, and one sync of the whole
// file system then serves them all. A sync returns only when its data is
// durable, so each log keeps its order and its guarantees after a crash (S8).
//
// A task makes its own sync if few others wait, if the file system cannot be
// synced as a whole, or if that fails or is slow. An error therefore reaches
// only the log whose file has it. Calls of other threads pass unchanged to the
// file system beneath. All methods are thread-safe.
#ifndef BARNABAS_STORAGE_LOG_SHARED_SYNCS_H_
#define BARNABAS_STORAGE_LOG_SHARED_SYNCS_H_

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "storage/env/clock.h"
#include "storage/env/event_loop.h"
#include "storage/env/file.h"

namespace barnabas::log {

// Whether `logs` logs in `directory` should share their syncs.
bool ShouldShareSyncs(env::FileSystem* files, const std::string& directory,
                      size_t logs);

class SharedSyncs final : public env::FileSystem {
 public:
  // A sync of the file system also writes the data of other logs and programs,
  // so fewer logs than this sync their own files.
  static constexpr size_t kLogsMin = 128;
  static constexpr int kThreadsMax = 64;

  struct Options {
    env::FileSystem* files = nullptr;
    const env::Clock* clock = nullptr;
    std::string directory;
    // How long a task waits for others, in real time.
    absl::Duration patience = absl::Milliseconds(50);
  };

  // Create it before the first write, so that no write error goes unnoticed.
  explicit SharedSyncs(Options options);

  bool Helps(size_t logs) const {
    return available_ && ShouldShareSyncs(files_, options_.directory, logs);
  }

  // Runs the tasks, and returns when all have ended. A sync of a task covers
  // the changes from before the task began, and those that the task has made
  // through this object.
  void RunTogether(std::vector<env::Task> tasks) ABSL_LOCKS_EXCLUDED(mutex_);
  // Whether the caller is such a task. Syncs that it makes without a change
  // between them cost as much as one.
  bool IsInTask() const;

  absl::StatusOr<std::unique_ptr<env::File>> Open(const std::string& path,
                                                  env::OpenMode mode) override;
  absl::Status CreateDirectory(const std::string& path) override;
  absl::Status RemoveFile(const std::string& path) override;
  absl::Status RemoveDirectory(const std::string& path) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status SyncDirectory(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(
      const std::string& path) override {
    return files_->List(path);
  }
  bool Exists(const std::string& path) override { return files_->Exists(path); }
  bool IsDirectory(const std::string& path) override {
    return files_->IsDirectory(path);
  }
  absl::StatusOr<std::unique_ptr<env::FileLock>> Lock(
      const std::string& path) override;
  absl::StatusOr<Space> SpaceOf(const std::string& path) override {
    return files_->SpaceOf(path);
  }

 private:
  class SharingFile;
  // The tasks that wait for the same sync.
  struct Group;

  // Returns whether the changes of this thread's task to `path` are durable.
  // Otherwise the caller must sync `path` itself.
  bool TryShare(const std::string& path) ABSL_LOCKS_EXCLUDED(mutex_);
  bool IsGathered() const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  bool TrySyncFileSystem() ABSL_LOCKS_EXCLUDED(mutex_);

  // Constant after construction.
  const Options options_;
  env::FileSystem* const files_;
  const bool available_;

  absl::Mutex mutex_;
  int threads_ ABSL_GUARDED_BY(mutex_) = 0;
  // The group whose sync has not begun, or null.
  std::shared_ptr<Group> gathering_ ABSL_GUARDED_BY(mutex_);
  bool last_was_slow_ ABSL_GUARDED_BY(mutex_) = false;
  absl::Duration paused_until_ ABSL_GUARDED_BY(mutex_) =
      -absl::InfiniteDuration();
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_SHARED_SYNCS_H_
