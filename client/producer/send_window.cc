#include "client/producer/send_window.h"

#include <algorithm>
#include <utility>

namespace barnabas::client {
namespace {

// Whether the broker does not know the producer's sequence number.
bool IsSequenceError(ErrorCode code) {
  return AttributesOf(code).retry == RetryClass::kAfterReinit;
}

// Whether other batches may use the batch's sequence numbers. An earlier
// attempt may have been stored, and only errors about the batch itself occur
// before the append.
bool WasNeverStored(const PendingBatch& batch, ErrorCode code) {
  const ErrorScope scope = AttributesOf(code).scope;
  return !batch.perhaps_stored && batch.stamp.base_sequence >= 0 &&
         (scope == ErrorScope::kBatch || scope == ErrorScope::kRecord);
}

// Whether it is unknown if `batch` is stored, after a refusal with `code`.
bool IsInDoubtAfter(const PendingBatch& batch, ErrorCode code) {
  if (code == ErrorCode::kRequestTimedOut) return true;
  // A gap before its sequence number only shows that this leader does not have
  // it. An earlier leader may have it, and lead again.
  if (code == ErrorCode::kOutOfOrderSequence) return batch.in_doubt;
  // An earlier attempt would have been refused for the same reason.
  const ErrorScope scope = AttributesOf(code).scope;
  const bool is_invalid = !IsRetriable(code) && (scope == ErrorScope::kBatch ||
                                                 scope == ErrorScope::kRecord);
  return batch.in_doubt && !is_invalid;
}

// Returns what remains in flight of a batch whose callbacks were called.
PendingBatchPtr WithoutRecords(const PendingBatch& batch) {
  auto completed = std::make_unique<PendingBatch>();
  completed->records = batch.records;
  completed->opened = batch.opened;
  completed->stamp = batch.stamp;
  completed->order = batch.order;
  completed->frame = batch.frame;
  completed->shifted = batch.shifted;
  completed->perhaps_stored = batch.perhaps_stored;
  completed->in_doubt = batch.in_doubt;
  completed->completed = true;
  return completed;
}

}  // namespace

bool SendWindow::IsOpen() const {
  if (settling_ || needs_restart_) return false;
  if (!retry_.empty()) return in_flight_.size() < in_flight_max_;
  if (in_flight_.empty()) return true;
  // The number of batches is not the only limit: the broker remembers the last
  // few batches and must still recognize the oldest one in flight.
  uint64_t oldest = next_order_;
  for (const PendingBatchPtr& batch : in_flight_) {
    oldest = std::min(oldest, batch->order);
  }
  return next_order_ - oldest < in_flight_max_;
}

bool SendWindow::IsInFlight(uint64_t frame) const {
  return std::any_of(
      in_flight_.begin(), in_flight_.end(),
      [frame](const PendingBatchPtr& batch) { return batch->frame == frame; });
}

std::vector<uint64_t> SendWindow::FramesInFlight() const {
  std::vector<uint64_t> frames;
  for (const PendingBatchPtr& batch : in_flight_) {
    frames.push_back(batch->frame);
  }
  return frames;
}

void SendWindow::Restart(const ProducerIdentity& identity) {
  needs_restart_ = false;
  settling_ = false;
  sequencer_.Begin(identity);
  for (const PendingBatchPtr& batch : retry_) {
    Stamp(sequencer_.Next(batch->records), batch.get());
    batch->shifted = false;
  }
}

record::BatchProducer SendWindow::NextStamp(int32_t records,
                                            const ProducerIdentity& current) {
  if (IsIdle() && sequencer_.identity() != current) sequencer_.Begin(current);
  return sequencer_.Next(records);
}

PendingBatchPtr SendWindow::TakeRetry() {
  if (retry_.empty()) return nullptr;
  PendingBatchPtr batch = std::move(retry_.front());
  retry_.pop_front();
  if (batch->shifted) {
    // So far, only the number in `stamp` was changed.
    Stamp(batch->stamp, batch.get());
    batch->shifted = false;
  }
  return batch;
}

void SendWindow::OnSent(PendingBatchPtr batch, uint64_t frame) {
  if (batch->order == 0) batch->order = next_order_++;
  batch->frame = frame;
  in_flight_.push_back(std::move(batch));
}

std::vector<PendingBatchPtr> SendWindow::OnStored(uint64_t first,
                                                  uint64_t last) {
  std::vector<PendingBatchPtr> stored;
  Batches left;
  for (PendingBatchPtr& batch : in_flight_) {
    const bool named = batch->frame >= first && batch->frame <= last;
    (named ? stored.emplace_back() : left.emplace_back()) = std::move(batch);
  }
  in_flight_ = std::move(left);
  if (in_flight_.empty()) settling_ = false;
  return stored;
}

PendingBatchPtr SendWindow::TakeInFlight(uint64_t frame) {
  const auto found = std::find_if(
      in_flight_.begin(), in_flight_.end(),
      [frame](const PendingBatchPtr& batch) { return batch->frame == frame; });
  if (found == in_flight_.end()) return nullptr;
  PendingBatchPtr batch = std::move(*found);
  in_flight_.erase(found);
  return batch;
}

bool SendWindow::IsOldest(const PendingBatch& batch) const {
  const auto is_older = [&batch](const PendingBatchPtr& other) {
    return other->order < batch.order;
  };
  return std::none_of(in_flight_.begin(), in_flight_.end(), is_older) &&
         std::none_of(retry_.begin(), retry_.end(), is_older);
}

Refusal SendWindow::OnRefused(uint64_t frame, ErrorCode code,
                              PendingBatchPtr* over, bool only_replica) {
  PendingBatchPtr batch = TakeInFlight(frame);
  if (batch == nullptr) return Refusal::kUnknown;
  batch->in_doubt = IsInDoubtAfter(*batch, code);
  const bool numbered =
      batch->stamp.base_sequence >= 0 && !sequencer_.identity().IsNone();
  Refusal refusal = Refusal::kFailed;
  if (code == ErrorCode::kDuplicateSequence) {
    refusal = Refusal::kDuplicate;
  } else if (IsSequenceError(code) && numbered) {
    refusal = Refusal::kRetry;
    if (IsOldest(*batch) && !batch->shifted) {
      // With new numbers, the records could be stored a second time: an
      // earlier leader may have them, and lead again.
      if ((batch->in_doubt && !only_replica) ||
          batch->perhaps_stored_otherwise) {
        refusal = Refusal::kUncertain;
      } else {
        needs_restart_ = true;
      }
    }
  } else if (IsRetriable(code) && !IsSequenceError(code)) {
    refusal = Refusal::kRetry;
    batch->perhaps_stored = true;
  }
  if (refusal == Refusal::kRetry && !batch->completed) {
    Repeat(std::move(batch));
  } else {
    if (refusal == Refusal::kFailed && WasNeverStored(*batch, code)) {
      CloseGap(batch->order, batch->records);
    }
    if (!batch->completed) *over = std::move(batch);
  }
  if (in_flight_.empty()) settling_ = false;
  return refusal;
}

void SendWindow::Repeat(PendingBatchPtr batch) {
  settling_ = true;
  const auto later = std::find_if(retry_.begin(), retry_.end(),
                                  [&batch](const PendingBatchPtr& other) {
                                    return other->order > batch->order;
                                  });
  retry_.insert(later, std::move(batch));
}

PendingBatch* SendWindow::FindInFlight(uint64_t frame) {
  for (const PendingBatchPtr& batch : in_flight_) {
    if (batch->frame == frame && !batch->completed) return batch.get();
  }
  return nullptr;
}

void SendWindow::Replace(uint64_t frame, std::vector<PendingBatchPtr> parts) {
  const PendingBatchPtr whole = TakeInFlight(frame);
  int32_t kept = 0;
  for (const PendingBatchPtr& part : parts) kept += part->records;
  if (!whole->perhaps_stored && whole->stamp.base_sequence >= 0 &&
      kept < whole->records) {
    CloseGap(whole->order, whole->records - kept);
  }
  // `order` must have no gaps and duplicates, because IsOpen uses it for
  // counting.
  const uint64_t added = parts.size() - 1;
  ForEach([&whole, added](PendingBatch* batch) {
    if (batch->order > whole->order) batch->order += added;
  });
  next_order_ += added;
  record::BatchProducer stamp = whole->stamp;
  uint64_t order = whole->order;
  for (PendingBatchPtr& part : parts) {
    Stamp(stamp, part.get());
    if (stamp.base_sequence >= 0) {
      stamp.base_sequence =
          record::SequenceAfter(stamp.base_sequence, part->records);
    }
    part->order = order++;
    part->perhaps_stored = whole->perhaps_stored;
    part->in_doubt = whole->in_doubt;
    part->perhaps_stored_otherwise =
        whole->perhaps_stored || whole->perhaps_stored_otherwise;
    Repeat(std::move(part));
  }
  if (in_flight_.empty()) settling_ = false;
}

void SendWindow::CloseGap(uint64_t order, int32_t records) {
  ForEach([this, order, records](PendingBatch* batch) {
    if (batch->order <= order) return;
    batch->stamp = sequencer_.RenumberAfterGap(batch->stamp, records);
    batch->shifted = true;
  });
  sequencer_.ReuseSequences(records);
}

void SendWindow::ForEach(const std::function<void(PendingBatch*)>& visit) {
  for (const PendingBatchPtr& batch : retry_) visit(batch.get());
  for (const PendingBatchPtr& batch : in_flight_) visit(batch.get());
}

void SendWindow::OnBroken() {
  Batches broken;
  broken.swap(in_flight_);
  for (PendingBatchPtr& batch : broken) {
    if (batch->completed) continue;
    batch->perhaps_stored = true;
    batch->in_doubt = true;
    Repeat(std::move(batch));
  }
  settling_ = false;
}

std::vector<PendingBatchPtr> SendWindow::Expire(absl::Duration moment) {
  std::vector<PendingBatchPtr> expired;
  for (PendingBatchPtr& batch : in_flight_) {
    if (batch->completed || batch->opened >= moment) continue;
    PendingBatchPtr completed = WithoutRecords(*batch);
    batch->in_doubt = true;
    expired.push_back(std::exchange(batch, std::move(completed)));
  }
  Batches left;
  for (PendingBatchPtr& batch : retry_) {
    if (batch->opened >= moment) {
      left.push_back(std::move(batch));
      continue;
    }
    expired.push_back(std::move(batch));
  }
  retry_ = std::move(left);
  std::sort(expired.begin(), expired.end(),
            [](const PendingBatchPtr& a, const PendingBatchPtr& b) {
              return a->order < b->order;
            });
  return expired;
}

std::vector<PendingBatchPtr> SendWindow::Clear() {
  std::vector<PendingBatchPtr> all;
  for (const PendingBatchPtr& batch : in_flight_) batch->in_doubt = true;
  for (Batches* batches : {&retry_, &in_flight_}) {
    for (PendingBatchPtr& batch : *batches) {
      if (!batch->completed) all.push_back(std::move(batch));
    }
    batches->clear();
  }
  std::sort(all.begin(), all.end(),
            [](const PendingBatchPtr& a, const PendingBatchPtr& b) {
              return a->order < b->order;
            });
  settling_ = false;
  return all;
}

}  // namespace barnabas::client
