#include "storage/log/recovery.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "proto/types/units.h"
#include "storage/log/aborted_files.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/cut_file.h"
#include "storage/log/damage_scan.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/guessed_end.h"
#include "storage/log/log_files.h"
#include "storage/log/lost_bytes.h"
#include "storage/log/offset_file.h"
#include "storage/log/producer_restore.h"
#include "storage/log/recovery_scan.h"
#include "storage/log/segment_swap.h"

namespace barnabas::log {
namespace {

// Many logs are recovered at once, and each has such a buffer.
constexpr int64_t kRewriteBytes = 256 * kKiB;

bool HasTransactionalProducers(const ProducerWindow& window) {
  const std::vector<ProducerEntry> entries = window.Entries();
  return std::any_of(entries.begin(), entries.end(), [](const auto& entry) {
    return IsTransactionalProducer(entry.id);
  });
}

// Carries out a recovery plan.
class Recovery {
 public:
  Recovery(const RecoveryOptions& options, RecoveryPlan plan)
      : options_(options), files_(options.files), plan_(std::move(plan)) {}

  absl::StatusOr<RecoveredLog> Run();

 private:
  absl::Status RestoreWindow();
  // Finds the damage, and records that it may hide the outcomes of transactions
  // from `replayed_from` on.
  absl::StatusOr<std::vector<DamagedSpan>> RecordDamage(Offset replayed_from);
  absl::Status Cut();
  absl::Status MakeScannedDurable();
  absl::Status SealAllButLast();
  absl::Status RemoveLeftovers();
  // Begins an empty log at log_start if there is no data, or only older data.
  absl::Status BeginEmpty();
  absl::Status RecordMarks();
  Offset FindCleanEnd() const;
  Offset FindTombstoneFloor() const;
  int64_t NowMs() const { return options_.clock->WallMs(); }
  std::string Path(std::string_view name) const {
    return JoinPath(options_.directory, name);
  }

  const RecoveryOptions& options_;
  env::FileSystem* const files_;
  RecoveryPlan plan_;
  RecoveredLog result_;
  std::vector<Offset> useless_snapshots_;
  bool names_changed_ = false;
  bool changed_ = false;
};

absl::StatusOr<RecoveredLog> Recovery::Run() {
  result_.log_start = plan_.log_start;
  result_.report.scanned_bytes = plan_.scanned.bytes;
  result_.report.indexes_rebuilt = plan_.indexes_rebuilt;
  result_.report.clean =
      options_.clean && plan_.scanned.bytes == 0 && plan_.cut_reason.empty();
  // It comes first, so that damage is reported before the log is changed.
  RETURN_IF_ERROR(RestoreWindow());
  LOG_IF(WARNING, options_.clean && plan_.found_point.has_value() &&
                      (plan_.epochs_changed || plan_.indexes_rebuilt > 0))
      << "Recovery rebuilds "
      << (plan_.epochs_changed ? "the leader epochs" : "the indexes") << " of "
      << options_.directory
      << " from its batches, although the last stop was clean; check the disk, "
         "unless these files were deleted or restored";
  if (!plan_.cut_reason.empty()) RETURN_IF_ERROR(Cut());
  if (!plan_.segments.empty() && plan_.end() >= plan_.log_start) {
    if (plan_.epochs_changed) {
      PrefillEmptyFile(files_, options_.directory, kEpochFileName,
                       plan_.epochs.Format());
    }
    RETURN_IF_ERROR(MakeScannedDurable());
    RETURN_IF_ERROR(SealAllButLast());
  }
  RETURN_IF_ERROR(RemoveLeftovers());
  RETURN_IF_ERROR(AbortedFiles(files_, options_.directory)
                      .KeepBelow(plan_.segments, result_.indexed_end));
  if (plan_.segments.empty() || plan_.end() < plan_.log_start) {
    RETURN_IF_ERROR(BeginEmpty());
  }
  if (names_changed_) {
    RETURN_IF_ERROR(files_->SyncDirectory(options_.directory));
  }
  result_.segments = std::move(plan_.segments);
  Segment& last = *result_.segments.back();
  last.index().CountFrom(last.size());
  // From an earlier run: it was created when its first batch arrived, or before
  // its file was last written.
  Segment::Age& age = last.age();
  age.created_ms = std::min(
      age.created_ms, age.first_batch_ms.value_or(
                          last.size() > 0 ? age.written_ms : age.created_ms));
  result_.epochs = std::move(plan_.epochs);
  result_.report.end = result_.segments.back()->next();
  result_.clean_end = FindCleanEnd();
  result_.tombstone_floor = FindTombstoneFloor();
  RETURN_IF_ERROR(RecordMarks());
  return std::move(result_);
}

// A value that is too low only causes more work, so unreadable and impossible
// ones are ignored.
Offset Recovery::FindCleanEnd() const {
  const absl::StatusOr<std::optional<Offset>> end =
      ReadOffsetFile(files_, options_.directory, kCleanEndFileName);
  if (!end.ok() || !end->has_value() || **end > result_.report.end) {
    return result_.log_start;
  }
  return std::max(**end, result_.log_start);
}

// A value that is too high only leads to another copy of a replica. A log that
// was compacted without this file may have lost any tombstone.
Offset Recovery::FindTombstoneFloor() const {
  const absl::StatusOr<std::optional<Offset>> floor =
      ReadOffsetFile(files_, options_.directory, kTombstoneFloorFileName);
  if (!floor.ok()) return result_.report.end;
  if (floor->has_value()) return **floor;
  return files_->Exists(Path(kCleanEndFileName)) ? result_.clean_end
                                                 : Offset(0);
}

absl::Status Recovery::RestoreWindow() {
  const absl::StatusOr<std::optional<Offset>> floor =
      ReadOffsetFile(files_, options_.directory, kTombstoneFloorFileName);
  // The stored durable point may lag behind the start, and only the snapshot
  // there has the producers of the removed segments.
  const Offset first =
      plan_.segments.empty()
          ? Offset(0)
          : std::min(plan_.log_start, plan_.segments.front()->base());
  const ProducerSource source{
      files_, options_.directory, plan_.listing.snapshots,
      std::max(plan_.trusted_end, first),
      floor.ok() ? floor->value_or(Offset(0)) : plan_.trusted_end};
  absl::StatusOr<RestoredProducers> restored =
      RestoreProducers(source, plan_.segments, ProducerTimeMs(*options_.clock));
  if (options_.opens_damaged &&
      CodeOf(restored.status()) == ErrorCode::kCorruptRecord) {
    ASSIGN_OR_RETURN(const auto spans, RecordDamage(Offset(0)));
    restored = RestoreProducers(source, plan_.segments,
                                ProducerTimeMs(*options_.clock), spans);
  } else if (options_.opens_damaged && restored.ok() &&
             restored->indexed_end < source.trusted &&
             HasTransactionalProducers(restored->window)) {
    // The replay has believed headers without checking their checksums.
    RETURN_IF_ERROR(RecordDamage(restored->indexed_end).status());
  }
  if (CodeOf(restored.status()) == ErrorCode::kCorruptRecord) {
    return MakeError(ErrorCode::kCorruptLog, AsStd(restored.status().message()),
                     "barnabas storage verify DIR");
  }
  RETURN_IF_ERROR(restored.status());
  result_.producers = std::move(restored->window);
  result_.aborted = std::move(restored->aborted);
  result_.indexed_end = restored->indexed_end;
  result_.closed = std::move(restored->closed);
  useless_snapshots_ = std::move(restored->skipped_snapshots);
  if (result_.report.clean) return absl::OkStatus();
  // A snapshot at the durable point may be newer than the last sync. No later
  // flush includes it, so a power cut would damage it.
  const absl::StatusOr<std::unique_ptr<env::File>> newest =
      files_->Open(Path(FileName(plan_.trusted_end, kSnapshotSuffix)),
                   env::OpenMode::kReadWrite);
  // Snapshots that are missing or cannot be opened are not needed.
  return newest.ok() ? (*newest)->Sync() : absl::OkStatus();
}

absl::StatusOr<std::vector<DamagedSpan>> Recovery::RecordDamage(
    Offset replayed_from) {
  DamageScan scan(plan_.segments, std::make_shared<EpochHistory>(plan_.epochs),
                  ReplacementBatches({}, {}));
  while (!scan.over()) RETURN_IF_ERROR(scan.Run());
  const Offset end =
      scan.spans().empty() ? Offset(0) : scan.spans().back().offsets.end;
  if (end > replayed_from)
    RETURN_IF_ERROR(RaiseGuessedEnd(files_, options_.directory, end));
  return scan.spans();
}

absl::Status Recovery::Cut() {
  LOG(WARNING) << "Recovery truncates the log at offset " << plan_.end() << ": "
               << plan_.cut_reason;
  Segment* const last = plan_.segments.back().get();
  std::vector<std::string> kept;
  if (plan_.cut_file_bytes.has_value()) {
    ASSIGN_OR_RETURN(
        std::string path,
        KeepTail(files_, options_.directory, last->next(), *last->file(),
                 last->size(), *plan_.cut_file_bytes));
    result_.report.cut_bytes += *plan_.cut_file_bytes - last->size();
    // The copy must be durable before the original is changed.
    RETURN_IF_ERROR(files_->SyncDirectory(options_.directory));
    kept.push_back(std::move(path));
  }
  for (const Offset base : plan_.beyond) {
    ASSIGN_OR_RETURN(std::string path,
                     KeepSegment(files_, options_.directory, base));
    ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                     files_->Open(path, env::OpenMode::kRead));
    ASSIGN_OR_RETURN(const int64_t size, file->Size());
    result_.report.cut_bytes += size;
    kept.push_back(std::move(path));
  }
  if (plan_.cut_file_bytes.has_value()) {
    RETURN_IF_ERROR(last->file()->Truncate(last->size()));
    RETURN_IF_ERROR(last->file()->Sync());
  }
  if (!kept.empty()) result_.report.cut_file = kept.front();
  names_changed_ = changed_ = true;
  ASSIGN_OR_RETURN(const LogFiles now,
                   ListLogFiles(files_, options_.directory));
  return BoundCutFiles(files_, options_.directory, now.cuts);
}

absl::Status Recovery::MakeScannedDurable() {
  std::string buffer;
  int64_t at = plan_.scanned.position;
  for (size_t i = plan_.scanned.first; i < plan_.segments.size(); ++i) {
    Segment& segment = *plan_.segments[i];
    const bool scanned = at < segment.size();
    while (plan_.found_point.has_value() && at < segment.size()) {
      buffer.resize(
          static_cast<size_t>(std::min(kRewriteBytes, segment.size() - at)));
      ASSIGN_OR_RETURN(const size_t got, segment.file()->ReadAt(
                                             at, buffer.size(), buffer.data()));
      const std::string_view parts[] = {
          std::string_view(buffer).substr(0, got)};
      RETURN_IF_ERROR(segment.file()->WriteAt(at, parts));
      at += static_cast<int64_t>(got);
      if (got == 0) break;
    }
    // After a process was killed, the page cache may contain a truncation that
    // is not on disk. Sync it, so that removed data does not return (S2).
    const bool is_last = i + 1 == plan_.segments.size();
    if (scanned || (is_last && !options_.clean)) {
      // Without a change between them, this sync and that of the directory can
      // be one (shared_syncs.h). SealAllButLast repeats a write that fails.
      if (is_last) segment.index().WritePending().IgnoreError();
      RETURN_IF_ERROR(segment.file()->Sync());
      names_changed_ = true;
      changed_ |= scanned;
    }
    at = 0;
  }
  return absl::OkStatus();
}

absl::Status Recovery::SealAllButLast() {
  for (size_t i = 0; i < plan_.segments.size(); ++i) {
    Segment& segment = *plan_.segments[i];
    if (i + 1 == plan_.segments.size()) {
      // The next flush writes the missing parts. A full disk must not prevent
      // the log from being opened.
      segment.index().WritePending().IgnoreError();
      break;
    }
    if (i < plan_.scanned.first && !plan_.rebuilt.contains(i)) continue;
    const absl::StatusOr<std::vector<std::shared_ptr<env::File>>> dirty =
        segment.Seal();
    // Its indexes remain in memory, and the next start rebuilds them again.
    if (CodeOf(dirty.status()) == ErrorCode::kDiskFull) continue;
    RETURN_IF_ERROR(dirty.status());
    for (const auto& file : *dirty) RETURN_IF_ERROR(file->Sync());
    names_changed_ = true;
  }
  return absl::OkStatus();
}

absl::Status Recovery::RemoveLeftovers() {
  std::vector<std::string> names = plan_.listing.leftovers;
  names.insert(names.end(), plan_.listing.orphans.begin(),
               plan_.listing.orphans.end());
  // Incomplete, or belonging to a removed end of the log.
  result_.snapshots = plan_.listing.snapshots;
  for (const Offset snapshot : useless_snapshots_) {
    names.push_back(FileName(snapshot, kSnapshotSuffix));
    std::erase(result_.snapshots, snapshot);
  }
  for (const std::string& name : names) {
    RETURN_IF_ERROR(RemoveIfPresent(files_, Path(name)));
  }
  for (const Offset base : plan_.obsolete) {
    RETURN_IF_ERROR(RemoveSegmentFiles(files_, options_.directory, base));
  }
  names_changed_ |= !names.empty() || !plan_.obsolete.empty();
  return absl::OkStatus();
}

absl::Status Recovery::BeginEmpty() {
  for (const auto& segment : plan_.segments) {
    RETURN_IF_ERROR(
        RemoveSegmentFiles(files_, options_.directory, segment->base()));
  }
  plan_.segments.clear();
  plan_.epochs = EpochHistory();
  result_.producers.Clear();
  ASSIGN_OR_RETURN(
      const auto first,
      ReadFirstProducers(files_, options_.directory, plan_.log_start));
  result_.producers.Restore(first, ProducerTimeMs(*options_.clock));
  result_.aborted.clear();
  result_.closed.clear();
  result_.indexed_end = plan_.log_start;
  ASSIGN_OR_RETURN(
      std::shared_ptr<Segment> segment,
      CreateSegment(files_, options_.directory, plan_.log_start, NowMs()));
  plan_.segments.push_back(std::move(segment));
  plan_.epochs_changed = true;
  names_changed_ = changed_ = true;
  return absl::OkStatus();
}

absl::Status Recovery::RecordMarks() {
  const int64_t round = plan_.found_point.has_value() ? plan_.found_point->round
                                                      : options_.first_round;
  const Segment& last = *result_.segments.back();
  result_.point = DurablePoint{round, last.next(), last.base(), last.size(),
                               last.index().mark()};
  std::optional<DurablePoint> point = result_.point;
  if (!plan_.found_point.has_value()) {
    RETURN_IF_ERROR(
        DurablePointFile::Create(files_, options_.directory, result_.point));
    // Already written. Writing it again would need another sync for each new
    // partition.
    point.reset();
    result_.is_new = true;
  }
  result_.marks = std::make_shared<DurabilityCheckpoints>(
      files_, options_.directory, round);
  const bool moved = changed_ || (plan_.found_point.has_value() &&
                                  plan_.found_point->end != result_.point.end);
  if (!moved && !plan_.epochs_changed && plan_.indexes_rebuilt == 0) {
    return absl::OkStatus();
  }
  const absl::Status replaced =
      result_.marks->Replace(point, result_.epochs.Format());
  if (CodeOf(replaced) != ErrorCode::kDiskFull) return replaced;
  result_.checkpoints_outdated = true;
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<RecoveredLog> Recover(const RecoveryOptions& options) {
  const absl::Duration begin = options.clock->Monotonic();
  RETURN_IF_ERROR(FinishSwaps(options.files, options.directory));
  if (options.opens_damaged) RETURN_IF_ERROR(MarkLostBytes(options));
  RecoveryScan scan(options.files, options.directory,
                    options.index_interval_bytes, options.clock->WallMs(),
                    options.offset_gaps, options.compacts,
                    options.opens_damaged);
  ASSIGN_OR_RETURN(RecoveryPlan plan, scan.Run());
  Recovery recovery(options, std::move(plan));
  ASSIGN_OR_RETURN(RecoveredLog recovered, recovery.Run());
  recovered.report.duration_ms =
      absl::ToInt64Milliseconds(options.clock->Monotonic() - begin);
  return recovered;
}

}  // namespace barnabas::log
