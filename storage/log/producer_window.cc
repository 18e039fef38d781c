#include "storage/log/producer_window.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"

namespace barnabas::log {
namespace {

// Sequences wrap around after this many.
constexpr int64_t kSequences = int64_t{1} << 31;

// Distance from `sequence` forward to `expected`, with wrap-around.
int64_t Behind(int32_t expected, int32_t sequence) {
  return (int64_t{expected} - sequence + kSequences) % kSequences;
}

std::string Describe(const record::BatchHeader& header) {
  return absl::StrCat("producer ", header.producer_id.value(), " epoch ",
                      header.producer_epoch.value(), " sequence ",
                      header.base_sequence);
}

absl::Status OutOfOrder(const record::BatchHeader& header, int32_t expected) {
  return MakeError(
      ErrorCode::kOutOfOrderSequence,
      absl::StrCat(Describe(header), ": expected sequence ", expected),
      "start again with the next producer epoch");
}

// Handles a batch that is not the next one: a duplicate, too old, or after a
// gap.
absl::StatusOr<std::optional<ProducerBatch>> CheckOldSequence(
    const ProducerEntry& entry, const record::BatchHeader& header,
    int32_t expected) {
  for (int32_t i = 0; i < entry.count; ++i) {
    const ProducerBatch& batch = entry.batches[static_cast<size_t>(i)];
    if (batch.FirstSequence() != header.base_sequence ||
        batch.last_sequence != header.LastSequence()) {
      continue;
    }
    // After an abort, librdkafka gives the sequences of unanswered batches to
    // new records. An acknowledgement would lose these records (T1).
    const bool has_ended =
        header.InTransaction() &&
        (!entry.IsOpen() ||
         batch.last_offset.value() < entry.transaction_first_offset);
    if (!has_ended) return batch;
    // librdkafka recovers from this code, but not from OUT_OF_ORDER_SEQUENCE.
    return MakeError(
        ErrorCode::kInvalidTransactionState,
        absl::StrCat(Describe(header),
                     ": an earlier transaction has used this sequence"),
        "abort the transaction, and send its records in a new one");
  }
  const int64_t behind = Behind(expected, header.base_sequence);
  const int64_t oldest =
      entry.count == 0
          ? 0
          : Behind(expected, entry.batches.front().FirstSequence());
  // Half of all sequences count as earlier, the others as later.
  if (behind < kSequences / 2 && behind > oldest &&
      behind - header.last_offset_delta > oldest) {
    return MakeError(
        ErrorCode::kDuplicateSequence,
        absl::StrCat(Describe(header), ": stored before, but more than ",
                     kBatchesPerProducer, " batches ago"),
        "treat the batch as stored; its offset is no longer known");
  }
  return OutOfOrder(header, expected);
}

}  // namespace

int32_t ProducerBatch::FirstSequence() const {
  const int64_t first = int64_t{last_sequence} - offset_delta;
  return static_cast<int32_t>(first < 0 ? first + kSequences : first);
}

void ProducerEntry::Push(const ProducerBatch& batch) {
  if (count == kBatchesPerProducer) {
    std::move(batches.begin() + 1, batches.end(), batches.begin());
    --count;
  }
  batches[static_cast<size_t>(count)] = batch;
  ++count;
}

absl::StatusOr<std::optional<ProducerBatch>> ProducerWindow::Check(
    const record::BatchHeader& header, bool strict) const {
  if (!header.HasProducer() || header.IsControl()) return std::nullopt;
  const auto found = by_id_.find(header.producer_id);
  if (found == by_id_.end()) {
    if (!strict || header.base_sequence == 0) return std::nullopt;
    return MakeError(
        ErrorCode::kUnknownProducerId,
        absl::StrCat(Describe(header),
                     ": the partition has no state of this producer"),
        "start again with the next producer epoch");
  }
  const ProducerEntry& entry = found->second->entry;
  if (header.producer_epoch < entry.epoch) {
    return MakeError(
        ErrorCode::kInvalidProducerEpoch,
        absl::StrCat(Describe(header), ": a producer with epoch ",
                     entry.epoch.value(), " has replaced this one"),
        "stop this producer, or start again with a new epoch");
  }
  if (header.producer_epoch > entry.epoch || entry.Last() == nullptr) {
    // A marker alone says nothing about the sequences of its epoch.
    const bool unknown = !strict && header.producer_epoch == entry.epoch &&
                         header.InTransaction();
    if (header.base_sequence == 0 || unknown) return std::nullopt;
    return OutOfOrder(header, 0);
  }
  const int32_t expected =
      record::SequenceAfter(entry.Last()->last_sequence, 1);
  if (header.base_sequence == expected) return std::nullopt;
  return CheckOldSequence(entry, header, expected);
}

TransactionChange ProducerWindow::Note(
    const record::BatchHeader& header, int64_t now_ms,
    const std::optional<record::Marker>& marker) {
  if (!header.HasProducer()) return {};
  const auto found = by_id_.find(header.producer_id);
  const bool outdated = found != by_id_.end() &&
                        header.producer_epoch < found->second->entry.epoch;
  if (outdated && !header.InTransaction()) return {};
  ProducerEntry* const entry = Touch(header.producer_id, now_ms);
  if (header.producer_epoch > entry->epoch) {
    entry->epoch = header.producer_epoch;
    entry->count = 0;
  }
  entry->timestamp_ms = header.max_timestamp_ms;
  // Transaction markers have no sequence.
  if (!outdated && !header.IsControl() && header.base_sequence >= 0) {
    entry->Push(ProducerBatch{header.LastSequence(), header.LastOffset(),
                              header.last_offset_delta,
                              header.max_timestamp_ms});
  }
  if (!header.InTransaction()) return {};
  return NoteTransaction(header, marker, entry);
}

TransactionChange ProducerWindow::NoteTransaction(
    const record::BatchHeader& header,
    const std::optional<record::Marker>& marker, ProducerEntry* entry) {
  if (!marker.has_value()) {
    if (entry->IsOpen()) return {};
    entry->transaction_first_offset = header.base_offset.value();
    open_[header.base_offset] = entry->id;
    return {.opened = true};
  }
  entry->coordinator_epoch = marker->number.value();
  if (!entry->IsOpen()) return {};
  const Offset first(std::exchange(entry->transaction_first_offset, -1));
  open_.erase(first);
  if (marker->commit) return {.closed = first};
  first_abort_ = first_abort_.value_or(header.base_offset);
  return {.closed = first,
          .aborted = AbortedTransaction{
              entry->id, first, header.base_offset,
              open_.empty() ? header.NextOffset() : open_.begin()->first}};
}

ProducerEntry* ProducerWindow::Touch(ProducerId id, int64_t now_ms) {
  const auto found = by_id_.find(id);
  if (found != by_id_.end()) {
    found->second->heard_ms = now_ms;
    recency_.splice(recency_.end(), recency_, found->second);
    return &found->second->entry;
  }
  if (const ProducerEntry* const evicted = NextEvicted())
    recency_.erase(by_id_.extract(evicted->id).mapped());
  ProducerEntry entry;
  entry.id = id;
  entry.epoch = kNoProducerEpoch;
  recency_.push_back(ActiveProducer{entry, now_ms});
  by_id_.emplace(id, std::prev(recency_.end()));
  return &recency_.back().entry;
}

const ProducerEntry* ProducerWindow::NextEvicted() const {
  if (by_id_.size() < kProducersPerPartitionMax) return nullptr;
  const auto idle = std::find_if(
      recency_.begin(), recency_.end(),
      [](const ActiveProducer& each) { return !each.entry.IsOpen(); });
  // Leaders keep the open transactions below half of the limit.
  return idle == recency_.end() ? nullptr : &idle->entry;
}

void ProducerWindow::Expire(int64_t before_ms, int64_t count_max) {
  for (auto each = recency_.begin();
       each != recency_.end() && each->heard_ms < before_ms && count_max > 0;) {
    if (each->entry.IsOpen()) {
      ++each;
    } else {
      by_id_.erase(each->entry.id);
      each = recency_.erase(each);
      --count_max;
    }
  }
  if (by_id_.size() < by_id_.capacity() / 8) by_id_.rehash(0);
}

void ProducerWindow::Clear() {
  by_id_.clear();
  recency_.clear();
  open_.clear();
  first_abort_.reset();
}

const ProducerEntry* ProducerWindow::Find(ProducerId id,
                                          int64_t since_ms) const {
  const auto found = by_id_.find(id);
  if (found == by_id_.end() ||
      (found->second->heard_ms < since_ms && !found->second->entry.IsOpen())) {
    return nullptr;
  }
  return &found->second->entry;
}

std::vector<ProducerEntry> ProducerWindow::Entries() const {
  std::vector<ProducerEntry> entries;
  entries.reserve(recency_.size());
  for (const ActiveProducer& heard : recency_) entries.push_back(heard.entry);
  return entries;
}

void ProducerWindow::Restore(const std::vector<ProducerEntry>& entries,
                             int64_t now_ms) {
  Clear();
  for (const ProducerEntry& entry : entries) {
    *Touch(entry.id, now_ms) = entry;
    if (entry.IsOpen())
      open_[Offset(entry.transaction_first_offset)] = entry.id;
  }
}

}  // namespace barnabas::log
