// The part of SegmentedLog that removes data: from the end, when a log differs
// from that of the leader, and from the start, for retention.
#include <algorithm>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/format.h"
#include "storage/log/guessed_end.h"
#include "storage/log/log_files.h"
#include "storage/log/log_reader.h"
#include "storage/log/offset_file.h"
#include "storage/log/segmented_log.h"

namespace barnabas::log {
namespace {

// Determines the oldest segments that `kept` does not keep. `end` is the log
// start without them.
RetentionOutcome PlanRetention(const SegmentList& segments,
                               const KeptRange& kept) {
  RetentionOutcome plan;
  int64_t left = SizeOf(segments);
  size_t gone = 0;
  // The last segment is active and stays.
  for (; gone + 1 < segments.size(); ++gone) {
    const Segment& segment = *segments[gone];
    const bool expired =
        kept.oldest_ms.has_value() && segment.NewestMs() < *kept.oldest_ms;
    const bool surplus =
        kept.bytes_max.has_value() && left - segment.size() >= *kept.bytes_max;
    if (!expired && !surplus) break;
    if (expired) {
      ++plan.expired_segments;
      plan.newest_expired_ms =
          std::max(plan.newest_expired_ms, segment.NewestMs());
    }
    ++plan.segments;
    plan.bytes += segment.size();
    left -= segment.size();
  }
  plan.end = segments[gone]->base();
  return plan;
}

}  // namespace

absl::Status SegmentedLog::TruncateSuffix(Offset offset) {
  RETURN_IF_ERROR(shut_);
  const Facts before = facts();
  if (offset >= before.log_end) return absl::OkStatus();
  if (offset < before.log_start) return OutOfRange(offset, before);
  RETURN_IF_ERROR(WithdrawPreparedStart());
  const SegmentList segments = Segments();
  const Segment& segment = *segments[FindSegment(segments, offset)];
  ASSIGN_OR_RETURN(const int64_t position, segment.Locate(offset));
  ASSIGN_OR_RETURN(const record::BatchHeader header,
                   segment.HeaderAt(position));
  if (header.base_offset < before.log_start) {
    return RestartAt(before.log_start);
  }
  return CutTo(Segment::Extent{segment.base(), position, header.base_offset});
}

absl::Status SegmentedLog::LeaveJournal() {
  // A later write would restore them too.
  RETURN_IF_ERROR(WriteDeferred());
  Journal* const journal = options_.journal;
  if (journal == nullptr || !journal->MayHaveEntriesOf(options_.key)) {
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(SyncNow());
  const absl::Status status = ledger_.marks().RewritePoint(journal->NewEra());
  // While the era on disk is unknown, no entry may name one.
  link_.SetSuspended(!status.ok());
  if (!status.ok()) return IsTemporary(status) ? status : Fail(status);
  journal->Forget(options_.key);
  return absl::OkStatus();
}

absl::Status SegmentedLog::CutTo(const Segment::Extent& extent) {
  RETURN_IF_ERROR(LeaveJournal());
  const int64_t now_ms = options_.clock->WallMs();
  SegmentList segments = Segments();
  const size_t i = FindSegment(segments, extent.base);
  // The new segment reads its indexes from these files.
  RETURN_IF_ERROR(active_->index().WritePending());
  ASSIGN_OR_RETURN(const std::shared_ptr<Segment> last,
                   OpenSegmentBelow(options_.files, options_.directory, extent,
                                    config_.index_interval_bytes, now_ms));
  if (last->next() < facts().log_start) return RestartAt(facts().log_start);
  const DurablePoint end{0, last->next(), extent.base, extent.size,
                         last->index().mark()};
  EpochHistory epochs = published_.epochs();
  epochs.TruncateEnd(end.end);
  // First lower the durable point, because a log that ends below it counts as
  // damaged (S3).
  const absl::Status lowered = ledger_.marks().Replace(
      end.end < ledger_.point().end ? std::optional<DurablePoint>(end)
                                    : std::nullopt,
      epochs.Format(), /*lowers=*/true);
  if (!lowered.ok()) return IsTemporary(lowered) ? lowered : Fail(lowered);
  RETURN_IF_ERROR(LowerCompactedEnds(end.end));
  absl::Status status;
  {
    absl::MutexLock cut_lock(&cut_mutex_);
    ++*truncations_;
    status = RemoveFiles(segments, i + 1, segments.size());
    if (status.ok()) status = last->file()->Truncate(extent.size);
    segments.resize(i);
    segments.push_back(last);
    published_.SetEpochs(std::move(epochs));
    published_.EndEra();
    Publish(segments, facts().log_start, end.end);
  }
  if (status.ok()) status = snapshots_.RemoveAbove(end.end);
  if (status.ok()) status = last->index().WritePending();
  ledger_.NoteNamesChanged();
  if (status.ok()) status = ledger_.SyncAll(end, last->file().get());
  if (!status.ok()) return Fail(status);
  absl::StatusOr<RestoredProducers> restored = snapshots_.Restore(
      segments, facts().tombstone_floor, ProducerTimeMs(*options_.clock));
  if (CodeOf(restored.status()) == ErrorCode::kCorruptRecord) {
    // The disk works, so a replica can copy the log again.
    return MakeError(ErrorCode::kCorruptLog,
                     AsStd(Fail(restored.status()).message()),
                     "barnabas storage verify DIR");
  }
  if (!restored.ok()) return Fail(restored.status());
  status = aborted_files_.KeepBelow(segments, end.end);
  if (!status.ok()) return Fail(status);
  // The file of the last segment may be gone.
  indexed_end_ = std::min({indexed_end_, restored->indexed_end, extent.base});
  producers_ = std::move(restored->window);
  inherited_ms_ = ProducerTimeMs(*options_.clock);
  published_.SetTransactions(producers_, restored->closed,
                             std::move(restored->aborted));
  if (StoreAborted(segments, {indexed_end_, end.end})) indexed_end_ = end.end;
  Publish(std::move(segments), facts().log_start, end.end);
  PublishAllSynced();
  LowerGuessedEnd(options_.files, options_.directory, end.end);
  return absl::OkStatus();
}

absl::Status SegmentedLog::LowerCompactedEnds(Offset end) {
  clean_end_ = std::min(clean_end_, end);
  published_.SetTombstoneFloor(std::min(facts().tombstone_floor, end));
  RETURN_IF_ERROR(LowerOffsetFile(kTombstoneFloorFileName, end));
  return LowerOffsetFile(kCleanEndFileName, end);
}

absl::Status SegmentedLog::LowerOffsetFile(std::string_view name,
                                           Offset end) const {
  // A finished pass that is not known here yet may have written a higher value.
  const absl::StatusOr<std::optional<Offset>> stored =
      ReadOffsetFile(options_.files, options_.directory, name);
  if (stored.ok() && stored->value_or(end) <= end) return absl::OkStatus();
  return WriteOffsetFile(options_.files, options_.directory, name, end);
}

absl::Status SegmentedLog::RemoveFiles(const SegmentList& segments,
                                       size_t begin, size_t end) {
  for (size_t i = end; i > begin; --i) {
    RETURN_IF_ERROR(RemoveSegmentFiles(options_.files, options_.directory,
                                       segments[i - 1]->base()));
  }
  return absl::OkStatus();
}

absl::Status SegmentedLog::AdvanceStart(Offset offset) {
  RETURN_IF_ERROR(shut_);
  const Facts before = facts();
  if (offset <= before.log_start) return absl::OkStatus();
  if (offset > before.log_end) return RestartAt(offset);
  // L3: data must be durable before it can be deleted.
  if (offset > before.synced_end) RETURN_IF_ERROR(SyncNow());
  // Before any file is deleted, so that deleted data does not return (S2).
  RETURN_IF_ERROR(RecordStart(offset));
  if (offset == before.log_end && active_->size() > 0) {
    // A full disk must not prevent the log start from moving, because this
    // frees space.
    const absl::Status rolled =
        Free([this] { return Roll(options_.clock->WallMs()); });
    if (!rolled.ok() && CodeOf(rolled) != ErrorCode::kDiskFull) return rolled;
  }
  SegmentList segments = Segments();
  size_t gone = 0;
  while (gone + 1 < segments.size() && segments[gone + 1]->base() <= offset) {
    ++gone;
  }
  const SegmentList removed(segments.begin(),
                            segments.begin() + static_cast<ptrdiff_t>(gone));
  segments.erase(segments.begin(),
                 segments.begin() + static_cast<ptrdiff_t>(gone));
  const Offset first = segments.front()->base();
  if (published_.CutEpochs(offset, before.log_end)) {
    ledger_.NoteEpochsChanged();
  }
  const bool indexed = gone > 0 && producers_.first_abort().has_value();
  Publish(std::move(segments), offset, before.log_end,
          !indexed ? nullptr
                   : published_.aborted()->Without(
                         [first](const AbortedTransaction& each) {
                           return each.marker < first;
                         }));
  if (gone == 0) return absl::OkStatus();
  ledger_.Forget(removed);
  ledger_.NoteNamesChanged();
  const int64_t now_ms = options_.clock->WallMs();
  for (const std::shared_ptr<Segment>& segment : removed) {
    RETURN_IF_ERROR(
        deleted_.Add(segment, now_ms, config_.file_delete_delay_ms));
  }
  if (indexed)
    RETURN_IF_ERROR(aborted_files_.Remove(removed, {Offset(0), first}));
  return snapshots_.RemoveBelow(first);
}

absl::StatusOr<RetentionOutcome> SegmentedLog::AdvanceStart(
    const KeptRange& kept, Offset limit) {
  RETURN_IF_ERROR(shut_);
  RetentionOutcome outcome = PlanRetention(Segments(), kept);
  outcome.begin = facts().log_start;
  outcome.end = std::max(outcome.begin, std::min(limit, outcome.end));
  if (outcome.end > outcome.begin) RETURN_IF_ERROR(AdvanceStart(outcome.end));
  return outcome;
}

absl::StatusOr<Offset> SegmentedLog::ExpiredEnd(const KeptRange& kept,
                                                Offset wanted) const {
  const SegmentList segments = Segments();
  const RetentionOutcome whole = PlanRetention(segments, kept);
  const Offset end = std::max(whole.end, facts().log_start);
  if (end >= wanted) return wanted;
  // Replicas begin their segments at different offsets.
  const Segment& segment = *segments[FindSegment(segments, end)];
  const Offset inside = std::min(wanted, segment.next());
  if (inside <= end) return end;
  if (kept.bytes_max.has_value()) {
    ASSIGN_OR_RETURN(const int64_t position, segment.Locate(inside));
    const int64_t left = SizeOf(segments) - whole.bytes - position;
    if (left >= *kept.bytes_max) return inside;
  }
  if (!kept.oldest_ms.has_value()) return end;
  if (segment.NewestMs() < *kept.oldest_ms) return inside;
  if (segment.NewestMs() != segment.index().max().timestamp_ms ||
      segment.age().untimed) {
    return end;
  }
  ASSIGN_OR_RETURN(const std::optional<TimeMatch> first_kept,
                   FindTime(*kept.oldest_ms));
  return first_kept.has_value() ? std::clamp(first_kept->offset, end, inside)
                                : inside;
}

// After any error except a full disk, the new file may or may not exist, so the
// log fails.
absl::Status SegmentedLog::RecordStart(Offset offset) {
  if (const auto prepared = std::exchange(prepared_start_, nullptr)) {
    const std::optional<absl::Status> written = prepared->End();
    if (written.has_value() && !written->ok() &&
        CodeOf(*written) != ErrorCode::kDiskFull)
      return Fail(*written);
    if (written == absl::OkStatus()) {
      if (prepared->offset() == offset) return *written;
      // The file keeps that start unless the write below succeeds.
      prepared_start_ = prepared;
    }
  }
  const absl::Status status = Free([&] {
    return WriteOffsetFile(options_.files, options_.directory,
                           kLogStartFileName, offset);
  });
  if (status.ok()) prepared_start_ = nullptr;
  if (status.ok() || CodeOf(status) == ErrorCode::kDiskFull) return status;
  return Fail(status);
}

Offset SegmentedLog::PlanStart(const KeptRange& kept) const {
  return PlanRetention(Segments(), kept).end;
}

absl::AnyInvocable<void()> SegmentedLog::PrepareStart(const KeptRange& kept,
                                                      Offset limit) {
  const Facts now = facts();
  const SegmentList segments = Segments();
  const Offset start = std::min(limit, PlanRetention(segments, kept).end);
  if (!shut_.ok() || start <= now.log_start) return nullptr;
  if (prepared_start_ != nullptr) return [] {};
  const size_t first = FindSegment(segments, start);
  prepared_start_ = std::make_shared<PreparedStart>(
      start, snapshots_.PrepareRemoval(segments, first, now.tombstone_floor,
                                       ProducerTimeMs(*options_.clock),
                                       options_.spare));
  return [prepared = prepared_start_, files = options_.files,
          directory = options_.directory, synced = start <= now.synced_end] {
    prepared->Write(files, directory, synced);
  };
}

absl::Status SegmentedLog::ApplyPreparedStart() {
  return prepared_start_ == nullptr ? absl::OkStatus()
                                    : AdvanceStart(prepared_start_->offset());
}

absl::Status SegmentedLog::WithdrawPreparedStart() {
  return prepared_start_ == nullptr ? absl::OkStatus()
                                    : RecordStart(facts().log_start);
}

absl::Status SegmentedLog::Restart(Offset offset, Offset tombstone_floor) {
  RETURN_IF_ERROR(shut_);
  // The log must be empty before its start is lowered.
  RETURN_IF_ERROR(TruncateSuffix(facts().log_start));
  RETURN_IF_ERROR(RestartAt(offset));
  if (tombstone_floor <= facts().tombstone_floor) return absl::OkStatus();
  // After the old records are gone. The floor says nothing about them.
  RETURN_IF_ERROR(WriteOffsetFile(options_.files, options_.directory,
                                  kTombstoneFloorFileName, tombstone_floor));
  published_.SetTombstoneFloor(tombstone_floor);
  return absl::OkStatus();
}

absl::Status SegmentedLog::RestartWith(
    Offset offset, const std::vector<ProducerEntry>& producers) {
  RETURN_IF_ERROR(TruncateSuffix(facts().log_start));
  RETURN_IF_ERROR(WriteFirstProducers(options_.files, options_.directory,
                                      offset, producers));
  return RestartAt(offset);
}

absl::Status SegmentedLog::RestartAt(Offset offset) {
  ASSIGN_OR_RETURN(
      const auto first,
      ReadFirstProducers(options_.files, options_.directory, offset));
  RETURN_IF_ERROR(LeaveJournal());
  // The start must be in an existing segment, unless there is none.
  const bool lower = offset < facts().log_start;
  if (offset > facts().log_start) RETURN_IF_ERROR(RecordStart(offset));
  DurablePoint empty;
  empty.end = empty.segment_base = offset;
  absl::Status status = Free([&] {
    return ledger_.marks().Replace(empty, EpochHistory().Format(),
                                   /*lowers=*/true);
  });
  // For a new log, the old and the new files say the same.
  if (CodeOf(status) == ErrorCode::kDiskFull && offset == Offset(0) &&
      facts().log_end == offset &&
      published_.epochs().Format() == EpochHistory().Format())
    return status;
  // This cannot be undone, because the next start would drop data that is
  // appended now.
  if (!status.ok()) return Fail(status);
  RETURN_IF_ERROR(LowerCompactedEnds(offset));
  absl::MutexLock cut_lock(&cut_mutex_);
  const SegmentList segments = Segments();
  status = RemoveFiles(segments, 0, segments.size());
  if (status.ok() && lower) {
    status = options_.files->SyncDirectory(options_.directory);
    if (status.ok()) status = RecordStart(offset);
  }
  if (status.ok()) status = snapshots_.RemoveAbove(kNoOffset);
  if (!status.ok()) return Fail(status);
  absl::StatusOr<std::shared_ptr<Segment>> segment = CreateSegment(
      options_.files, options_.directory, offset, options_.clock->WallMs());
  if (!segment.ok()) return Fail(segment.status());
  producers_.Clear();
  producers_.Restore(first, ProducerTimeMs(*options_.clock));
  indexed_end_ = offset;
  published_.SetTransactions(producers_, {}, {});
  published_.SetEpochs(EpochHistory());
  published_.EndEra();
  Publish(SegmentList{*segment}, offset, offset);
  ledger_.NoteNamesChanged();
  status = ledger_.SyncAll(empty, (*segment)->file().get());
  if (!status.ok()) return Fail(status);
  PublishAllSynced();
  LowerGuessedEnd(options_.files, options_.directory, Offset(0));
  return absl::OkStatus();
}

}  // namespace barnabas::log
