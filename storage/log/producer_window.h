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
// uses no clock or I/O itself, and the owner provides the locking. A producer
// with an open transaction is never removed. Leaders stay below the limit with
// ProducerBudget.
//
// Within an epoch, sequences increase without gaps (I2), and a repetition of
// any of the last five batches gets the original offsets (I3). If the
// transaction of that batch has ended, it gets INVALID_TRANSACTION_STATE.
#ifndef BARNABAS_STORAGE_LOG_PRODUCER_WINDOW_H_
#define BARNABAS_STORAGE_LOG_PRODUCER_WINDOW_H_

#include <array>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "proto/types/ids.h"
#include "proto/types/limits.h"
#include "proto/types/offsets.h"
#include "storage/env/clock.h"
#include "storage/log/aborted_index.h"
#include "storage/record/batch_header.h"
#include "storage/record/marker.h"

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
  // The number in the last marker, and the first offset of the open
  // transaction, or -1. Kafka's snapshot has these two fields.
  int32_t coordinator_epoch = -1;
  int64_t transaction_first_offset = -1;

  bool IsOpen() const { return transaction_first_offset >= 0; }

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

// How a batch changes the transactions of a log.
struct TransactionChange {
  // The batch is the first one of a transaction.
  bool opened = false;
  // The batch is the marker of the transaction that began here.
  std::optional<Offset> closed = std::nullopt;
  std::optional<AbortedTransaction> aborted = std::nullopt;
};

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
  // producer or with an older epoch. `marker` is the content of a marker.
  TransactionChange Note(
      const record::BatchHeader& header, int64_t now_ms,
      const std::optional<record::Marker>& marker = std::nullopt);

  // Removes producers that were last active before `before_ms`, but at most
  // `count_max`.
  void Expire(int64_t before_ms, int64_t count_max = kProducersPerPartitionMax);
  // Returns the producer that a new one would replace, or null if there is
  // room.
  const ProducerEntry* NextEvicted() const;
  void Clear();

  // Returns null for an unknown producer, and for one that was last active
  // before `since_ms`.
  const ProducerEntry* Find(ProducerId id, int64_t since_ms) const;
  // Returns all producers, least recently active first.
  std::vector<ProducerEntry> Entries() const;
  // Loads the contents of a snapshot, with all producers active at `now_ms`.
  void Restore(const std::vector<ProducerEntry>& entries, int64_t now_ms);

  int32_t size() const { return static_cast<int32_t>(by_id_.size()); }

  // The producers of the open transactions, by first offset.
  const std::map<Offset, ProducerId>& open() const { return open_; }
  // The offset of the first marker that has aborted records, if there is one.
  std::optional<Offset> first_abort() const { return first_abort_; }
  void SetFirstAbort(std::optional<Offset> offset) { first_abort_ = offset; }

 private:
  struct ActiveProducer {
    ProducerEntry entry;
    int64_t heard_ms = 0;
  };
  using Recency = std::list<ActiveProducer>;

  TransactionChange NoteTransaction(const record::BatchHeader& header,
                                    const std::optional<record::Marker>& marker,
                                    ProducerEntry* entry);
  // Returns the entry of a producer and makes it the most recent one. Creates
  // it if necessary.
  ProducerEntry* Touch(ProducerId id, int64_t now_ms);

  // Least recent first.
  Recency recency_;
  absl::flat_hash_map<ProducerId, Recency::iterator> by_id_;
  std::map<Offset, ProducerId> open_;
  std::optional<Offset> first_abort_;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_PRODUCER_WINDOW_H_
