#include "storage/log/journal_link.h"

#include <algorithm>
#include <utility>

namespace barnabas::log {

bool JournalLink::Wants(int64_t batch_bytes, FlushMode flush) const {
  // After a direct batch, the next flush syncs the log's files in any case.
  if (journal_ == nullptr || suspended_ || now_.direct != syncing_.direct ||
      !journal_->running()) {
    return false;
  }
  const int64_t bytes =
      std::max(last_sync_bytes_, undurable_bytes() + batch_bytes);
  if (bytes < kDirectBytesMin) return true;
  return flush == FlushMode::kDisk && bytes < kDirectBytesAmongManyMin &&
         journal_->direct_logs() - (counted_ ? 1 : 0) >= kManyDirectLogs;
}

void JournalLink::NoteWritten(const record::BatchHeader& header,
                              const JournalEntry* entry,
                              absl::Span<const std::string_view> batch,
                              FlushMode flush) {
  now_.end = header.NextOffset();
  now_.bytes += header.SizeBytes();
  const std::optional<Journal::Pin> pin =
      entry == nullptr ? std::nullopt
                       : journal_->Add(*entry, batch, header.SizeBytes());
  if (!pin.has_value()) {
    if (journal_ != nullptr && flush == FlushMode::kDisk &&
        !std::exchange(counted_, true)) {
      journal_->SetDirect(key_, true);
    }
    return NoteDirect();
  }
  round_ = pin->place.round;
  last_sync_bytes_ = 0;
  if (!next_pin_.has_value()) next_pin_ = pin;
}

void JournalLink::FinishFlush(const Flush& flush, const absl::Status& result) {
  if (result.ok()) {
    return NoteDurable(flush.progress());
  }
  // The segment still has the batches.
  NoteDirect();
}

void JournalLink::NoteSyncStarted() {
  last_sync_bytes_ = undurable_bytes();
  syncing_ = now_;
  next_pin_.reset();
}

void JournalLink::NoteSyncFinished() {
  NoteDurable(syncing_);
  synced_direct_ = syncing_.direct;
  if (journal_ == nullptr) return;
  if (IsJournaled() && std::exchange(counted_, false)) {
    journal_->SetDirect(key_, false);
  }
  journal_->MovePin(key_, next_pin_);
}

void JournalLink::NoteAllSynced(Offset end) {
  now_.end = end;
  durable_ = syncing_ = now_;
  next_pin_.reset();
  NoteSyncFinished();
}

}  // namespace barnabas::log
