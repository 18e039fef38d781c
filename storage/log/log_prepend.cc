// The part of SegmentedLog that lowers the log start. The file `log-start` is
// written last. Until then, recovery removes the new segments, and everything
// else that was written also describes the shorter log.
#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/log_files.h"
#include "storage/log/log_prefix.h"
#include "storage/log/segment_swap.h"
#include "storage/log/segmented_log.h"

namespace barnabas::log {
namespace {

absl::Status PrefixMustWait(const std::string& directory, const char* why) {
  return MakeError(ErrorCode::kOverloaded,
                   absl::StrCat("the log ", directory, " ", why),
                   "try again later");
}

}  // namespace

absl::StatusOr<std::unique_ptr<LogPrefix>> SegmentedLog::StartPrefix(
    Offset begin) {
  RETURN_IF_ERROR(shut_);
  if (begin >= facts().log_start)
    return PrefixMustWait(options_.directory, "has these records already");
  return std::make_unique<LogPrefix>(LogPrefix::Work{
      .files = options_.files,
      .directory = options_.directory,
      .config = config_,
      .now_ms = options_.clock->WallMs(),
      .range = {begin, facts().log_start},
      .first = Segments().front(),
      .first_epoch =
          EpochAt(facts().log_start).value_or(LeaderEpoch(INT32_MAX)),
      .first_abort = producers_.first_abort()});
}

absl::Status SegmentedLog::Prepend(const LogPrefix& prefix, Offset committed) {
  CHECK(prefix.IsComplete()) << "a prefix reaches the first batch of its log";
  RETURN_IF_ERROR(shut_);
  const LogPrefix::Work& work = prefix.work();
  const Facts before = facts();
  if (before.log_start != work.range.end || Segments().front() != work.first ||
      prepared_start_ != nullptr || !compaction_.expired() ||
      !damage_removal_.expired())
    return PrefixMustWait(options_.directory, "has changed meanwhile");
  EpochHistory epochs = prefix.epochs();
  const EpochHistory own_epochs = published_.epochs();
  for (const EpochHistory::Entry& each : own_epochs.entries()) {
    if (each.epoch < epochs.last())
      return PrefixMustWait(options_.directory, "has outdated records");
    epochs.Assign(each.epoch, each.start);
  }
  epochs.TruncateStart(work.range.begin);
  const AbortedList own =
      published_.aborted()->EndedIn({Offset(0), before.log_end});
  AbortedList added = prefix.Aborted();
  // After a loss, the log may have another marker for the same transaction.
  std::erase_if(added, [known = AbortedBatches(own)](const auto& each) {
    return known.Contains(each.producer, each.first);
  });
  // Only a committed marker is certain to be the one that the prefix means.
  if (!added.empty() &&
      added.back().marker >= std::min(committed, before.log_end))
    return PrefixMustWait(options_.directory, "still lacks a marker");
  AbortedList aborted = MergeAborted(own, added);

  absl::StatusOr<SegmentList> segments = InstallPrefix(prefix);
  absl::Status status = segments.status();
  if (status.ok()) status = IndexPrefix(*segments, aborted, added);
  if (status.ok()) status = RecordPrefix(epochs, work.range.begin);
  if (!status.ok()) {
    if (!shut_.ok()) return shut_;
    // A log that later begins again at a lower offset must not find them.
    const absl::Status removed = RemoveFilesBelowFirst();
    if (!removed.ok()) return Fail(removed);
    return IsTemporary(status) ? status : Fail(status);
  }
  clean_end_ = std::min(clean_end_, work.range.begin);
  // Before readers see the records.
  published_.SetAborted(std::move(aborted), producers_.first_abort());
  published_.SetEpochs(std::move(epochs));
  Publish(*std::move(segments), work.range.begin, before.log_end);
  return absl::OkStatus();
}

absl::Status SegmentedLog::RemoveFilesBelowFirst() {
  const Offset first = Segments().front()->base();
  ASSIGN_OR_RETURN(const LogFiles listing,
                   ListLogFiles(options_.files, options_.directory));
  for (const Offset base : listing.segments) {
    if (base < first)
      RETURN_IF_ERROR(
          RemoveSegmentFiles(options_.files, options_.directory, base));
  }
  for (const std::string& name : listing.orphans) {
    RETURN_IF_ERROR(
        RemoveIfPresent(options_.files, JoinPath(options_.directory, name)));
  }
  ledger_.NoteNamesChanged();
  return snapshots_.RemoveBelow(first);
}

absl::StatusOr<SegmentList> SegmentedLog::InstallPrefix(
    const LogPrefix& prefix) {
  // An eviction that has failed may have left files.
  RETURN_IF_ERROR(RemoveFilesBelowFirst());
  SegmentList segments;
  for (const LogPrefix::Part& part : prefix.parts()) {
    const Offset base = part.extent.base;
    RETURN_IF_ERROR(AdoptCleaned(options_.files, options_.directory, base));
    ASSIGN_OR_RETURN(std::shared_ptr<Segment> segment,
                     OpenSegment(options_.files, options_.directory, base,
                                 options_.clock->WallMs()));
    segment->index().OpenSealed(part.max);
    segment->SetExtent(part.extent.size, part.extent.next);
    segment->age() = part.age;
    segments.push_back(std::move(segment));
  }
  for (const Offset offset : prefix.snapshots())
    RETURN_IF_ERROR(snapshots_.AdoptCleaned(offset));
  const SegmentList present = Segments();
  segments.insert(segments.end(), present.begin(), present.end());
  return segments;
}

absl::Status SegmentedLog::IndexPrefix(const SegmentList& segments,
                                       const AbortedList& aborted,
                                       const AbortedList& added) {
  const Offset first_abort =
      producers_.first_abort().value_or(Offset(INT64_MAX));
  const bool lowers = !aborted.empty() && aborted.front().marker < first_abort;
  const Offset present = Segments().front()->base();
  // Recovery computes the entries after the last snapshot from the batches.
  Offset end = lowers ? indexed_end_ : present;
  if (!added.empty()) {
    const Segment& last = *segments[FindSegment(segments, added.back().marker)];
    end = std::max(end, std::min(last.next(), indexed_end_));
  }
  const OffsetRange range{lowers ? Offset(0) : first_abort,
                          std::max(end, present)};
  ASSIGN_OR_RETURN(const auto files, aborted_files_.Store(AbortedIndex(aborted),
                                                          segments, range));
  for (const auto& file : files) {
    if (const absl::Status synced = file->Sync(); !synced.ok())
      return Fail(synced);
  }
  if (!lowers) return snapshots_.Amend(added, std::nullopt);
  // With 0, no further prefix has to change all snapshots again.
  RETURN_IF_ERROR(snapshots_.Amend(added, Offset(0)));
  producers_.SetFirstAbort(Offset(0));
  return absl::OkStatus();
}

absl::Status SegmentedLog::RecordPrefix(const EpochHistory& epochs,
                                        Offset start) {
  DurabilityCheckpoints& marks = ledger_.marks();
  const Offset first = Segments().front()->base();
  // The stored point may lie in an evicted segment, which counts again now.
  ASSIGN_OR_RETURN(const std::optional<DurablePoint> stored,
                   DurablePointFile::Read(options_.files, options_.directory));
  if (!stored.has_value() || stored->segment_base < first) {
    DurablePoint point = ledger_.point();
    if (point.segment_base < first) point = {0, first, first, 0, IndexMark{}};
    RETURN_IF_ERROR(marks.Raise(marks.era(), point).status());
  }
  // A running round may still write the former epochs.
  ledger_.NoteEpochsChanged();
  ASSIGN_OR_RETURN(const bool recorded,
                   marks.Record(marks.era(), std::nullopt, epochs.Format()));
  // That write has also synced the names of the new files.
  if (recorded) return RecordStart(start);
  return MakeError(
      ErrorCode::kDiskFull,
      "the leader epochs of " + options_.directory + " cannot be written",
      "give the broker more space");
}

}  // namespace barnabas::log
