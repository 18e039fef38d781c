// Removes folders, at once or in small steps.
//
// Syncs wait while a file system frees a large file, above all if it discards
// the blocks. GradualRemoval therefore shortens files piece by piece.
#ifndef BARNABAS_STORAGE_LOG_FOLDER_REMOVAL_H_
#define BARNABAS_STORAGE_LOG_FOLDER_REMOVAL_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "proto/types/units.h"
#include "storage/env/file.h"

namespace barnabas::log {

// Removes a folder with its contents. It follows no symbolic link in the
// folder.
absl::Status RemoveTree(env::FileSystem* files, const std::string& path);

// Thread-safe. After an error, the rest of that folder stays on the disk.
class GradualRemoval {
 public:
  // Files are cut at multiples of this size. The kernel then zeroes no part of
  // a page that a socket may still be sending.
  static constexpr int64_t kStepBytes = 4 * kMiB;

  explicit GradualRemoval(env::FileSystem* files) : files_(files) {}

  // Takes a folder that nobody uses. A small one is removed at once.
  absl::Status Add(const std::string& path);
  // Frees about kStepBytes of the oldest folder, if there is one.
  absl::Status Step();
  // What remains to be freed.
  int64_t bytes() const { return bytes_; }

 private:
  struct SizedFile {
    std::string path;
    int64_t size = 0;
  };
  struct Folder {
    std::string path;
    // Those that are not empty.
    std::vector<SizedFile> files = {};
  };

  absl::Status Shorten(const SizedFile& file) const;

  env::FileSystem* const files_;
  std::atomic<int64_t> bytes_{0};
  absl::Mutex mutex_;
  std::deque<Folder> folders_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_FOLDER_REMOVAL_H_
