// HighWatermarkFile: the high watermarks of all partitions of a broker, in the
// file "high-watermarks" of its data directory.
//
// After a restart, a leader that has too few in-sync replicas could not serve
// what was committed before, because its high watermark does not advance. The
// file also shows whether the log of a partition has vanished.
//
//   <topic id>-<partition>=<offset>          one line for each partition
//   <topic id>-<partition>=<offset>:<epoch>  from level 6 of "metadata" on
//   boot=<id of the machine's start>         from level 6 on
//
// With the epoch of the record below it, a high watermark also shows whether a
// log is an older copy. The boot id distinguishes a power cut from the end of
// the process.
//
// The constructor reads the file; it is then the state of the last stop. A
// damaged file counts as a missing one. The getters are thread-safe. Save
// blocks, and calls of it wait for each other.
#ifndef BARNABAS_BROKER_PARTITION_HIGH_WATERMARK_FILE_H_
#define BARNABAS_BROKER_PARTITION_HIGH_WATERMARK_FILE_H_

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "broker/partition/core/removal_rules.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"
#include "storage/env/file.h"

namespace barnabas::broker {

inline constexpr char kHighWatermarksFileName[] = "high-watermarks";

class HighWatermarkFile {
 public:
  using Marks = std::map<TopicPartition, replica::CommitMark>;

  HighWatermarkFile(env::FileSystem* files, std::string directory);

  // Whether there was a file. Folders of earlier versions have none.
  bool exists() const { return exists_; }
  const Marks& marks() const { return marks_; }
  const std::string& boot_id() const { return boot_id_; }

  // Replaces the file unless it already has these contents. `boot_id` may be
  // empty.
  absl::Status Save(const Marks& marks, const std::string& boot_id)
      ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  env::FileSystem* const files_;
  const std::string directory_;
  bool exists_ = false;
  Marks marks_;
  std::string boot_id_;

  absl::Mutex mutex_;
  std::optional<std::pair<Marks, std::string>> saved_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_HIGH_WATERMARK_FILE_H_
