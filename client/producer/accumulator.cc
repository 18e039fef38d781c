#include "client/producer/accumulator.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "proto/types/limits.h"

namespace barnabas::client {

PendingBatchPtr GatheredBatch::Finish(const record::BatchProducer& stamp) {
  PendingBatchPtr finished = std::move(batch);
  if (finished->ready_made) {
    // A batch that the caller has encoded keeps its own producer.
    if (stamp.id != kNoProducer) Stamp(stamp, finished.get());
    return finished;
  }
  finished->stamp = stamp;
  finished->records = builder.record_count();
  finished->bytes = std::make_shared<std::string>(builder.Finish(stamp));
  return finished;
}

void Accumulator::LimitBatchBytes(int64_t bytes) {
  batch_bytes_ =
      bytes > 0 ? std::min(bytes, options_.batch_bytes) : options_.batch_bytes;
}

bool Accumulator::Fits(int64_t bytes) const {
  if (sealed_last_) return false;
  const record::BatchBuilder& builder = batches_.back().builder;
  return static_cast<int64_t>(builder.EstimateBytes()) + bytes <=
             batch_bytes_ &&
         builder.record_count() < kRecordsPerBatchMax;
}

void Accumulator::Open(absl::Duration now, uint64_t generation) {
  GatheredBatch& opened = batches_.emplace_back();
  if (spare_.has_value()) {
    opened.builder = *std::exchange(spare_, std::nullopt);
  }
  // The batch before this one is full, so this one is likely to become full.
  if (batches_.size() > 1)
    opened.builder.ExpectBytes(static_cast<size_t>(batch_bytes_));
  opened.builder.SetCodec(options_.codec, options_.level);
  opened.batch = std::make_unique<PendingBatch>();
  opened.batch->opened = now;
  opened.batch->generation = generation;
  sealed_last_ = false;
}

void Accumulator::AddCallback(DeliveryCallback&& callback,
                              GatheredBatch* open) const {
  std::vector<RecordCallback>& callbacks = open->batch->callbacks;
  if (callbacks.empty()) callbacks.reserve(callbacks_expected_);
  callbacks.push_back({open->builder.record_count(), std::move(callback)});
}

bool Accumulator::TryAppend(const RecordRun& run) {
  if (!Fits(run.bytes + 1)) return false;
  GatheredBatch& open = batches_.back();
  if (std::ssize(run.records) >
      kRecordsPerBatchMax - open.builder.record_count())
    return false;
  for (size_t i = 0; i < run.records.size(); ++i) {
    if (run.callbacks != nullptr && run.callbacks[i] != nullptr) {
      AddCallback(std::move(run.callbacks[i]), &open);
    }
    const ProducerRecord& record = run.records[i];
    open.builder.Append(record.timestamp_ms.value_or(run.now_ms), record.key,
                        record.value, record.headers);
  }
  open.batch->reserved_bytes += run.bytes;
  return true;
}

Accumulator::Outcome Accumulator::Append(const GatheredRecord& record,
                                         absl::Duration now,
                                         uint64_t generation,
                                         DeliveryCallback&& callback) {
  Outcome outcome;
  if (!Fits(record.bytes)) {
    Open(now, generation);
    outcome.opened = true;
  }
  GatheredBatch& open = batches_.back();
  if (callback != nullptr) AddCallback(std::move(callback), &open);
  open.builder.Append(record.timestamp_ms, record.key, record.value,
                      record.headers);
  open.batch->reserved_bytes += record.bytes;
  sealed_last_ =
      static_cast<int64_t>(open.builder.EstimateBytes()) >= batch_bytes_;
  outcome.has_sealed = HasSealed();
  return outcome;
}

void Accumulator::AppendEncodedBatch(PendingBatchPtr batch) {
  GatheredBatch& added = batches_.emplace_back();
  added.batch = std::move(batch);
  added.batch->ready_made = true;
  sealed_last_ = true;
}

bool Accumulator::HasSealed() const {
  return batches_.size() > 1 || (!batches_.empty() && sealed_last_);
}

std::optional<absl::Duration> Accumulator::FirstOpened() const {
  if (batches_.empty()) return std::nullopt;
  return batches_.front().batch->opened;
}

int64_t Accumulator::FirstBytesMax() const {
  if (batches_.empty()) return 0;
  const GatheredBatch& first = batches_.front();
  if (first.batch->ready_made) {
    return static_cast<int64_t>(first.batch->bytes->size());
  }
  // Codecs make incompressible data slightly larger.
  const auto bytes = static_cast<int64_t>(first.builder.EstimateBytes());
  return bytes + bytes / 64 + 64;
}

std::optional<GatheredBatch> Accumulator::TakeFirst(bool open_too) {
  if (!HasSealed() && (!open_too || batches_.empty())) return std::nullopt;
  GatheredBatch first = std::move(batches_.front());
  batches_.pop_front();
  callbacks_expected_ = first.batch->callbacks.size();
  if (batches_.empty()) sealed_last_ = true;
  return first;
}

void Accumulator::GiveBack(record::BatchBuilder builder) {
  spare_ = std::move(builder);
}

}  // namespace barnabas::client
