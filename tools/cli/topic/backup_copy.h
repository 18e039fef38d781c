// BackupCopy: copies the records of a topic from a restore point into the copy
// of a mirror.
//
// Records keep their offsets and timestamps. Each partition continues at the
// end of its log, so the copy can be repeated. It works on up to eight
// partitions at a time, and holds about 12 MiB for each of them. It repeats
// failed calls until a partition has not advanced for --timeout, or for a
// minute.
#ifndef BARNABAS_TOOLS_CLI_TOPIC_BACKUP_COPY_H_
#define BARNABAS_TOOLS_CLI_TOPIC_BACKUP_COPY_H_

#include <atomic>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "barnabas/v1/remote.pb.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/remote/store_caller.h"
#include "tools/cli/topic/restore_mirror.h"

namespace barnabas::cli {

class BackupCopy {
 public:
  static constexpr int kPartitionsAtOnce = 8;

  struct Options {
    Session* session = nullptr;
    StoreCaller* store = nullptr;
    // It must have its topic.
    RestoreMirror* mirror = nullptr;
    // The name in the restore point, and the description of that topic.
    std::string topic;
    const v1::DescribeBackupResponse* backup = nullptr;

    // Damaged records are skipped with a warning, and noted in the mirror.
    bool skips_damage = false;
  };

  explicit BackupCopy(Options options) : options_(std::move(options)) {}

  // Blocks, and shows its progress on a terminal.
  absl::Status Run();

  // The records of this run that were left out.
  int64_t open_records() const { return open_records_; }
  bool has_skipped() const { return has_skipped_; }

 private:
  absl::Status CopyPartitions();
  absl::Status CopyPartition(int32_t index);
  // Sets `reached` to each end of the log that its leader confirms.
  absl::Status TryCopy(int32_t index, int64_t* reached);
  absl::StatusOr<v1::ReadBackupResponse> Read(int32_t index, int64_t offset);

  const Options options_;

  // The progress line and the warnings use one stream.
  absl::Mutex output_;
  // The threads share these.
  std::atomic<int32_t> next_partition_ = 0;
  std::atomic<bool> failed_ = false;
  std::atomic<int64_t> copied_offsets_ = 0;
  std::atomic<int64_t> open_records_ = 0;
  std::atomic<bool> has_skipped_ = false;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_TOPIC_BACKUP_COPY_H_
