#include "tests/sim/committed_log.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"

namespace barnabas::sim {

bool ForEachRecord(const record::BatchView& batch,
                   absl::FunctionRef<void(const record::RecordView&)> visit) {
  record::RecordReader reader;
  if (!reader.Open(batch, /*check_crc=*/false).ok()) return false;
  record::RecordView view;
  while (true) {
    const absl::StatusOr<bool> more = reader.Next(&view);
    if (!more.value_or(false)) return more.ok();
    visit(view);
  }
}

Offset CommittedLog::CommittedEnd() const {
  Offset end = replicas_->CommittedEnd(key_);
  if (!replicas_->HasWrongLog()) return end;
  // The checker lags behind a leader whose log it cannot read.
  for (const auto& broker : *brokers_) {
    const auto replica = broker->up() ? broker->Find(key_) : nullptr;
    if (replica != nullptr && replica->leader()->leading())
      end = std::max(end, replica->high_watermark());
  }
  return end;
}

std::optional<record::BatchView> CommittedLog::ReadNext() {
  // A follower has the batch before it learns of the commit.
  for (const bool needs_commit : {true, false}) {
    for (const auto& broker : *brokers_) {
      const auto replica = broker->up() ? broker->Find(key_) : nullptr;
      if (replica == nullptr || !replica->Log().ok() ||
          !(needs_commit ? replica->high_watermark() > next_
                         : replicas_->IsComplete(*broker, key_)))
        continue;
      const auto log = *replica->Log();
      const auto read = log->Read(next_, log->facts().log_end, /*bytes_max=*/1,
                                  nullptr, [this](size_t size) {
                                    buffer_.resize(size);
                                    return buffer_.data();
                                  });
      if (!read.ok()) continue;
      const auto batch =
          record::BatchReader(read->bytes).Next().value_or(std::nullopt);
      if (batch.has_value() && batch->header.base_offset == next_ &&
          record::BatchCrc({&batch->bytes, 1}) == batch->header.crc)
        return batch;
    }
  }
  return std::nullopt;
}

absl::Status CommittedLog::Follow(
    absl::FunctionRef<void(const record::BatchView&)> visit) {
  for (const Offset end = CommittedEnd(); next_ < end;) {
    const std::optional<record::BatchView> batch = ReadNext();
    if (!batch.has_value()) {
      return MakeError(ErrorCode::kInternal,
                       absl::StrCat("no broker has offset ", next_.value(),
                                    " of ", replicas_->Find(key_).name));
    }
    next_ = batch->header.NextOffset();
    visit(*batch);
  }
  return absl::OkStatus();
}

absl::Status RecordHistory::Follow() {
  return log_.Follow([this](const record::BatchView& batch) { Add(batch); });
}

void RecordHistory::Add(const record::BatchView& batch) {
  const record::BatchHeader& header = batch.header;
  if (header.IsControl()) {
    const bool commits = record::ControlTypeOf(batch).value_or(0) == 1;
    for (const Offset offset : std::exchange(open_[header.producer_id], {}))
      entries_[offset.value()].kind = commits ? Kind::kRecord : Kind::kAborted;
    entries_.push_back({Kind::kMarker});
    return;
  }
  ForEachRecord(batch, [&](const record::RecordView& view) {
    const Entry& entry = entries_.emplace_back(
        Entry{header.InTransaction() ? Kind::kOpen : Kind::kRecord,
              std::optional<std::string>(view.key),
              std::string(view.value.value_or(""))});
    if (header.InTransaction())
      open_[header.producer_id].push_back(view.offset);
    last_of_key_[entry.key] = view.offset;
  });
  entries_.resize(header.NextOffset().value(), {Kind::kMalformed});
}

bool RecordHistory::IsObsolete(Offset offset) const {
  const Entry& entry = At(offset);
  return compacted_ && entry.key.has_value() &&
         (entry.kind == Kind::kAborted || last_of_key_.at(entry.key) > offset);
}

}  // namespace barnabas::sim
