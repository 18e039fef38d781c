// PublishedLog: the part of a log that readers see.
//
// It contains the segments, epochs, positions and the era. File positions that
// a reader remembers are valid for one era; truncations and compactions start a
// new one. The writer changes it and any thread reads it, with a mutex that is
// held only briefly. Data is added to its segment before it is published.
// SnapshotFor returns the errors of LogReader::ReadableEnd.
#ifndef BARNABAS_STORAGE_LOG_PUBLISHED_LOG_H_
#define BARNABAS_STORAGE_LOG_PUBLISHED_LOG_H_

#include <atomic>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "proto/types/offsets.h"
#include "storage/log/epoch_history.h"
#include "storage/log/log_reader.h"
#include "storage/log/partition_log.h"
#include "storage/log/recovery.h"
#include "storage/log/segment_list.h"
#include "storage/record/batch_header.h"

namespace barnabas::log {

class PublishedLog {
 public:
  using Facts = PartitionLog::Facts;

  PublishedLog(std::string directory, const RecoveredLog& recovered);

  Facts facts() const ABSL_LOCKS_EXCLUDED(mutex_);
  SegmentList segments() const ABSL_LOCKS_EXCLUDED(mutex_);
  EpochHistory epochs() const ABSL_LOCKS_EXCLUDED(mutex_);
  std::optional<std::pair<LeaderEpoch, Offset>> EndOfEpoch(
      LeaderEpoch epoch) const ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns what a reader that starts at `from` may see.
  absl::StatusOr<LogReader::Snapshot> SnapshotFor(Offset from) const
      ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns all that can be read.
  LogReader::Snapshot WholeSnapshot() const ABSL_LOCKS_EXCLUDED(mutex_);

  // Counters that change together with the segments.
  struct Counts {
    int64_t unsynced_bytes = 0;
    int32_t producers = 0;
  };
  // A batch was appended. Returns whether it began an epoch.
  bool Append(const record::BatchHeader& header, const Counts& counts,
              const TransactionChange& change = {}) ABSL_LOCKS_EXCLUDED(mutex_);
  // Sets the segments, start and end of the log, and `aborted` unless it is
  // null.
  void Publish(SegmentList segments, Offset start, Offset end,
               const Counts& counts,
               std::shared_ptr<AbortedIndex> aborted = nullptr)
      ABSL_LOCKS_EXCLUDED(mutex_);
  // Replaces the transactions; see RestoredProducers.
  void SetTransactions(const ProducerWindow& window,
                       const std::vector<OffsetRange>& closed,
                       AbortedList aborted) ABSL_LOCKS_EXCLUDED(mutex_);
  void SetAborted(AbortedList aborted, std::optional<Offset> first_abort)
      ABSL_LOCKS_EXCLUDED(mutex_);
  std::shared_ptr<const AbortedIndex> aborted() const
      ABSL_LOCKS_EXCLUDED(mutex_);
  PartitionLog::Stable StableEnd(Offset high_watermark) const
      ABSL_LOCKS_EXCLUDED(mutex_);
  void SetDurable(Offset end, Offset synced_end, int64_t unsynced_bytes)
      ABSL_LOCKS_EXCLUDED(mutex_);
  void SetFailed() ABSL_LOCKS_EXCLUDED(mutex_);
  void SetTombstoneFloor(Offset floor) ABSL_LOCKS_EXCLUDED(mutex_);
  // Limits the epochs to [start, end). Returns whether this changed them.
  bool CutEpochs(Offset start, Offset end) ABSL_LOCKS_EXCLUDED(mutex_);
  void SetEpochs(EpochHistory epochs) ABSL_LOCKS_EXCLUDED(mutex_);
  // Makes remembered file positions invalid.
  void EndEra() ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  const std::string directory_;

  mutable absl::Mutex mutex_;
  std::shared_ptr<const SegmentList> segments_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const EpochHistory> epochs_ ABSL_GUARDED_BY(mutex_);
  Facts facts_ ABSL_GUARDED_BY(mutex_);
  int64_t era_ ABSL_GUARDED_BY(mutex_) = 0;
  // Its lock is taken after `mutex_`.
  std::shared_ptr<AbortedIndex> aborted_ ABSL_GUARDED_BY(mutex_);
  // By first offset, the transactions without a marker below the last high
  // watermark. Those with a marker are in `closed_` too.
  mutable std::map<Offset, std::optional<ProducerId>> unstable_
      ABSL_GUARDED_BY(mutex_);
  mutable std::list<OffsetRange> closed_ ABSL_GUARDED_BY(mutex_);
  // Whether `unstable_` has entries. Saves most logs the lock.
  mutable std::atomic<bool> has_unstable_ = false;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_PUBLISHED_LOG_H_
