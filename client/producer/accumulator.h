// Accumulator: collects the records of one partition into batches.
//
// Records are encoded immediately into the open batch. A full batch is sealed
// and the next one opened. The sender takes batches from the front, including
// the open one when its linger time is over, and finishes them (compression,
// checksum) on its own thread. A record larger than batch_bytes gets its own
// batch. Records stay in order. The owner provides the locking.
#ifndef BARNABAS_CLIENT_PRODUCER_ACCUMULATOR_H_
#define BARNABAS_CLIENT_PRODUCER_ACCUMULATOR_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "client/producer/pending_batch.h"
#include "client/producer/producer_record.h"
#include "storage/record/batch_builder.h"
#include "storage/record/record.h"

namespace barnabas::client {

struct AccumulatorOptions {
  int64_t batch_bytes = 256 * 1024;
  record::Codec codec = record::Codec::kNone;
  std::optional<int> level = std::nullopt;
};

// A record to encode. It refers to the caller's data during Append only,
// because copying new std::optionals stalls the processor.
struct GatheredRecord {
  const std::optional<std::string_view>& key;
  const std::optional<std::string_view>& value;
  absl::Span<const record::HeaderView> headers;
  int64_t timestamp_ms = 0;
  // Memory that the record needs; see BatchBuilder::RecordBytesMax.
  int64_t bytes = 0;
};

inline int64_t MemoryFor(const ProducerRecord& record) {
  return static_cast<int64_t>(record::BatchBuilder::RecordBytesMax(
      record.key, record.value, record.headers));
}

// Consecutive records for one partition.
struct RecordRun {
  absl::Span<const ProducerRecord> records;
  // Null, or one for each record.
  DeliveryCallback* callbacks = nullptr;
  // The timestamp of records that have none.
  int64_t now_ms = 0;
  // The sum of MemoryFor.
  int64_t bytes = 0;
};

// A batch that is not finished: a builder, or encoded bytes.
struct GatheredBatch {
  record::BatchBuilder builder;
  // Contains everything except the bytes of a builder.
  PendingBatchPtr batch;

  int32_t records() const {
    return batch->ready_made ? batch->records : builder.record_count();
  }

  // Finishes the batch with producer and sequence `stamp`. The builder is then
  // empty and can be returned with GiveBack.
  PendingBatchPtr Finish(const record::BatchProducer& stamp);
};

class Accumulator {
 public:
  explicit Accumulator(const AccumulatorOptions& options)
      : options_(options), batch_bytes_(options.batch_bytes) {}

  struct Outcome {
    // Whether a new batch was opened. It belongs to `generation`.
    bool opened = false;
    // Whether at least one full batch is waiting.
    bool has_sealed = false;
  };
  // `callback` may be null.
  Outcome Append(const GatheredRecord& record, absl::Duration now,
                 uint64_t generation, DeliveryCallback&& callback);

  // Appends the whole run if the open batch has space left after it.
  bool TryAppend(const RecordRun& run);

  // Limits the size of batches to what the topic accepts. 0 removes this limit.
  void LimitBatchBytes(int64_t bytes);

  // Adds an encoded batch after the present records.
  void AppendEncodedBatch(PendingBatchPtr batch);

  bool Empty() const { return batches_.empty(); }
  bool HasSealed() const;
  // Whether the open batch has space for `bytes`. If not, Append opens another
  // one.
  bool Fits(int64_t bytes) const;
  // Time at which the first batch was opened.
  std::optional<absl::Duration> FirstOpened() const;
  // The largest possible size of the first batch in a message; 0 if there is
  // none.
  int64_t FirstBytesMax() const;

  // Takes the first batch. An open one only if `open_too`.
  std::optional<GatheredBatch> TakeFirst(bool open_too);

  // Returns a builder after Finish, to reuse its memory.
  void GiveBack(record::BatchBuilder builder);

 private:
  void Open(absl::Duration now, uint64_t generation);
  void AddCallback(DeliveryCallback&& callback, GatheredBatch* open) const;

  const AccumulatorOptions options_;
  int64_t batch_bytes_;
  // The last batch is open unless sealed_last_.
  std::deque<GatheredBatch> batches_;
  bool sealed_last_ = true;
  std::optional<record::BatchBuilder> spare_;
  // Number of callbacks of the last batch, used to reserve memory for the next.
  size_t callbacks_expected_ = 0;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_PRODUCER_ACCUMULATOR_H_
