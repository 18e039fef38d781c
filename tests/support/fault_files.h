// FaultFiles: a FileSystem in memory with faults on request.
//
// It stores files on a MemoryDisk and asks a FaultPlan before each operation. A
// failed write has written its first half. A failed sync loses the data that it
// should have made durable (S6). Crash returns the disk that a power cut would
// leave. It is thread-safe, but do not call Crash during operations whose
// result matters. As in POSIX, open files stay usable after their name was
// removed. A crash releases all locks.
#ifndef BARNABAS_TESTS_SUPPORT_FAULT_FILES_H_
#define BARNABAS_TESTS_SUPPORT_FAULT_FILES_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/env/file.h"
#include "tests/support/fault_plan.h"
#include "tests/support/memory_disk.h"

namespace barnabas::support {

class FaultFiles final : public env::FileSystem {
 public:
  // SyncFileSystem counts as a kSyncDirectory of this path.
  static constexpr char kWholeFileSystem[] = "(all)";

  FaultFiles();
  explicit FaultFiles(std::unique_ptr<MemoryDisk> disk);

  // The faults, and a record of past operations. Set rules while nothing runs.
  FaultPlan* plan() { return &state_->plan; }

  // Lets SyncFileSystem work until it fails once. Its users start threads, so
  // their runs do not depend on a seed alone.
  void AllowFileSystemSyncs() { syncs_whole_ = true; }

  // Returns the disk after a power cut. `seed` decides which unsynced data
  // survives. This object is not affected.
  std::unique_ptr<FaultFiles> Crash(uint64_t seed) const;

  // Access it only while nothing runs.
  const MemoryDisk& disk() const { return *state_->disk; }

  // Flips bits of one existing byte, in the visible and in the durable
  // contents.
  void FlipBits(const std::string& path, int64_t position, uint8_t mask);

  absl::StatusOr<std::unique_ptr<env::File>> Open(const std::string& path,
                                                  env::OpenMode mode) override;
  absl::Status CreateDirectory(const std::string& path) override;
  absl::Status RemoveFile(const std::string& path) override;
  absl::Status RemoveDirectory(const std::string& path) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status SyncDirectory(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(
      const std::string& path) override;
  bool Exists(const std::string& path) override;
  bool IsDirectory(const std::string& path) override;
  absl::StatusOr<std::unique_ptr<env::FileLock>> Lock(
      const std::string& path) override;
  absl::StatusOr<Space> SpaceOf(const std::string& path) override;
  bool CanSyncFileSystem(const std::string& path) override;
  absl::Status SyncFileSystem(const std::string& path) override;

  // Shared with open files. Tests use the methods above.
  struct State {
    std::mutex mutex;
    FaultPlan plan;
    std::unique_ptr<MemoryDisk> disk;
  };

 private:
  // Runs `change`, which returns an errno, unless the plan fails the operation.
  template <typename Change>
  absl::Status Do(FileAction action, const std::string& path, Change change);

  const std::shared_ptr<State> state_;
  std::atomic<bool> syncs_whole_ = false;
};

}  // namespace barnabas::support

#endif  // BARNABAS_TESTS_SUPPORT_FAULT_FILES_H_
