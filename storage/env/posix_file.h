// PosixFileSystem: the implementation of file.h for real disks.
//
// This is the only code that calls POSIX functions for files. It repeats
// interrupted calls and completes partial transfers. It is thread-safe.
//
// A lock belongs to the open file, so a second Lock of the same path fails also
// within one process. Lock files are never removed, because two processes could
// then hold the same lock.
#ifndef BARNABAS_STORAGE_ENV_POSIX_FILE_H_
#define BARNABAS_STORAGE_ENV_POSIX_FILE_H_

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

class PosixFileSystem final : public FileSystem {
 public:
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

  // How long the oldest unfinished write or sync of its files has taken.
  absl::Duration LongestWait() const { return pending_->LongestWait(); }

 private:
  const std::shared_ptr<PendingWrites> pending_ =
      std::make_shared<PendingWrites>();
  // Held while a file writes back one piece.
  const std::shared_ptr<absl::Mutex> write_back_ =
      std::make_shared<absl::Mutex>();
};

// Returns the status described in file.h for the errno `error` of `operation`.
absl::Status PosixError(int error, std::string_view operation,
                        const std::string& path);

// Returns an id that changes whenever the machine starts, or an empty text if
// the system has none.
std::string ReadBootId();

// Fails with LIMIT_EXCEEDED unless a part of this process's file descriptors is
// free. Check it before opening files that stay open: the last descriptors are
// for connections and for files that are open only briefly.
absl::Status CheckSpareDescriptors();

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_POSIX_FILE_H_
