// SpareSpace: reserved disk space that is released to delete data on a full
// disk.
//
// Deleting records first needs a little space: for the new log start, or for
// the directory entry of a deleted partition. On a disk filled by other
// programs this would fail, and nothing could ever be deleted. The data
// directory therefore contains a preallocated file. Run carries out an
// operation that frees space; if the disk is full, it deletes the file and
// tries again. Keep creates the file again when there is space.
//
// The file has contents, so a copy of the directory has its blocks too. Keep
// completes a file that is too short, such as the empty one of earlier versions
// or of an interrupted copy.
//
// Run and full are thread-safe. One thread at a time calls Keep.
#ifndef BARNABAS_STORAGE_LOG_SPARE_SPACE_H_
#define BARNABAS_STORAGE_LOG_SPARE_SPACE_H_

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "proto/types/units.h"
#include "storage/env/file.h"

namespace barnabas::log {

class SpareSpace {
 public:
  static constexpr std::string_view kFileName = "spare-space";
  // Enough to record the log starts of a thousand partitions.
  static constexpr int64_t kBytes = 4 * kMiB;
  // The file is created when this much is free, so that it is not created and
  // deleted in turns.
  static constexpr int64_t kFreeBytesMin = 4 * kBytes;

  // With another size than kBytes, kFreeBytesMin changes in proportion.
  SpareSpace(env::FileSystem* files, const std::string& directory,
             int64_t bytes = kBytes);

  absl::Status Run(absl::FunctionRef<absl::Status()> frees_space);
  // Creates the file if it is missing or short and `free_bytes` suffice. Pass 0
  // while producers are refused for lack of space. The first call completes an
  // existing file in any case.
  void Keep(int64_t free_bytes);
  // True while little space is free, and from the first time that an operation
  // found the disk full until the file could be created again.
  bool full() const { return full_.load(std::memory_order_acquire); }

 private:
  // Gives the file its size and blocks. Writes nothing if it has its size.
  absl::Status Fill(env::OpenMode mode);

  env::FileSystem* const files_;
  const std::string path_;
  // Whether Keep was called, and whether it has logged its present failure.
  bool started_ = false;
  bool failing_ = false;
  std::atomic<bool> full_ = false;
  const int64_t bytes_;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_SPARE_SPACE_H_
