#include "broker/remote/piece_replay.h"

#include <algorithm>
#include <optional>

#include "absl/functional/function_ref.h"
#include "broker/group/group_records.h"
#include "broker/transaction/transaction_records.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/record/batch_reader.h"
#include "storage/record/marker.h"

namespace barnabas::broker {
namespace {

using SavedValue = std::optional<std::string_view>;

absl::Status ForEachSavedBatch(
    std::string_view bytes,
    absl::FunctionRef<absl::Status(const record::BatchView&)> visit) {
  for (record::BatchReader batches(bytes);;) {
    ASSIGN_OR_RETURN(const auto batch, batches.Next());
    if (!batch.has_value()) return absl::OkStatus();
    RETURN_IF_ERROR(visit(*batch));
  }
}

absl::Status ForEachSavedRow(
    std::string_view piece,
    absl::FunctionRef<absl::Status(std::string_view, const SavedValue&)>
        visit) {
  record::RecordReader records;
  return ForEachSavedBatch(
      piece, [&](const record::BatchView& batch) -> absl::Status {
        if (batch.header.IsControl()) return absl::OkStatus();
        RETURN_IF_ERROR(records.Open(batch, /*check_crc=*/false));
        for (record::RecordView each;;) {
          ASSIGN_OR_RETURN(const bool more, records.Next(&each));
          if (!more) return absl::OkStatus();
          if (each.key.has_value())
            RETURN_IF_ERROR(visit(*each.key, each.value));
        }
      });
}

bool IsCommitDecided(const internal::v1::TransactionValue& value) {
  return value.decision() == internal::v1::TransactionValue::DECISION_COMMIT;
}

v1::BackupOffset BackupOffsetOf(int64_t offset, const std::string& metadata) {
  v1::BackupOffset saved;
  saved.set_offset(offset);
  saved.set_metadata(metadata);
  return saved;
}

}  // namespace

absl::Status SavedDecisions::Add(std::string_view piece) {
  const std::string prefix = transaction::TransactionKeyPrefix();
  return ForEachSavedRow(
      piece,
      [&](std::string_view key, const SavedValue& value) -> absl::Status {
        if (!key.starts_with(prefix)) return absl::OkStatus();
        transactions_.erase(std::string(key));
        if (!value.has_value()) return absl::OkStatus();
        ASSIGN_OR_RETURN(
            transactions_[std::string(key)],
            transaction::Parse<internal::v1::TransactionValue>(*value));
        return absl::OkStatus();
      });
}

bool SavedDecisions::Commits(int64_t producer, int32_t number) const {
  return std::any_of(
      transactions_.begin(), transactions_.end(), [&](const auto& each) {
        return each.second.producer().producer_id() == producer &&
               each.second.number() == number && IsCommitDecided(each.second);
      });
}

bool SavedDecisions::CommitsAfter(const TopicPartition& key,
                                  ProducerId producer,
                                  TransactionNumber last) const {
  const internal::v1::TransactionValue* first = nullptr;
  for (const auto& [name, each] : transactions_) {
    const TransactionNumber number(each.number());
    if (each.producer().producer_id() != producer.value() ||
        !IsLater(number, last) ||
        (first != nullptr &&
         IsLater(number, TransactionNumber(first->number()))))
      continue;
    for (const internal::v1::Participant& participant : each.participants()) {
      if (transaction::Participant::From(participant).partition == key)
        first = &each;
    }
  }
  return first != nullptr && IsCommitDecided(*first);
}

absl::Status SavedOffsets::Add(std::string_view piece) {
  const std::string plain = group::KeyPrefix(group::RecordType::kOffset);
  const std::string staged = group::KeyPrefix(group::RecordType::kStaged);
  return ForEachSavedRow(piece, [&](std::string_view key,
                                    const SavedValue& value) {
    return key.starts_with(plain) || key.starts_with(staged) ? Apply(key, value)
                                                             : absl::OkStatus();
  });
}

absl::Status SavedOffsets::Apply(std::string_view key,
                                 const SavedValue& value) {
  ASSIGN_OR_RETURN(const group::RecordKey row, group::DecodeKey(key));
  if (row.type == group::RecordType::kStaged) {
    const std::pair place(row.group, row.name);
    staged_.erase(place);
    if (!value.has_value()) return absl::OkStatus();
    ASSIGN_OR_RETURN(
        staged_[place],
        transaction::Parse<internal::v1::StagedOffsetsValue>(*value));
    return absl::OkStatus();
  }
  if (row.name != topic_) return absl::OkStatus();
  const std::pair place(row.group, row.partition.value());
  committed_.erase(place);
  if (!value.has_value()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto saved,
                   group::DecodeValue<group::OffsetValue>(*value));
  // The offset may belong to an earlier topic of this name.
  if (saved.topic == id_)
    committed_[place] = BackupOffsetOf(saved.offset.value(), saved.metadata);
  return absl::OkStatus();
}

std::vector<v1::BackupGroup> SavedOffsets::Groups(
    const SavedDecisions& decisions) const {
  auto offsets = committed_;
  std::map<std::pair<std::string, int32_t>, int64_t> orders;
  for (const auto& [owner, staged] : staged_) {
    if (!decisions.Commits(staged.producer_id(), staged.number())) continue;
    for (const auto& entry : staged.entries()) {
      if (entry.offset().topic_id() != id_.ToString()) continue;
      const std::pair place(owner.first, entry.offset().partition());
      int64_t& order = orders.try_emplace(place, entry.order()).first->second;
      if (entry.order() < order) continue;
      order = entry.order();
      offsets[place] =
          BackupOffsetOf(entry.offset().offset(), entry.offset().metadata());
    }
  }
  std::vector<v1::BackupGroup> groups;
  for (const auto& [place, offset] : offsets) {
    if (groups.empty() || groups.back().group() != place.first)
      groups.emplace_back().set_group(place.first);
    (*groups.back().mutable_offsets())[place.second] = offset;
  }
  return groups;
}

absl::Status UncommittedBatches::AppendOthers(
    std::string_view batches, v1::ReadBackupResponse* response) const {
  std::optional<Offset> unknown_end;
  bool stopped = false;
  RETURN_IF_ERROR(
      ForEachSavedBatch(batches, [&](const record::BatchView& batch) {
        const record::BatchHeader& header = batch.header;
        if (stopped || header.NextOffset().value() <= response->next_offset())
          return absl::OkStatus();
        if (!damage.ok() && open.Contains(header)) {
          unknown_end = header.NextOffset();
          return absl::OkStatus();
        }
        stopped = unknown_end.has_value();
        if (stopped) return absl::OkStatus();
        response->set_next_offset(header.NextOffset().value());
        if (open.Contains(header)) {
          response->set_open_records(response->open_records() +
                                     header.record_count);
        } else if (header.record_count > 0 && !header.IsControl() &&
                   !aborted.Contains(header)) {
          response->mutable_batches()->append(batch.bytes);
        }
        return absl::OkStatus();
      }));
  if (!unknown_end.has_value()) return absl::OkStatus();
  return WithOffsetRange(
      WithContext(damage, "the outcome of a transaction is unknown"),
      {Offset(response->next_offset()), *unknown_end});
}

SavedTransactions::SavedTransactions(
    const std::vector<log::ProducerEntry>& producers) {
  for (const log::ProducerEntry& each : producers)
    last_markers_[each.id] = TransactionNumber(each.coordinator_epoch);
}

absl::Status SavedTransactions::Add(std::string_view piece) {
  return ForEachSavedBatch(
      piece, [this](const record::BatchView& batch) -> absl::Status {
        const record::BatchHeader& header = batch.header;
        if (!header.InTransaction() || header.record_count == 0)
          return absl::OkStatus();
        if (!header.IsControl()) {
          open_.try_emplace(header.producer_id, header.base_offset);
          return absl::OkStatus();
        }
        ASSIGN_OR_RETURN(const record::Marker marker,
                         record::ReadMarker(header, {&batch.bytes, 1}));
        last_markers_[marker.producer] = marker.number;
        const auto ended = open_.extract(marker.producer);
        if (!ended.empty() && !marker.commit)
          aborted_.push_back(
              {marker.producer, ended.mapped(), header.base_offset, Offset(0)});
        return absl::OkStatus();
      });
}

UncommittedBatches SavedTransactions::Finish(
    const TopicPartition& key, const SavedDecisions& decisions) const {
  log::AbortedList open;
  for (const auto& [producer, first] : open_) {
    const auto last = last_markers_.find(producer);
    if (!decisions.CommitsAfter(
            key, producer,
            last == last_markers_.end() ? kNoTransaction : last->second))
      open.push_back({producer, first, Offset(INT64_MAX), Offset(0)});
  }
  return {log::AbortedBatches(aborted_), log::AbortedBatches(std::move(open))};
}

bool HasTransactions(std::string_view piece) {
  for (record::BatchReader batches(piece);;) {
    const auto batch = batches.Next().value_or(std::nullopt);
    if (!batch.has_value()) return false;
    if (batch->header.InTransaction()) return true;
  }
}

}  // namespace barnabas::broker
