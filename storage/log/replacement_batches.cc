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

// Returns the lowest damaged offset in `wanted` that has no marker yet.
std::optional<Offset> FreeDamagedOffset(
    const std::vector<DamagedSpan>& spans, OffsetRange wanted,
    const std::map<Offset, record::Marker>& markers) {
  for (const DamagedSpan& span : spans) {
    Offset offset = std::max(span.offsets.begin, wanted.begin);
    while (markers.contains(offset)) offset = offset.Next();
    if (offset < std::min(span.offsets.end, wanted.end)) return offset;
  }
  return std::nullopt;
}

std::vector<std::string> BatchesFor(
    const DamagedSpan& span, const EpochHistory& epochs,
    const std::map<Offset, record::Marker>& markers) {
  std::vector<std::string> batches;
  for (Offset next = span.offsets.begin; next < span.offsets.end;) {
    // The history does not reach below the log start.
    const LeaderEpoch epoch = epochs.EpochAt(next).value_or(span.epoch_before);
    const auto marker = markers.lower_bound(next);
    if (marker != markers.end() && marker->first == next) {
      std::string& batch = batches.emplace_back(
          record::BuildMarker(marker->second, span.timestamp_before_ms));
      record::BatchHeader header = *record::BatchHeader::Parse(batch);
      header.base_offset = std::exchange(next, next.Next());
      header.leader_epoch = epoch;
      header.Write(batch.data());
      continue;
    }
    Offset end = span.offsets.end;
    if (marker != markers.end()) end = std::min(end, marker->first);
    for (const EpochHistory::Entry& entry : epochs.entries()) {
      if (entry.start > next) end = std::min(end, entry.start);
    }
    batches.push_back(
        BuildEmptyBatch({next, end}, epoch, span.timestamp_before_ms));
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
  // A marker ends a transaction whatever its epoch is, and the lowest epoch
  // fences no later batch.
  for (const AbortedTransaction& each : aborted) {
    aborts_[each.marker] =
        MarkerOf(each.producer, ProducerEpoch(0), /*commit=*/false);
  }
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

void ReplacementBatches::NoteIntact(const record::BatchHeader& header) {
  if (!header.InTransaction()) return;
  const ProducerId producer = header.producer_id;
  const auto entry = producers_.find(producer);
  const bool open =
      entry != producers_.end() && entry->second.IsOpen() &&
      header.base_offset >= Offset(entry->second.transaction_first_offset);
  const bool aborted = header.IsMarker() ? aborts_.erase(header.base_offset) > 0
                                         : aborted_.Contains(header);
  auto awaited = awaited_commits_.extract(producer);
  if (open || aborted) {
    if (awaited.empty()) return;
    awaited.mapped().offsets.end = header.base_offset;
    lost_commits_.push_back(awaited.mapped());
  } else if (!header.IsMarker() && header.record_count > 0) {
    // If the marker between two committed transactions is lost, the marker of
    // the second one commits both.
    awaited_commits_[producer] = {
        MarkerOf(producer, header.producer_epoch, /*commit=*/true),
        {header.NextOffset(), Offset(std::numeric_limits<int64_t>::max())}};
  } else if (!header.IsMarker()) {
    awaited_commits_.insert(std::move(awaited));
  }
}

absl::StatusOr<std::map<Offset, record::Marker>>
ReplacementBatches::PlaceMarkers(const std::vector<DamagedSpan>& spans) const {
  std::vector<MissingMarker> commits = lost_commits_;
  for (const auto& [producer, commit] : awaited_commits_)
    commits.push_back(commit);
  // A commit must also precede the next lost abort of its producer.
  for (MissingMarker& commit : commits) {
    for (const auto& [offset, abort] : aborts_) {
      if (abort.producer == commit.marker.producer &&
          commit.offsets.Contains(offset)) {
        commit.offsets.end = offset;
      }
    }
  }
  // In this order, no marker takes the only possible offset of another one.
  std::stable_sort(commits.begin(), commits.end(),
                   [](const MissingMarker& a, const MissingMarker& b) {
                     return a.offsets.end < b.offsets.end;
                   });
  std::map<Offset, record::Marker> markers = aborts_;
  for (const MissingMarker& commit : commits) {
    const std::optional<Offset> offset =
        FreeDamagedOffset(spans, commit.offsets, markers);
    if (!offset.has_value()) {
      return MakeError(
          ErrorCode::kCorruptLog,
          absl::StrCat("the transaction before offset ",
                       commit.offsets.begin.value(),
                       " has no marker, and no damaged batch can have had it"),
          "restore the whole data directory from a copy");
    }
    markers[*offset] = commit.marker;
  }
  return markers;
}

absl::StatusOr<std::vector<Replacement>> ReplacementBatches::Build(
    const std::vector<DamagedSpan>& spans, const EpochHistory& epochs) const {
  ASSIGN_OR_RETURN(const auto markers, PlaceMarkers(spans));
  std::vector<Replacement> replacements;
  replacements.reserve(spans.size());
  for (const DamagedSpan& span : spans)
    replacements.push_back({span, BatchesFor(span, epochs, markers)});
  return replacements;
}

}  // namespace barnabas::log
