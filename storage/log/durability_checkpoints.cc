#include "storage/log/durability_checkpoints.h"

#include <algorithm>
#include <utility>

#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/format.h"
#include "storage/log/offset_file.h"

namespace barnabas::log {
namespace {

std::pair<Offset, Offset> PlaceOf(const DurablePoint& point) {
  return {point.end, point.segment_base};
}

}  // namespace

DurabilityCheckpoints::DurabilityCheckpoints(env::FileSystem* files,
                                             std::string directory,
                                             int64_t round)
    : files_(files),
      directory_(std::move(directory)),
      stored_round_(round),
      point_(files, directory_, round) {}

absl::Status DurabilityCheckpoints::NoteStored(const absl::Status& written) {
  if (written.ok()) stored_round_ = point_.round();
  return written;
}

absl::Status DurabilityCheckpoints::RewritePoint(
    std::optional<int64_t> journal_era) {
  absl::MutexLock lock(&mutex_);
  RETURN_IF_ERROR(failed_sync_);
  ASSIGN_OR_RETURN(const std::optional<DurablePoint> point,
                   DurablePointFile::Read(files_, directory_));
  // Nothing is replayed into a folder without this file.
  if (!point.has_value()) return absl::OkStatus();
  if (journal_era.has_value()) point_.SetEra(*journal_era);
  return NoteStored(point_.WriteBoth(*point));
}

int64_t DurabilityCheckpoints::era() const {
  absl::MutexLock lock(&mutex_);
  return era_;
}

absl::StatusOr<bool> DurabilityCheckpoints::Record(
    int64_t era, const std::optional<DurablePoint>& point,
    const std::optional<std::string>& epochs) {
  absl::MutexLock lock(&mutex_);
  RETURN_IF_ERROR(failed_sync_);
  if (era != era_) return false;
  bool recorded = true;
  if (epochs.has_value()) {
    const absl::Status status =
        ReplaceFile(files_, directory_, kEpochFileName, *epochs);
    recorded = status.ok();
    if (!recorded && !IsTemporary(status)) return status;
  }
  // An older point may refer to files that were replaced.
  if (!point.has_value() || PlaceOf(*point) < raised_) return recorded;
  const absl::Status written = NoteStored(point_.Write(*point));
  // Without a free descriptor, nothing was changed. The next round writes a
  // newer point, and until then recovery only reads more.
  if (CodeOf(written) == ErrorCode::kLimitExceeded) return recorded;
  RETURN_IF_ERROR(written);
  return recorded;
}

void DurabilityCheckpoints::NoteFailedSync(const absl::Status& why) {
  absl::MutexLock lock(&mutex_);
  // With the code of a full disk, callers would try again.
  failed_sync_.Update(
      MakeError(ErrorCode::kStorageError, std::string(why.message())));
}

absl::Status DurabilityCheckpoints::failed_sync() const {
  absl::MutexLock lock(&mutex_);
  return failed_sync_;
}

absl::StatusOr<bool> DurabilityCheckpoints::Raise(int64_t era,
                                                  const DurablePoint& point) {
  absl::MutexLock lock(&mutex_);
  RETURN_IF_ERROR(failed_sync_);
  if (era != era_) return false;
  if (PlaceOf(point) < raised_) return true;
  // With an older point, the journal would be replayed into replaced segments.
  RETURN_IF_ERROR(NoteStored(point_.WriteBoth(point)));
  raised_ = PlaceOf(point);
  return true;
}

absl::StatusOr<bool> DurabilityCheckpoints::RecordCleanEnd(int64_t era,
                                                           Offset end) {
  return RecordOffset(era, kCleanEndFileName, end);
}

absl::StatusOr<bool> DurabilityCheckpoints::RecordTombstoneFloor(int64_t era,
                                                                 Offset floor) {
  return RecordOffset(era, kTombstoneFloorFileName, floor);
}

absl::StatusOr<bool> DurabilityCheckpoints::RecordOffset(int64_t era,
                                                         std::string_view name,
                                                         Offset offset) {
  absl::MutexLock lock(&mutex_);
  if (era != era_) return false;
  RETURN_IF_ERROR(WriteOffsetFile(files_, directory_, name, offset));
  return true;
}

absl::Status DurabilityCheckpoints::Replace(
    const std::optional<DurablePoint>& point, const std::string& epochs,
    bool lowers) {
  absl::MutexLock lock(&mutex_);
  RETURN_IF_ERROR(failed_sync_);
  ++era_;
  // Data after the cut no longer exists, and files before it were not replaced.
  if (point.has_value()) raised_ = std::min(raised_, PlaceOf(*point));
  RETURN_IF_ERROR(
      ReplaceFileIfDifferent(files_, directory_, kEpochFileName, epochs));
  if (!point.has_value()) return absl::OkStatus();
  return NoteStored(lowers ? point_.WriteBoth(*point) : point_.Write(*point));
}

}  // namespace barnabas::log
