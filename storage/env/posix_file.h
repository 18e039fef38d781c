// PosixFileSystem: the implementation of file.h for real disks.
//
// It repeats interrupted calls and completes partial transfers. It is
// thread-safe. Any number of files may be open, because they share a bounded
// number of descriptors (descriptor_cache.h). A file must therefore be renamed
// and removed through the object that has opened it.
//
// A lock belongs to the open file, so a second Lock of the same path fails also
// within one process. Lock files are never removed, because two processes could
// then hold the same lock.
#ifndef BARNABAS_STORAGE_ENV_POSIX_FILE_H_
#define BARNABAS_STORAGE_ENV_POSIX_FILE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "storage/env/file.h"
#include "storage/env/pending_writes.h"

namespace barnabas::env {

class DescriptorCache;
class FileSystemSync;
class WriteBackTurns;

class PosixFileSystem final : public FileSystem {
 public:
  // Derives the bound from the present value of RLIMIT_NOFILE.
  PosixFileSystem();
  // If there is a `background`, the write-backs of this object take turns with
  // its write-backs, and are preferred.
  explicit PosixFileSystem(int64_t descriptor_limit,
                           const PosixFileSystem* background = nullptr);

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path,
                                             OpenMode mode) override;
  absl::Status CreateDirectory(const std::string& path) override;
  absl::Status RemoveFile(const std::string& path) override;
  absl::Status RemoveDirectory(const std::string& path) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status SyncDirectory(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(
      const std::string& path) override;
  bool Exists(const std::string& path) override;
  bool IsDirectory(const std::string& path) override;
  absl::StatusOr<std::unique_ptr<FileLock>> Lock(
      const std::string& path) override;
  absl::StatusOr<Space> SpaceOf(const std::string& path) override;
  // These work for ext4 and XFS from Linux 5.17 on, only for the file system of
  // the first path, and only until any sync fails.
  bool CanSyncFileSystem(const std::string& path) override;
  absl::Status SyncFileSystem(const std::string& path) override;

  // How long the oldest unfinished write or sync of its files has taken.
  absl::Duration LongestWait() const { return pending_->LongestWait(); }
  // How often a file was used after its descriptor had been closed.
  int64_t reopened() const;

 private:
  const std::shared_ptr<PendingWrites> pending_ =
      std::make_shared<PendingWrites>();
  const std::shared_ptr<WriteBackTurns> turns_;
  const bool preferred_;
  const std::shared_ptr<FileSystemSync> whole_;
  const std::shared_ptr<DescriptorCache> descriptors_;
};

// Returns the status described in file.h for the errno `error` of `operation`.
absl::Status PosixError(int error, std::string_view operation,
                        const std::string& path);

// Returns an id that changes whenever the machine starts, or an empty text if
// the system has none.
std::string ReadBootId();

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_POSIX_FILE_H_
