#include "storage/log/journal_link.h"

namespace barnabas::log {

bool JournalLink::Wants(int64_t batch_bytes) const {
  // After a direct batch, the next flush syncs the log's files in any case.
  return journal_ != nullptr && !suspended_ && !bulk_ &&
         now_.direct == syncing_.direct &&
         undurable_bytes() + batch_bytes < kDirectBytesMin &&
         journal_->running();
}

void JournalLink::NoteWritten(const record::BatchHeader& header,
                              const JournalEntry* entry,
                              absl::Span<const std::string_view> batch) {
  now_.end = header.NextOffset();
  now_.bytes += header.SizeBytes();
  const std::optional<Journal::Pin> pin =
      entry == nullptr ? std::nullopt
                       : journal_->Add(*entry, batch, header.SizeBytes());
  if (!pin.has_value()) return NoteDirect();
  round_ = pin->place.round;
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
  bulk_ = undurable_bytes() >= kDirectBytesMin;
  syncing_ = now_;
  next_pin_.reset();
}

void JournalLink::NoteSyncFinished() {
  NoteDurable(syncing_);
  synced_direct_ = syncing_.direct;
  if (journal_ == nullptr) return;
  journal_->MovePin(key_, next_pin_);
}

void JournalLink::NoteAllSynced(Offset end) {
  now_.end = end;
  durable_ = syncing_ = now_;
  next_pin_.reset();
  NoteSyncFinished();
}

}  // namespace barnabas::log
