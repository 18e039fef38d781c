#include "storage/log/replacement_batches.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/record/batch_reader.h"

namespace barnabas::log {
namespace {

constexpr Offset kNoEnd(std::numeric_limits<int64_t>::max());
// A marker ends a transaction whatever its epoch is, and the lowest epoch
// fences no later batch.
constexpr ProducerEpoch kAnyEpoch(0);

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
    const std::vector<ProducerEntry>& producers, AbortedList aborted) {
  for (const ProducerEntry& entry : producers) {
    if (IsTransactionalProducer(entry.id)) producers_[entry.id] = entry;
  }
  for (const AbortedTransaction& each : aborted)
    aborts_[{each.producer, each.marker}] = each.first;
  aborted_ = AbortedBatches(std::move(aborted));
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

Offset ReplacementBatches::OpenFrom(ProducerId producer) const {
  const auto entry = producers_.find(producer);
  return entry != producers_.end() && entry->second.IsOpen()
             ? Offset(entry->second.transaction_first_offset)
             : kNoEnd;
}

std::optional<Offset> ReplacementBatches::FirstIfUncommitted(
    const record::BatchHeader& header) {
  const ProducerId producer = header.producer_id;
  const Offset offset = header.base_offset;
  if (offset >= OpenFrom(producer)) return OpenFrom(producer);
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
    // If the marker between two committed transactions is lost, the marker of
    // the second one commits both.
    awaited_commits_[producer] = {
        MarkerOf(producer, header.producer_epoch, /*commit=*/true),
        {header.NextOffset(), kNoEnd},
        OpenFrom(producer)};
  } else if (!header.IsMarker()) {
    awaited_commits_.insert(std::move(awaited));
  }
}

std::vector<ReplacementBatches::MissingMarker> ReplacementBatches::Unplaced(
    const std::vector<OffsetRange>& lost, const KeptElsewhere& kept,
    Offset guessed_end) const {
  std::vector<MissingMarker> markers = lost_commits_;
  for (const auto& [producer, commit] : awaited_commits_)
    markers.push_back(commit);
  // A commit must also precede the next lost abort of its producer.
  for (MissingMarker& commit : markers) {
    const ProducerId producer = commit.marker.producer;
    const auto abort = aborts_.lower_bound({producer, commit.offsets.begin});
    if (abort == aborts_.end() || abort->first.first != producer) continue;
    commit.offsets.end = std::min(commit.offsets.end, abort->first.second);
    commit.next_first = std::min(commit.next_first, abort->second);
  }
  const OffsetRange after = RangeFrom(lost, kept.end);
  if (kept.offsets.empty() || !after.Contains(kept.end)) return markers;
  std::map<ProducerId, bool> commits;
  for (const auto& [first, producer] : kept.open) {
    // An abort before that replica's end is a guess of recovery.
    const bool guessed_abort = aborted_.Contains(producer, first);
    const bool is_noted =
        !RangeFrom(kept.offsets, first).Contains(first) && !guessed_abort;
    if (!is_noted && !aborted_.Contains(producer, kept.end) &&
        OpenFrom(producer) >= kept.end) {
      commits[producer] = first >= guessed_end && !guessed_abort;
      LOG_IF(WARNING, first < guessed_end && !guessed_abort)
          << "The transaction of producer " << producer << " at offset "
          << first << " counts as aborted, because its marker may be lost";
    }
  }
  std::erase_if(markers, [&](const MissingMarker& commit) {
    return commits.contains(commit.marker.producer) &&
           commit.offsets.begin <= kept.end;
  });
  for (const auto& [producer, commit] : commits) {
    markers.push_back({MarkerOf(producer, kAnyEpoch, commit), after, kNoEnd,
                       /*reported=*/true});
  }
  return markers;
}

absl::StatusOr<std::map<Offset, record::Marker>>
ReplacementBatches::PlaceMarkers(const std::vector<OffsetRange>& lost,
                                 const KeptElsewhere& kept,
                                 Offset guessed_end) const {
  // Whether the marker may never have been at a lost offset.
  const auto is_optional = [&kept](const MissingMarker& each) {
    return each.reported ||
           RangeFrom(kept.offsets, each.offsets.begin).begin < each.offsets.end;
  };
  std::vector<MissingMarker> unplaced = Unplaced(lost, kept, guessed_end);
  // In this order, no marker takes the only possible offset of another one.
  std::stable_sort(unplaced.begin(), unplaced.end(),
                   [&](const MissingMarker& a, const MissingMarker& b) {
                     return std::pair(is_optional(a), a.offsets.end) <
                            std::pair(is_optional(b), b.offsets.end);
                   });
  std::map<Offset, record::Marker> markers;
  for (const auto& [abort, first] : aborts_)
    markers[abort.second] = MarkerOf(abort.first, kAnyEpoch, /*commit=*/false);
  for (const MissingMarker& each : unplaced) {
    OffsetRange wanted = each.offsets;
    // The other replica may have batches of the next transaction.
    if (is_optional(each)) wanted.end = std::min(wanted.end, each.next_first);
    const std::optional<Offset> offset = FreeLostOffset(lost, wanted, markers);
    if (offset.has_value()) {
      markers[*offset] = each.marker;
    } else if (!is_optional(each)) {
      return MakeError(
          ErrorCode::kCorruptLog,
          absl::StrCat("the transaction before offset ",
                       each.offsets.begin.value(),
                       " has no marker, and no damaged batch can have had it"),
          "restore the whole data directory from a copy");
    }
  }
  return markers;
}

absl::StatusOr<std::vector<Replacement>> ReplacementBatches::Build(
    const std::vector<DamagedSpan>& spans, const KeptElsewhere& kept,
    Offset guessed_end, const EpochHistory& epochs) const {
  ASSIGN_OR_RETURN(
      const auto markers,
      PlaceMarkers(LostOffsets(spans, kept.offsets), kept, guessed_end));
  std::vector<Replacement> replacements;
  replacements.reserve(spans.size());
  for (const DamagedSpan& span : spans) {
    replacements.push_back(
        {span, BatchesFor(span, kept.offsets, epochs, markers)});
  }
  return replacements;
}

}  // namespace barnabas::log
