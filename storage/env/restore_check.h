// RestoreCheck: notices that a data directory was restored from a copy.
//
// Each start creates the file "inode" anew, and writes the inode number and the
// birth time of that file into it. In a copy, the text does not describe its
// file, also if the copy was written over the existing files.
//
//   version=1 inode=<number> born=<nanoseconds, or 0 if unknown>\n
//
// A snapshot of a volume keeps its inodes, so the operator creates the file
// "restored" after such a restore. Earlier programs wrote no "inode". Their
// directory is a copy if "identity" was born after its last write.
//
// A directory counts as restored, also after restarts, until Settle. The class
// is thread-safe.
#ifndef BARNABAS_STORAGE_ENV_RESTORE_CHECK_H_
#define BARNABAS_STORAGE_ENV_RESTORE_CHECK_H_

#include <atomic>
#include <string>

#include "absl/status/status.h"

namespace barnabas::env {

inline constexpr char kInodeFileName[] = "inode";
inline constexpr char kRestoredFileName[] = "restored";

// Makes all files in `directory`, and its name, durable. Servers call it at
// each start, because programs that restore files do not sync them. Blocks.
absl::Status SyncTree(const std::string& directory);

class RestoreCheck {
 public:
  // The caller must hold the lock of the directory. Blocks.
  explicit RestoreCheck(std::string directory);

  bool restored() const { return restored_; }
  // Call it when the node is known to lack nothing. A failed write is logged,
  // and the next start then assumes a restore again. Blocks.
  void Settle();

 private:
  void RenewInodeFile() const;

  const std::string directory_;

  std::atomic<bool> restored_;
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_RESTORE_CHECK_H_
