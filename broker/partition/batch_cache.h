// BatchCache: the batches that the leaders of a broker have appended last.
//
// It keeps the memory in which they were received, so that they are sent
// without a read of the log and without a copy. That memory may hold several
// batches. It counts once and in full. The oldest batches make room for new
// ones. Slow readers may hold memory after that; no batch is added while all of
// it together has twice the size of the cache. Thread-safe.
#ifndef BARNABAS_BROKER_PARTITION_BATCH_CACHE_H_
#define BARNABAS_BROKER_PARTITION_BATCH_CACHE_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "broker/partition/produced_batch.h"
#include "proto/types/offsets.h"
#include "proto/types/units.h"

namespace barnabas::broker {

// Consecutive batches of a partition, as they are stored.
struct CachedBatches {
  struct Piece {
    std::string_view bytes;
    std::shared_ptr<const void> keeper;
  };
  std::vector<Piece> pieces;
  int64_t bytes = 0;
  Offset next;

  bool empty() const { return pieces.empty(); }
};

class BatchCache {
 public:
  struct Options {
    int64_t bytes_max = 16 * kMiB;
    // Copying a smaller batch from the page cache costs less than keeping it.
    int64_t batch_bytes_min = 8 * kKiB;
  };
  // Names the batches of one partition during one leadership. Never 0.
  using Term = uint64_t;

  explicit BatchCache(const Options& options) : options_(options) {}

  Term NewTerm();
  // `stored` is the header in the log. Returns whether the batch is kept.
  bool Add(Term term, const record::BatchHeader& stored,
           const ProducedBatch& batch);
  // Returns the batches that begin exactly at `from` and end at or below `end`.
  // Only the first one may exceed `bytes_max`.
  CachedBatches Read(Term term, Offset from, Offset end,
                     int64_t bytes_max) const;
  void Clear();
  // Includes what only readers still hold.
  int64_t held_bytes() const { return *held_bytes_; }

 private:
  using Key = std::pair<Term, int64_t>;
  class Memory;
  struct Batch;

  std::shared_ptr<const Batch> RemoveOldest()
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Options options_;
  const std::shared_ptr<std::atomic<int64_t>> held_bytes_ =
      std::make_shared<std::atomic<int64_t>>(0);

  mutable absl::Mutex mutex_;
  Term last_term_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::flat_hash_map<Key, std::shared_ptr<const Batch>> batches_
      ABSL_GUARDED_BY(mutex_);
  // Oldest first.
  std::deque<Key> order_ ABSL_GUARDED_BY(mutex_);
  // By keeper: its memory, and the number of cached batches in it.
  absl::flat_hash_map<const void*, std::pair<std::shared_ptr<Memory>, int32_t>>
      memories_ ABSL_GUARDED_BY(mutex_);
  int64_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_BATCH_CACHE_H_
