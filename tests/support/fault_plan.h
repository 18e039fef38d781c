// FaultPlan: decides which operations of a FaultFiles fail, and records them.
//
// FaultFiles asks it before every operation. Tests set rules between steps. A
// new plan permits everything. The first kRecordedMax operations are recorded;
// all are counted, from 0.
#ifndef BARNABAS_TESTS_SUPPORT_FAULT_PLAN_H_
#define BARNABAS_TESTS_SUPPORT_FAULT_PLAN_H_

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace barnabas::support {

enum class FileAction {
  kOpen,
  kRead,
  kWrite,
  kSync,
  kTruncate,
  kAllocate,
  kCreateDirectory,
  kRemove,
  kRename,
  kSyncDirectory,
  kList,
  kLock,
};

struct FileOperation {
  FileAction action;
  std::string path;
  int64_t position = 0;
  int64_t bytes = 0;
};

class FaultPlan {
 public:
  static constexpr size_t kRecordedMax = 1000 * 1000;
  static constexpr int kForEver = -1;

  // Operations of one kind on paths that contain `path_part` fail.
  struct Rule {
    FileAction action = FileAction::kSync;
    std::string path_part = "";
    // Number of operations that succeed first.
    int after = 0;
    // Number of operations that fail after that.
    int times = 1;
    int error = EIO;
  };
  void Fail(const Rule& rule) { rules_.push_back(rule); }

  // Limits the size of the disk. Writes beyond it fail with ENOSPC after a part
  // was written.
  void SetCapacity(std::optional<int64_t> bytes) { capacity_bytes_ = bytes; }
  std::optional<int64_t> capacity_bytes() const { return capacity_bytes_; }

  // After `count` more changes (writes, syncs, truncations, names), all
  // operations fail and the first of them is only half done, as if the machine
  // fails. Call FaultFiles::Crash afterwards.
  void DieAfter(int64_t count) { changes_left_ = count; }
  bool dead() const { return changes_left_.has_value() && *changes_left_ < 0; }

  // Removes all rules and limits, and keeps the record.
  void Clear();

  // Records the operation. Returns an errno, or 0 if it may continue.
  int Check(const FileOperation& operation);

  // Further operations are only counted, and so need no memory.
  void StopRecording() { records_ = false; }

  const std::vector<FileOperation>& operations() const { return operations_; }
  int64_t CountOf(FileAction action) const;

 private:
  std::vector<Rule> rules_;
  std::optional<int64_t> capacity_bytes_;
  std::optional<int64_t> changes_left_;

  bool records_ = true;
  std::vector<FileOperation> operations_;
  std::map<FileAction, int64_t> counts_;
};

}  // namespace barnabas::support

#endif  // BARNABAS_TESTS_SUPPORT_FAULT_PLAN_H_
