#include "storage/log/replacement_batches.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/record/batch_reader.h"

namespace barnabas::log {
namespace {

constexpr Offset kNoEnd(std::numeric_limits<int64_t>::max());

// Returns the first of the ordered `ranges` that ends after `offset`, or an
// empty range behind all offsets.
OffsetRange RangeFrom(const std::vector<OffsetRange>& ranges, Offset offset) {
  const auto found = std::partition_point(
      ranges.begin(), ranges.end(),
      [offset](OffsetRange range) { return range.end <= offset; });
  return found == ranges.end() ? OffsetRange{kNoEnd, kNoEnd} : *found;
}

// Returns the offsets of `spans` that are not in `kept`.
std::vector<OffsetRange> LostOffsets(const std::vector<DamagedSpan>& spans,
                                     const std::vector<OffsetRange>& kept) {
  std::vector<OffsetRange> lost;
  for (const DamagedSpan& span : spans) {
    for (Offset next = span.offsets.begin; next < span.offsets.end;) {
      const OffsetRange stays = RangeFrom(kept, next);
      if (stays.begin > next)
        lost.push_back({next, std::min(stays.begin, span.offsets.end)});
      next = stays.end;
    }
  }
  return lost;
}

// Returns the lowest lost offset in `wanted` that has no marker yet.
std::optional<Offset> FreeLostOffset(
    const std::vector<OffsetRange>& lost, OffsetRange wanted,
    const std::map<Offset, record::Marker>& markers) {
  for (const OffsetRange range : lost) {
    Offset offset = std::max(range.begin, wanted.begin);
    while (markers.contains(offset)) offset = offset.Next();
    if (offset < std::min(range.end, wanted.end)) return offset;
  }
  return std::nullopt;
}

std::string WithWrongChecksum(std::string batch) {
  record::BatchHeader header = *record::BatchHeader::Parse(batch);
  header.crc = ~header.crc;
  header.Write(batch.data());
  return batch;
}

std::vector<std::string> BatchesFor(
    const DamagedSpan& span, const std::vector<OffsetRange>& kept,
    const EpochHistory& epochs,
    const std::map<Offset, record::Marker>& markers) {
  std::vector<std::string> batches;
  for (Offset next = span.offsets.begin; next < span.offsets.end;) {
    // The history does not reach below the log start.
    const LeaderEpoch epoch = epochs.EpochAt(next).value_or(span.epoch_before);
    const OffsetRange stays = RangeFrom(kept, next);
    const bool is_kept = stays.Contains(next);
    const auto marker = is_kept ? markers.end() : markers.lower_bound(next);
    if (marker != markers.end() && marker->first == next) {
      std::string& batch = batches.emplace_back(
          record::BuildMarker(marker->second, span.timestamp_before_ms));
      record::BatchHeader header = *record::BatchHeader::Parse(batch);
      header.base_offset = std::exchange(next, next.Next());
      header.leader_epoch = epoch;
      header.Write(batch.data());
      continue;
    }
    Offset end = std::min(span.offsets.end, is_kept ? stays.end : stays.begin);
    if (marker != markers.end()) end = std::min(end, marker->first);
    for (const EpochHistory::Entry& entry : epochs.entries()) {
      if (entry.start > next) end = std::min(end, entry.start);
    }
    const std::string empty =
        BuildEmptyBatch({next, end}, epoch, span.timestamp_before_ms);
    batches.push_back(is_kept ? WithWrongChecksum(empty) : empty);
    next = end;
  }
  return batches;
}

}  // namespace

std::string BuildEmptyBatch(OffsetRange offsets, LeaderEpoch epoch,
                            int64_t timestamp_ms) {
  record::BatchHeader header;
  header.base_offset = offsets.begin;
  header.length = record::kBatchHeaderBytes - record::kBatchOverheadBytes;
  header.leader_epoch = epoch;
  header.last_offset_delta =
      static_cast<int32_t>(Distance(offsets.begin, offsets.end) - 1);
  header.base_timestamp_ms = -1;
  header.max_timestamp_ms = timestamp_ms;
  std::string batch(record::kBatchHeaderBytes, '\0');
  header.Write(batch.data());
  header.crc = record::BatchCrc({std::string_view(batch)});
  header.Write(batch.data());
  return batch;
}

ReplacementBatches::ReplacementBatches(
    const std::vector<ProducerEntry>& producers, const AbortedList& aborted) {
  for (const ProducerEntry& entry : producers) {
    if (IsTransactionalProducer(entry.id)) producers_[entry.id] = entry;
  }
  for (const AbortedTransaction& each : aborted)
    aborts_[{each.producer, each.marker}] = each.first;
}

record::Marker ReplacementBatches::MarkerOf(ProducerId producer,
                                            ProducerEpoch epoch,
                                            bool commit) const {
  // A log keeps only the number of a producer's last marker.
  const auto entry = producers_.find(producer);
  return {producer, epoch,
          TransactionNumber(
              entry == producers_.end() ? 0 : entry->second.coordinator_epoch),
          commit};
}

std::optional<Offset> ReplacementBatches::FirstIfUncommitted(
    const record::BatchHeader& header) {
  const ProducerId producer = header.producer_id;
  const Offset offset = header.base_offset;
  const auto entry = producers_.find(producer);
  if (entry != producers_.end() && entry->second.IsOpen() &&
      offset >= Offset(entry->second.transaction_first_offset)) {
    return Offset(entry->second.transaction_first_offset);
  }
  const auto covers = [&](auto abort) {
    return abort != aborts_.end() && abort->first.first == producer &&
           abort->second <= offset;
  };
  auto abort = aborts_.lower_bound({producer, offset});
  if (!covers(abort)) return std::nullopt;
  const Offset first = abort->second;
  if (!header.IsMarker()) return first;
  if (abort->first.second != offset) return std::nullopt;
  // This marker has ended the transaction, whatever its other entries say.
  while (covers(abort)) abort = aborts_.erase(abort);
  aborts_.erase(aborts_.lower_bound({producer, first}), abort);
  return first;
}

void ReplacementBatches::NoteIntact(const record::BatchHeader& header) {
  if (!header.InTransaction()) return;
  const ProducerId producer = header.producer_id;
  auto awaited = awaited_commits_.extract(producer);
  if (const std::optional<Offset> first = FirstIfUncommitted(header)) {
    if (awaited.empty()) return;
    awaited.mapped().offsets.end = header.base_offset;
    awaited.mapped().next_first = *first;
    lost_commits_.push_back(awaited.mapped());
  } else if (!header.IsMarker() && header.record_count > 0) {
    const auto entry = producers_.find(producer);
    const bool open = entry != producers_.end() && entry->second.IsOpen();
    // If the marker between two committed transactions is lost, the marker of
    // the second one commits both.
    awaited_commits_[producer] = {
        MarkerOf(producer, header.producer_epoch, /*commit=*/true),
        {header.NextOffset(), kNoEnd},
        open ? Offset(entry->second.transaction_first_offset) : kNoEnd};
  } else if (!header.IsMarker()) {
    awaited_commits_.insert(std::move(awaited));
  }
}

absl::StatusOr<std::map<Offset, record::Marker>>
ReplacementBatches::PlaceMarkers(const std::vector<OffsetRange>& lost,
                                 const std::vector<OffsetRange>& kept) const {
  std::vector<MissingMarker> commits = lost_commits_;
  for (const auto& [producer, commit] : awaited_commits_)
    commits.push_back(commit);
  const auto may_be_kept = [&kept](const MissingMarker& commit) {
    return RangeFrom(kept, commit.offsets.begin).begin < commit.offsets.end;
  };
  // A commit must also precede the next lost abort of its producer.
  for (MissingMarker& commit : commits) {
    const ProducerId producer = commit.marker.producer;
    const auto abort = aborts_.lower_bound({producer, commit.offsets.begin});
    if (abort == aborts_.end() || abort->first.first != producer) continue;
    commit.offsets.end = std::min(commit.offsets.end, abort->first.second);
    commit.next_first = std::min(commit.next_first, abort->second);
  }
  // In this order, no marker takes the only possible offset of another one.
  std::stable_sort(commits.begin(), commits.end(),
                   [&](const MissingMarker& a, const MissingMarker& b) {
                     return std::pair(may_be_kept(a), a.offsets.end) <
                            std::pair(may_be_kept(b), b.offsets.end);
                   });
  // A marker ends a transaction whatever its epoch is, and the lowest epoch
  // fences no later batch.
  std::map<Offset, record::Marker> markers;
  for (const auto& [abort, first] : aborts_) {
    markers[abort.second] =
        MarkerOf(abort.first, ProducerEpoch(0), /*commit=*/false);
  }
  for (const MissingMarker& commit : commits) {
    OffsetRange wanted = commit.offsets;
    // The other replica may have batches of the next transaction.
    if (may_be_kept(commit))
      wanted.end = std::min(wanted.end, commit.next_first);
    const std::optional<Offset> offset = FreeLostOffset(lost, wanted, markers);
    if (offset.has_value()) {
      markers[*offset] = commit.marker;
    } else if (!may_be_kept(commit)) {
      return MakeError(
          ErrorCode::kCorruptLog,
          absl::StrCat("the transaction before offset ",
                       commit.offsets.begin.value(),
                       " has no marker, and no damaged batch can have had it"),
          "restore the whole data directory from a copy");
    }
  }
  return markers;
}

absl::StatusOr<std::vector<Replacement>> ReplacementBatches::Build(
    const std::vector<DamagedSpan>& spans, const std::vector<OffsetRange>& kept,
    const EpochHistory& epochs) const {
  ASSIGN_OR_RETURN(const auto markers,
                   PlaceMarkers(LostOffsets(spans, kept), kept));
  std::vector<Replacement> replacements;
  replacements.reserve(spans.size());
  for (const DamagedSpan& span : spans)
    replacements.push_back({span, BatchesFor(span, kept, epochs, markers)});
  return replacements;
}

}  // namespace barnabas::log
