// PartitionQueue: the queue of records between Send and the sender.
//
// It is an Accumulator with a lock, which is held while records are encoded.
// The sender is notified once when there is something to send, until it finds
// the queue empty. Memory is granted in pieces larger than a record, so most
// records access no shared data except the lock. An empty queue holds no
// memory, because the rest of the grant is returned with the last batch. After
// Shut, the queue accepts no records.
#ifndef BARNABAS_CLIENT_PRODUCER_PARTITION_QUEUE_H_
#define BARNABAS_CLIENT_PRODUCER_PARTITION_QUEUE_H_

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"
#include "client/producer/accumulator.h"
#include "client/producer/flush_tracker.h"
#include "storage/env/clock.h"

namespace barnabas::client {

class PartitionQueue {
 public:
  struct Options {
    AccumulatorOptions accumulator;
    const env::Clock* clock = nullptr;
    FlushTracker* ledger = nullptr;
  };

  explicit PartitionQueue(const Options& options);

  enum class Appended {
    kTaken,
    // Accepted, and the sender must be notified.
    kTakenNotify,
    // Accepted, and the sender is behind. The caller should call AwaitSender.
    kTakenBehind,
    // Closed. Neither the record nor the grant was taken.
    kShut,
    // Not accepted, because the record needs more memory than granted.
    kNoMemory,
  };
  // Adds `grant` bytes of the budget to the queue. A grant of at least the
  // run's size always suffices. It accepts all records or none.
  [[nodiscard]] Appended Append(const RecordRun& run, int64_t grant);
  // Waits until the sender has caught up. A longer queue would add latency and
  // no throughput. If the sender takes no batch within `timeout`, it does not
  // count as behind until it takes one, so that records accumulate in an
  // outage.
  void AwaitSender(absl::Duration timeout);
  [[nodiscard]] Appended AppendEncodedBatch(PendingBatchPtr batch);
  // Limits the size of new batches to what the topic accepts. 0 means no limit.
  void LimitBatchBytes(int64_t bytes);
  // Accepts no more records and keeps the present ones.
  void Shut();

  struct Taken {
    // Absent if there is no batch to send now.
    std::optional<GatheredBatch> batch;
    // There is a batch, but it is too large.
    bool no_room = false;
    // Time at which the open batch can be sent.
    absl::Duration due = absl::InfiniteDuration();
  };
  // Takes the first batch that is full or was open for `linger`, if its largest
  // possible size is at most `bytes_max`.
  Taken TakeFirst(absl::Duration linger, int64_t bytes_max);
  void GiveBack(record::BatchBuilder builder);
  // Takes all batches that were opened before `moment`.
  std::vector<GatheredBatch> Expire(absl::Duration moment);

  // Number of records accepted so far.
  int64_t accepted() const;

 private:
  bool IsBehind() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  GatheredBatch TakeBatch(bool open_too) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Options options_;

  // Not an absl::Mutex, which is slower here.
  mutable std::mutex mutex_;
  Accumulator accumulator_ ABSL_GUARDED_BY(mutex_);
  // Memory granted for further records.
  int64_t granted_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t accepted_ ABSL_GUARDED_BY(mutex_) = 0;
  // Memory of the records in the queue.
  int64_t queued_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  // Batches that have left the queue, and their number when AwaitSender last
  // gave up.
  int64_t taken_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t stalled_at_ ABSL_GUARDED_BY(mutex_) = -1;
  std::condition_variable caught_up_;
  // Whether the sender was notified.
  bool announced_ ABSL_GUARDED_BY(mutex_) = false;
  bool shut_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_PRODUCER_PARTITION_QUEUE_H_
