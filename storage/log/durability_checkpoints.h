// DurabilityCheckpoints: the small files that record how far a log is durable
// and compacted.
//
// These are the durable point, the leader epoch checkpoint and the end of the
// compacted part. Flush rounds and compactions update them from their own
// threads. When the writer truncates the log, it replaces them and starts a new
// era; updates of older flush rounds and compactions refer to removed data and
// are dropped. PartitionLog, its flush rounds and its compactions share this
// object.
//
// It is thread-safe. A mutex is held during syncs, for which only flush rounds
// of the same log and a truncating writer wait. A full disk or a shortage of
// file descriptors does not make Record fail: the next round repeats it, and
// recovery could rebuild the epochs. A recorded point is never above what was
// synced before.
#ifndef BARNABAS_STORAGE_LOG_DURABILITY_CHECKPOINTS_H_
#define BARNABAS_STORAGE_LOG_DURABILITY_CHECKPOINTS_H_

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "proto/types/offsets.h"
#include "storage/env/file.h"
#include "storage/log/durable_point.h"

namespace barnabas::log {

class DurabilityCheckpoints {
 public:
  // `round` is the round of the log's durable point.
  DurabilityCheckpoints(env::FileSystem* files, std::string directory,
                        int64_t round);

  // Number of truncations. A flush round stores it at its start.
  int64_t era() const ABSL_LOCKS_EXCLUDED(mutex_);

  // Called by a flush round of `era`. Writes the given values, unless the log
  // was truncated. Returns false if `epochs` still have to be written.
  absl::StatusOr<bool> Record(int64_t era,
                              const std::optional<DurablePoint>& point,
                              const std::optional<std::string>& epochs)
      ABSL_LOCKS_EXCLUDED(mutex_);

  // Called by a compaction that could not sync the log's own files or names.
  // From then on, each write of the point fails, because a later sync can
  // succeed although the kernel has dropped the pages (S6).
  void NoteFailedSync(const absl::Status& why) ABSL_LOCKS_EXCLUDED(mutex_);
  absl::Status failed_sync() const ABSL_LOCKS_EXCLUDED(mutex_);

  // Called by a compaction of `era` before it replaces segments. Writes a point
  // above these segments, below which no later round goes. Returns false after
  // a truncation.
  absl::StatusOr<bool> Raise(int64_t era, const DurablePoint& point)
      ABSL_LOCKS_EXCLUDED(mutex_);
  // Called by a compaction of `era`: the log is compacted below `end`. Returns
  // false after a truncation.
  absl::StatusOr<bool> RecordCleanEnd(int64_t era, Offset end)
      ABSL_LOCKS_EXCLUDED(mutex_);
  // Called by a compaction of `era` before it replaces segments with tombstones
  // by others without them. Returns false after a truncation.
  absl::StatusOr<bool> RecordTombstoneFloor(int64_t era, Offset floor)
      ABSL_LOCKS_EXCLUDED(mutex_);

  // The round of the point on disk. It does not wait for a sync.
  int64_t stored_round() const { return stored_round_; }
  // Writes the point of the file to both slots again, with `journal_era` if
  // given (durable_point.h). After an error, the disk may have either era.
  absl::Status RewritePoint(std::optional<int64_t> journal_era)
      ABSL_LOCKS_EXCLUDED(mutex_);

  // Called by the writer before a truncation. Starts a new era and writes the
  // given values. If the point `lowers` the stored one, it gets both slots,
  // because the other slot would describe removed data.
  absl::Status Replace(const std::optional<DurablePoint>& point,
                       const std::string& epochs, bool lowers = false)
      ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  absl::StatusOr<bool> RecordOffset(int64_t era, std::string_view name,
                                    Offset offset) ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns `written`, the result of a write of the point.
  absl::Status NoteStored(const absl::Status& written)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  env::FileSystem* const files_;
  const std::string directory_;
  std::atomic<int64_t> stored_round_;

  mutable absl::Mutex mutex_;
  DurablePointFile point_ ABSL_GUARDED_BY(mutex_);
  int64_t era_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Status failed_sync_ ABSL_GUARDED_BY(mutex_);
  // The point written by a compaction: its offset and segment.
  std::pair<Offset, Offset> raised_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_DURABILITY_CHECKPOINTS_H_
