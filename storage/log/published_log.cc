#include "storage/log/published_log.h"

#include <algorithm>

#include "proto/types/status_macros.h"

namespace barnabas::log {

PublishedLog::PublishedLog(std::string directory, const RecoveredLog& recovered)
    : directory_(std::move(directory)) {
  SetTransactions(recovered.producers, recovered.closed, recovered.aborted);
  absl::MutexLock lock(&mutex_);
  segments_ = std::make_shared<const SegmentList>(recovered.segments);
  epochs_ = std::make_shared<const EpochHistory>(recovered.epochs);
  facts_.log_start = recovered.log_start;
  facts_.log_end = facts_.durable_end = facts_.synced_end =
      segments_->back()->next();
  facts_.sealed_end = segments_->back()->base();
  facts_.last_epoch = epochs_->last();
  facts_.size_bytes = SizeOf(*segments_);
  facts_.segments = static_cast<int32_t>(segments_->size());
  facts_.producers = recovered.producers.size();
  facts_.tombstone_floor = recovered.tombstone_floor;
}

PublishedLog::Facts PublishedLog::facts() const {
  absl::MutexLock lock(&mutex_);
  return facts_;
}

SegmentList PublishedLog::segments() const {
  absl::MutexLock lock(&mutex_);
  return *segments_;
}

EpochHistory PublishedLog::epochs() const {
  absl::MutexLock lock(&mutex_);
  return *epochs_;
}

std::optional<std::pair<LeaderEpoch, Offset>> PublishedLog::EndOfEpoch(
    LeaderEpoch epoch) const {
  absl::MutexLock lock(&mutex_);
  return epochs_->EndOf(epoch, facts_.log_end);
}

absl::StatusOr<LogReader::Snapshot> PublishedLog::SnapshotFor(
    Offset from) const {
  absl::MutexLock lock(&mutex_);
  ASSIGN_OR_RETURN(const Offset end,
                   LogReader::ReadableEnd(facts_, from, directory_));
  return LogReader::Snapshot{
      segments_, facts_.log_start,
      end,       era_,
      epochs_,   facts_.aborts_end > from ? aborted_ : nullptr};
}

LogReader::Snapshot PublishedLog::WholeSnapshot() const {
  absl::MutexLock lock(&mutex_);
  const Offset end = facts_.failed ? facts_.durable_end : facts_.log_end;
  return LogReader::Snapshot{segments_, facts_.log_start, end, era_, epochs_};
}

bool PublishedLog::Append(const record::BatchHeader& header,
                          const Counts& counts,
                          const TransactionChange& change) {
  absl::MutexLock lock(&mutex_);
  if (change.opened) {
    unstable_[header.base_offset] = header.producer_id;
    has_unstable_ = true;
  }
  if (change.closed.has_value())
    closed_.push_back({*change.closed, header.base_offset});
  if (change.aborted.has_value()) {
    aborted_->Add(*change.aborted);
    facts_.aborts_end = header.NextOffset();
    facts_.first_abort = facts_.first_abort.value_or(header.base_offset);
  }
  const bool news = header.leader_epoch > facts_.last_epoch;
  if (news) {
    auto epochs = std::make_shared<EpochHistory>(*epochs_);
    epochs->Assign(header.leader_epoch, header.base_offset);
    epochs_ = std::move(epochs);
    facts_.last_epoch = header.leader_epoch;
  }
  facts_.log_end = header.NextOffset();
  facts_.size_bytes += header.SizeBytes();
  facts_.unsynced_bytes = counts.unsynced_bytes;
  facts_.producers = counts.producers;
  return news;
}

void PublishedLog::Publish(SegmentList segments, Offset start, Offset end,
                           const Counts& counts,
                           std::shared_ptr<AbortedIndex> aborted) {
  absl::MutexLock lock(&mutex_);
  if (aborted != nullptr) aborted_.swap(aborted);
  facts_.log_start = start;
  facts_.log_end = end;
  facts_.durable_end = std::clamp(facts_.durable_end, start, end);
  facts_.synced_end = std::clamp(facts_.synced_end, start, end);
  facts_.sealed_end = segments.back()->base();
  facts_.size_bytes = SizeOf(segments);
  facts_.segments = static_cast<int32_t>(segments.size());
  facts_.producers = counts.producers;
  facts_.last_epoch = epochs_->last();
  facts_.unsynced_bytes = counts.unsynced_bytes;
  segments_ = std::make_shared<const SegmentList>(std::move(segments));
}

void PublishedLog::SetTransactions(const ProducerWindow& window,
                                   const std::vector<OffsetRange>& closed,
                                   AbortedList aborted) {
  absl::MutexLock lock(&mutex_);
  facts_.aborts_end =
      aborted.empty() ? Offset(0) : aborted.back().marker.Next();
  facts_.first_abort = window.first_abort();
  aborted_ = std::make_shared<AbortedIndex>(std::move(aborted));
  unstable_ = {window.open().begin(), window.open().end()};
  closed_.assign(closed.begin(), closed.end());
  for (const OffsetRange& each : closed) unstable_[each.begin] = std::nullopt;
  has_unstable_ = !unstable_.empty();
}

void PublishedLog::SetAborted(AbortedList aborted,
                              std::optional<Offset> first_abort) {
  absl::MutexLock lock(&mutex_);
  if (!aborted.empty()) facts_.aborts_end = aborted.back().marker.Next();
  facts_.first_abort = first_abort;
  aborted_ = std::make_shared<AbortedIndex>(std::move(aborted));
}

std::shared_ptr<const AbortedIndex> PublishedLog::aborted() const {
  absl::MutexLock lock(&mutex_);
  return aborted_;
}

PartitionLog::Stable PublishedLog::StableEnd(Offset high_watermark) const {
  if (!has_unstable_) return {high_watermark};
  absl::MutexLock lock(&mutex_);
  while (!closed_.empty() && closed_.front().end < high_watermark) {
    unstable_.erase(closed_.front().begin);
    closed_.pop_front();
  }
  has_unstable_ = !unstable_.empty();
  if (unstable_.empty() || unstable_.begin()->first >= high_watermark)
    return {high_watermark};
  return {unstable_.begin()->first, unstable_.begin()->second};
}

void PublishedLog::SetDurable(Offset end, Offset synced_end,
                              int64_t unsynced_bytes) {
  absl::MutexLock lock(&mutex_);
  facts_.durable_end = end;
  facts_.synced_end = synced_end;
  facts_.unsynced_bytes = unsynced_bytes;
}

void PublishedLog::SetFailed() {
  absl::MutexLock lock(&mutex_);
  facts_.failed = true;
}

void PublishedLog::SetTombstoneFloor(Offset floor) {
  absl::MutexLock lock(&mutex_);
  facts_.tombstone_floor = floor;
}

bool PublishedLog::CutEpochs(Offset start, Offset end) {
  absl::MutexLock lock(&mutex_);
  auto epochs = std::make_shared<EpochHistory>(*epochs_);
  const bool front = epochs->TruncateStart(start);
  const bool back = epochs->TruncateEnd(end);
  epochs_ = std::move(epochs);
  return front || back;
}

void PublishedLog::SetEpochs(EpochHistory epochs) {
  absl::MutexLock lock(&mutex_);
  epochs_ = std::make_shared<const EpochHistory>(std::move(epochs));
}

void PublishedLog::EndEra() {
  absl::MutexLock lock(&mutex_);
  ++era_;
}

}  // namespace barnabas::log
