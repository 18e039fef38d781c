// LogMaintenance: compaction, repair, closing of segments, changes of the log
// start, and removal of deleted files.
//
// This is the maintenance interface of a PartitionLog. A compaction consists of
// many short runs on a worker thread, with a step on the log's writer after
// each. The caller can wait between runs to limit the load:
//
//   job = StartCompaction(request)          writer; null: nothing to do
//   do ran = job->Run()                     any thread, blocks
//   while !AdvanceCompaction(job, ran)      writer; true: done
//
// There is one job per log at a time. If it is dropped early, the next job or
// start removes its files.
//
// Errors: CORRUPT_RECORD with file and position, and DISK_FULL (a pass needs
// space for one segment), leave the log unchanged. STORAGE_ERROR if files could
// not be renamed, or those of the log could not be synced; the log has then
// failed. OVERLOADED if the log was truncated meanwhile, or if new settings
// keep more records: start again.
//
// Offsets never change (P14). Readers continue with the files that they have
// open. After a crash at any moment, either the old segments or the new one
// exist.
#ifndef BARNABAS_STORAGE_LOG_LOG_MAINTENANCE_H_
#define BARNABAS_STORAGE_LOG_LOG_MAINTENANCE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "proto/types/units.h"
#include "storage/log/compaction_filter.h"
#include "storage/log/compaction_plan.h"
#include "storage/log/key_hash.h"

namespace barnabas::log {

struct BatchCopy;
class DamageScan;
struct DamagedSpan;
struct KeptElsewhere;
struct KeptRange;
class LogPrefix;

struct CompactionRequest {
  // Records at or above stay unchanged (the last stable offset).
  Offset limit;
  // Memory for the keys of the dirty part.
  int64_t memory_bytes_max = 128 * kMiB;
  // Approximate number of bytes that one run reads. It may differ by one batch.
  int64_t run_bytes_max = 4 * kMiB;
  HashSecret secret = {};
  // Keeps tombstones even if their delete horizon has passed.
  bool keep_tombstones = false;
  // If set, tombstones at or above stay, because another replica still has to
  // copy them.
  std::optional<Offset> tombstones_end;
};

struct CompactionReport {
  // State at the beginning.
  CompactionRange range;
  CompactionCounts counts;
  // Size of the rewritten segments.
  int64_t bytes_before = 0;
  int64_t bytes_after = 0;
  int64_t bytes_read = 0;
  // The log is compacted below this offset. Lower than range.end if the memory
  // did not suffice for all keys; another pass continues there.
  Offset clean_end;
};

class CompactionJob {
 public:
  virtual ~CompactionJob() = default;

  virtual absl::Status Run() = 0;
  // Bytes read and written by the last run.
  virtual int64_t run_bytes() const = 0;
  virtual const CompactionReport& report() const = 0;
};

enum class RollWhen {
  kAlways,
  // If the active segment is older than segment.ms.
  kIfAged,
};

class LogMaintenance {
 public:
  virtual ~LogMaintenance() = default;

  // Returns what a pass would compact now. Call on the writer.
  virtual CompactionRange PreviewCompaction(Offset limit) const = 0;
  virtual absl::StatusOr<std::unique_ptr<CompactionJob>> StartCompaction(
      const CompactionRequest& request) = 0;
  virtual absl::StatusOr<bool> AdvanceCompaction(CompactionJob* job,
                                                 const absl::Status& ran) = 0;

  // The repair of damaged batches. Call all four on the writer.
  virtual std::unique_ptr<DamageScan> StartDamageScan() const = 0;
  // Writes the intact batches of another replica over the beginning of `span`,
  // durably. Returns the rest of the span, whose size may be 0. INVALID_RECORD
  // if their offsets, epochs or sizes do not fit, or if they could contradict a
  // guess of recovery (guessed_end.h). OVERLOADED if the end of a compaction
  // must be awaited.
  virtual absl::StatusOr<DamagedSpan> RestoreBatches(const DamagedSpan& span,
                                                     const BatchCopy& copy) = 0;
  // Returns a job that gives up the spans of a complete scan, which must have
  // one. The offsets in `kept` stay damaged. Run the job like a compaction. It
  // is null until the damaged segments are closed and synced, and while another
  // job exists: call again then.
  virtual absl::StatusOr<std::unique_ptr<CompactionJob>> StartDamageRemoval(
      const DamageScan& scan, const KeptElsewhere& kept) = 0;
  // Call it when all spans of a complete scan are restored or given up.
  virtual void NoteRepaired() = 0;

  // Closes the active segment unless it is empty. Returns the offset below
  // which all segments are closed; they can be compacted when they are durable.
  virtual absl::StatusOr<Offset> RollActive(RollWhen when) = 0;

  // Forgets idle producers (producer_budget.h). Call it periodically on the
  // writer. Producers cannot retry unless the partition is `writable`, so their
  // time for retries begins again afterwards.
  virtual void ExpireProducers(bool writable) = 0;

  // Writes the `.txnindex` files from this offset on again, from memory. Call
  // on the writer.
  virtual void RewriteAbortedFiles(Offset from) = 0;

  // Returns the end of the segments that `kept` does not keep. Call on the
  // writer.
  virtual Offset PlanStart(const KeptRange& kept) const = 0;
  // PartitionLog::AdvanceStart in two steps on the writer. The first returns a
  // task for any thread, which does the syncs, or null if nothing would go. The
  // second does nothing if the log was trimmed or truncated in between.
  virtual absl::AnyInvocable<void()> PrepareStart(const KeptRange& kept,
                                                  Offset limit) = 0;
  virtual absl::Status ApplyPreparedStart() = 0;

  // These two lower the log start to `begin`; call both on the writer. In
  // between, the caller adds the earlier batches to the prefix. After a crash,
  // the log has all of them or none. Prepend returns OVERLOADED if the log
  // start has moved, or if the marker of an aborted transaction of the prefix
  // is not below `committed`. After an error, abandon the prefix.
  virtual absl::StatusOr<std::unique_ptr<LogPrefix>> StartPrefix(
      Offset begin) = 0;
  virtual absl::Status Prepend(const LogPrefix& prefix, Offset committed) = 0;

  // Returns a task, for any thread, that removes the files of segments deleted
  // file_delete_delay_ms ago, or null. Call on the writer.
  virtual absl::AnyInvocable<void()> TakeDeleted() = 0;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_LOG_MAINTENANCE_H_
