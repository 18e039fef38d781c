// RecentBatches: the part of the broker's BatchCache that belongs to one
// partition.
//
// Batches are kept only while somebody will read them at once: a follower, or a
// consumer that has reached the end of the partition. They are read only during
// the leadership that appended them, because a follower may truncate them. Read
// and NoteLiveReader are thread-safe; the rest runs on the partition's loop.
#ifndef BARNABAS_BROKER_PARTITION_RECENT_BATCHES_H_
#define BARNABAS_BROKER_PARTITION_RECENT_BATCHES_H_

#include <atomic>
#include <cstdint>

#include "broker/partition/batch_cache.h"

namespace barnabas::broker {

class RecentBatches {
 public:
  // So many batches are kept after a live consumer has last asked for one.
  static constexpr int32_t kBatchesForReader = 64;

  // `cache` may be null.
  explicit RecentBatches(BatchCache* cache) : cache_(cache) {}

  void BeginTerm() { term_ = cache_ == nullptr ? 0 : cache_->NewTerm(); }
  void EndTerm() { term_ = 0; }

  void Add(const record::BatchHeader& stored, const ProducedBatch& batch,
           bool has_followers) {
    const bool has_reader = wanted_ > 0;
    if (has_reader) --wanted_;
    if (term_ != 0 && (has_followers || has_reader) &&
        cache_->Add(term_, stored, batch)) {
      end_ = stored.NextOffset().value();
    }
  }

  void NoteLiveReader() const { wanted_ = kBatchesForReader; }
  // See BatchCache::Read. Determine `end` before the call, so that it is not
  // from a later leadership.
  CachedBatches Read(Offset from, Offset end, int64_t bytes_max) const {
    const BatchCache::Term term = term_;
    if (term == 0 || from.value() >= end_) return {};
    return cache_->Read(term, from, end, bytes_max);
  }

 private:
  BatchCache* const cache_;
  std::atomic<BatchCache::Term> term_ = 0;
  // After the last batch that was kept. Later reads need no lock.
  std::atomic<int64_t> end_ = 0;
  mutable std::atomic<int32_t> wanted_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_RECENT_BATCHES_H_
