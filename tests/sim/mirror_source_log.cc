#include "tests/sim/mirror_source_log.h"

#include <algorithm>
#include <utility>

#include "metadata/image/recovery.h"
#include "proto/types/error.h"
#include "storage/record/batch_builder.h"
#include "storage/record/batch_filter.h"
#include "tests/support/batches.h"

namespace barnabas::sim {

MirrorSourceLog::MirrorSourceLog(MirrorScheduler* scheduler,
                                 SourceHistory* history, int32_t broker,
                                 int64_t start)
    : scheduler_(scheduler),
      history_(history),
      created_at_(scheduler->now()),
      leader_{broker, 0},
      start_(start),
      previous_start_(start),
      start_max_(start),
      cleaned_end_(start),
      end_(start),
      epochs_{{0, start}} {}

int64_t MirrorSourceLog::StableEnd() const {
  int64_t stable = end_;
  for (const auto& [producer, first] : open_) stable = std::min(stable, first);
  return std::max(stable, start_);
}

void MirrorSourceLog::Append(std::string bytes, int64_t producer) {
  record::BatchHeader header = support::HeaderOf(bytes);
  header.base_offset = Offset(end_);
  header.leader_epoch = LeaderEpoch(leader_.epoch);
  if (producer >= 0) {
    header.attributes |= 1 << 4;
    header.producer_id = ProducerId(producer);
    header.producer_epoch = ProducerEpoch(0);
    header.base_sequence = 0;
  }
  support::Reseal(header, &bytes);
  batches_.push_back({support::HeaderOf(bytes), std::move(bytes)});
  end_ = header.NextOffset().value();
}

void MirrorSourceLog::Produce(int64_t count, int64_t producer) {
  record::BatchBuilder builder;
  for (int64_t i = 0; i < count; ++i) {
    last_ = &history_->emplace_back(
        SourceRecord{this, last_, std::ssize(*history_), end_ + i, producer});
    last_->produced_at = scheduler_->now();
    // Keys fall out of use, so that some tombstones remain their last records.
    last_->key = absl::StrCat("k", end_ / 8 + scheduler_->Draw(0, 6));
    if (!scheduler_->OneIn(3)) last_->value = absl::StrCat(last_->timestamp);
    if (producer >= 0) last_->state = SourceRecord::State::kOpen;
    builder.Append(last_->timestamp, last_->key, last_->value);
  }
  if (producer >= 0) open_.try_emplace(producer, end_);
  Append(builder.Finish(), producer);
}

void MirrorSourceLog::EndTransaction(int64_t producer, bool commit) {
  if (const auto open = open_.extract(producer)) {
    ended_.push_back({producer, open.mapped(), end_, commit});
    for (SourceRecord* record = last_;
         record != nullptr && record->offset >= open.mapped();
         record = record->previous) {
      if (record->producer != producer) continue;
      record->state = commit ? SourceRecord::State::kCommitted
                             : SourceRecord::State::kAborted;
    }
    if (!commit) scheduler_->Count("aborted transactions");
  }
  Append(record::BuildControlBatch(commit ? 1 : 0, std::string(6, '\0'), 0),
         producer);
}

void MirrorSourceLog::Trim(int64_t start) {
  previous_start_ = std::exchange(start_, std::clamp(start, start_, end_));
  start_max_ = std::max(start_max_, start_);
  trims_.try_emplace(start_max_,
                     Moment{scheduler_->now(), std::ssize(*history_)});
}

void MirrorSourceLog::Compact() {
  int64_t stable = end_;
  for (const auto& [producer, first] : open_) stable = std::min(stable, first);
  std::map<std::string, int64_t> newest;
  for (const SourceRecord* record = last_; record != nullptr;
       record = record->previous) {
    if (record->offset < stable &&
        record->state == SourceRecord::State::kCommitted)
      newest.try_emplace(record->key, record->offset);
  }
  const int64_t now_ms = absl::ToInt64Milliseconds(scheduler_->now());
  record::BatchFilter filter;
  for (Batch& batch : batches_) {
    if (batch.header.NextOffset().value() > stable) break;
    if (batch.header.IsControl() || batch.header.record_count == 0) continue;
    const bool expired = batch.header.HasDeleteHorizon() &&
                         batch.header.base_timestamp_ms < now_ms;
    const auto keeps = [&](const record::RecordView& view) {
      SourceRecord& record = history_->at(view.timestamp_ms);
      record.compacted = record.state == SourceRecord::State::kAborted ||
                         newest.at(record.key) != record.offset;
      if (!record.compacted && expired && !record.value.has_value()) {
        record.compacted = true;
        scheduler_->Count("expired tombstones");
      }
      return !record.compacted;
    };
    const auto cleaned =
        filter
            .Apply({batch.header, batch.bytes}, keeps,
                   now_ms + absl::ToInt64Milliseconds(kTombstoneRetention))
            .value();
    batch = {cleaned.header, std::string(cleaned.bytes)};
  }
  // A marker goes one pass after the records of its aborted transaction.
  std::erase_if(ended_, [&](const Transaction& ended) {
    if (ended.commit || ended.marker + 1 >= cleaned_end_) return false;
    std::erase_if(batches_, [&](const Batch& batch) {
      return batch.header.base_offset.value() == ended.marker;
    });
    return true;
  });
  std::erase_if(batches_, [&](const Batch& batch) {
    return batch.header.record_count == 0 &&
           batch.header.NextOffset().value() < stable;
  });
  cleaned_end_ = stable;
}

void MirrorSourceLog::Truncate(int64_t batches) {
  const int64_t before = end_;
  for (; batches > 0 && end_ > cleaned_end_; --batches) {
    const int64_t base = batches_.back().header.base_offset.value();
    if (base < start_) break;
    end_ = base;
    batches_.pop_back();
  }
  if (end_ < before) scheduler_->Count("truncations");
  lost_fetched_batch_ |= end_ < fetched_end_;
  previous_start_ = std::min(previous_start_, end_);
  while (last_ != nullptr && last_->offset >= end_) last_ = last_->previous;
  const auto is_lost = [&](const auto& entry) { return entry.second >= end_; };
  std::erase_if(open_, is_lost);
  std::erase_if(epochs_, is_lost);
}

void MirrorSourceLog::RepeatMarkers() {
  const int64_t cut = end_;
  for (const Transaction& ended : std::exchange(ended_, {})) {
    if (ended.marker < cut) {
      ended_.push_back(ended);
    } else if (ended.first < cut) {
      open_[ended.producer] = ended.first;
      EndTransaction(ended.producer, ended.commit);
    }
  }
}

void MirrorSourceLog::Elect(int32_t broker, int64_t lost_batches,
                            bool lacks_trim) {
  if (lacks_trim) start_ = previous_start_;
  lost_trim_ |= start_ < start_max_;
  Truncate(lost_batches);
  leader_ = {broker, leader_.epoch + 1};
  epochs_[leader_.epoch] = end_;
  RepeatMarkers();
  ++scheduler_->outcome().terms;
}

void MirrorSourceLog::Restore(int64_t lost_batches, bool emptied) {
  SourceRecord* record = last_;
  Truncate(lost_batches);
  for (; record != nullptr && record->offset >= start_max_;
       record = record->previous)
    record->lost_in_restore = emptied || record->offset >= end_;
  if (emptied) Trim(end_);
  previous_start_ = start_;
  leader_.epoch += image::kRecoveryEpochMargin;
  Elect(leader_.broker, 0, /*lacks_trim=*/false);
}

mirror::EpochEnd MirrorSourceLog::EndOfEpoch(int32_t epoch) const {
  if (epoch < 0 || epoch > leader_.epoch) return {};
  if (epoch == leader_.epoch) return {epoch, end_};
  const auto next = epochs_.upper_bound(epoch);
  // Kafka forgets the epochs below its log start. It then confirms any of them.
  if (next->second <= start_) return {epoch, start_};
  return {std::prev(next)->first, next->second};
}

mirror::FetchedPartition MirrorSourceLog::Fetch(int64_t offset,
                                                int64_t bytes_max,
                                                bool whole_batch,
                                                std::string* bytes) {
  if (offset < start_ || offset > end_)
    return {MakeError(ErrorCode::kOffsetOutOfRange, "outside of the log")};
  // Kafka takes the two ends and then reads, while producers continue.
  const bool races = races_ > 0;
  if (races) --races_;
  mirror::FetchedPartition answer{.log_start = start_, .high_watermark = end_};
  if (races && scheduler_->OneIn(2)) Produce(1);
  answer.stable_end = StableEnd();
  if (races) Produce(1);

  const int64_t stable = StableEnd();
  int64_t read_end = offset;
  const auto end_of = [](const Batch& batch) {
    return batch.header.NextOffset().value();
  };
  for (auto batch = std::ranges::upper_bound(batches_, offset, {}, end_of);
       batch != batches_.end() && end_of(*batch) <= stable &&
       std::ssize(*bytes) < bytes_max;
       ++batch) {
    if (whole_batch && bytes->empty())
      bytes_max = std::max(bytes_max, std::ssize(batch->bytes));
    bytes->append(batch->bytes, 0, bytes_max - bytes->size());
    read_end = end_of(*batch);
  }
  fetched_end_ = std::max(fetched_end_, read_end);
  for (const Transaction& ended : ended_) {
    if (!ended.commit && ended.marker >= offset && ended.first < read_end)
      answer.aborted.push_back({ended.producer, ended.first});
  }
  if (damage_ > 0 && bytes->size() > record::kBatchHeaderBytes) {
    --damage_;
    ++damaged_answers_;
    scheduler_->Count("damaged answers");
    // No reader can detect each change of the offset or the epoch.
    constexpr int64_t kMagicAt = 16;
    const int64_t size =
        std::min(std::ssize(*bytes), support::HeaderOf(*bytes).SizeBytes());
    (*bytes)[scheduler_->Draw(kMagicAt, size)] ^= 2;
  }
  answer.batches = *bytes;
  return answer;
}

}  // namespace barnabas::sim
