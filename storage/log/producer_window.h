// ProducerWindow: the state of a partition's idempotent producers.
//
// For each producer id it contains the epoch and the last five batches. These
// distinguish new batches from repeated ones and from those after a gap. The
// state is a function of the log's batches in order, so it is the same on every
// replica and after every restart (I5). Sequences continue with 0 after 2^31 -
// 1.
//
// Check returns INVALID_PRODUCER_EPOCH (older epoch), OUT_OF_ORDER_SEQUENCE
// (gap, or a new epoch that does not begin with 0), DUPLICATE_SEQUENCE (older
// than the last five batches) or UNKNOWN_PRODUCER_ID (strict, and an unknown
// producer that does not begin with 0).
//
// There are at most kProducersPerPartitionMax producers; the least recently
// active is removed first, and Expire removes idle ones. Activity is measured
// with this process's clock, because timestamps of records can be years old. It
// uses no clock or I/O itself, and the owner provides the locking.
//
// Within an epoch, sequences increase without gaps (I2), and a repetition of
// any of the last five batches gets the original offsets (I3).
#ifndef BARNABAS_STORAGE_LOG_PRODUCER_WINDOW_H_
#define BARNABAS_STORAGE_LOG_PRODUCER_WINDOW_H_

#include <array>
#include <cstdint>
#include <list>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "proto/types/ids.h"
#include "proto/types/limits.h"
#include "proto/types/offsets.h"
#include "storage/env/clock.h"
#include "storage/record/batch_header.h"

namespace barnabas::log {

// A batch of a producer.
struct ProducerBatch {
  int32_t last_sequence = -1;
  Offset last_offset;
  int32_t offset_delta = 0;
  int64_t timestamp_ms = -1;

  int32_t FirstSequence() const;
  Offset FirstOffset() const { return last_offset.Plus(-offset_delta); }
  bool operator==(const ProducerBatch&) const = default;
};

// The state of one producer.
struct ProducerEntry {
  ProducerId id;
  ProducerEpoch epoch;
  // Oldest first. The first `count` are valid.
  std::array<ProducerBatch, kBatchesPerProducer> batches;
  int32_t count = 0;
  // Timestamp of the last batch, for the snapshot.
  int64_t timestamp_ms = -1;
  int32_t coordinator_epoch = -1;
  int64_t transaction_first_offset = -1;

  const ProducerBatch* Last() const {
    return count == 0 ? nullptr : &batches[static_cast<size_t>(count) - 1];
  }
  void Push(const ProducerBatch& batch);
  bool operator==(const ProducerEntry&) const = default;
};

// The time by which producers expire. It is monotonic, so that no step of the
// wall clock expires one.
inline int64_t ProducerTimeMs(const env::Clock& clock) {
  return absl::ToInt64Milliseconds(clock.Monotonic());
}

class ProducerWindow {
 public:
  ProducerWindow() = default;
  ProducerWindow(const ProducerWindow&) = delete;
  ProducerWindow& operator=(const ProducerWindow&) = delete;
  ProducerWindow(ProducerWindow&&) = default;
  ProducerWindow& operator=(ProducerWindow&&) = default;

  // Checks a new batch on a leader. Returns nullopt if it must be appended, or
  // the batch that it repeats. `strict` refuses unknown producers that do not
  // begin with 0.
  absl::StatusOr<std::optional<ProducerBatch>> Check(
      const record::BatchHeader& header, bool strict) const;

  // Adds a batch of the log, with its final offsets. Ignores batches without a
  // producer or with an older epoch.
  void Note(const record::BatchHeader& header, int64_t now_ms);

  // Removes producers that were last active before `before_ms`.
  void Expire(int64_t before_ms);
  void Clear();

  // Returns null for an unknown producer, and for one that was last active
  // before `since_ms`.
  const ProducerEntry* Find(ProducerId id, int64_t since_ms) const;
  // Returns all producers, least recently active first.
  std::vector<ProducerEntry> Entries() const;
  // Loads the contents of a snapshot, with all producers active at `now_ms`.
  void Restore(const std::vector<ProducerEntry>& entries, int64_t now_ms);

  int32_t size() const { return static_cast<int32_t>(by_id_.size()); }

 private:
  struct ActiveProducer {
    ProducerEntry entry;
    int64_t heard_ms = 0;
  };
  using Recency = std::list<ActiveProducer>;

  // Returns the entry of a producer and makes it the most recent one. Creates
  // it if necessary.
  ProducerEntry* Touch(ProducerId id, int64_t now_ms);

  // Least recent first.
  Recency recency_;
  absl::flat_hash_map<ProducerId, Recency::iterator> by_id_;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_PRODUCER_WINDOW_H_
