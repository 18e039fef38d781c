#include "storage/log/lost_start.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/log/aborted_index.h"
#include "storage/log/batch_walk.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/durable_point.h"
#include "storage/log/epoch_history.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/log_files.h"
#include "storage/log/offset_file.h"
#include "storage/log/producer_restore.h"
#include "storage/log/replacement_batches.h"

namespace barnabas::log {
namespace {

// Returns nullopt if the segment is empty, or begins with a damaged batch.
absl::StatusOr<std::optional<record::BatchHeader>> ReadFirstHeader(
    env::FileSystem* files, const std::string& folder, Offset base) {
  const std::string path = JoinPath(folder, FileName(base, kLogSuffix));
  // An interrupted compaction may have left only the replacement.
  if (!files->Exists(path)) return std::nullopt;
  ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                   files->Open(path, env::OpenMode::kRead));
  ASSIGN_OR_RETURN(const int64_t size, file->Size());
  const auto step = BatchWalk(file.get(), 0, size, WalkDepth::kHeaders,
                              record::kBatchHeaderBytes)
                        .Next();
  if (CodeOf(step.status()) == ErrorCode::kCorruptRecord) return std::nullopt;
  RETURN_IF_ERROR(step.status());
  if (!step->has_value()) return std::nullopt;
  return (*step)->header;
}

// After a crash, the durable point may lie in a lost segment. Recovery would
// then refuse the new segment of that name as too short, or the journal would
// write old batches into it.
absl::Status MovePointPastLoss(env::FileSystem* files,
                               const std::string& folder, Offset lost_end) {
  bool slot_lost = false;
  ASSIGN_OR_RETURN(const std::optional<DurablePoint> stored,
                   DurablePointFile::Read(files, folder, &slot_lost));
  if (!stored.has_value() || stored->segment_base >= lost_end)
    return absl::OkStatus();
  DurablePoint point;
  // The journal's entries for the later segments must still apply.
  point.round = stored->round + (slot_lost ? 1 : 0);
  point.end = point.segment_base = lost_end;
  return DurablePointFile::Create(files, folder, point);
}

// Removes the producer states within `lost`, because they may have open
// transactions whose markers are lost.
absl::Status RemoveLostProducers(env::FileSystem* files,
                                 const std::string& folder, OffsetRange lost) {
  ASSIGN_OR_RETURN(const LogFiles listing, ListLogFiles(files, folder));
  for (const Offset snapshot : listing.snapshots) {
    if (snapshot >= lost.end) break;
    RETURN_IF_ERROR(RemoveIfPresent(
        files, JoinPath(folder, FileName(snapshot, kSnapshotSuffix))));
  }
  ASSIGN_OR_RETURN(const auto first,
                   ReadFirstProducers(files, folder, lost.begin));
  if (first.empty()) return absl::OkStatus();
  return WriteFirstProducers(files, folder, lost.begin, {});
}

// A follower whose log ends among the lost offsets would miss their tombstones
// and markers. With this floor, it copies the whole log again.
absl::Status RaiseTombstoneFloor(env::FileSystem* files,
                                 const std::string& folder, Offset lost_end) {
  auto floor = ReadOffsetFile(files, folder, kTombstoneFloorFileName);
  // Recovery then assumes the highest floor.
  if (CodeOf(floor.status()) == ErrorCode::kCorruptLog) return absl::OkStatus();
  RETURN_IF_ERROR(floor.status());
  if (!floor->has_value()) {
    floor = ReadOffsetFile(files, folder, kCleanEndFileName);
    if (CodeOf(floor.status()) != ErrorCode::kCorruptLog)
      RETURN_IF_ERROR(floor.status());
  }
  if (floor.value_or(std::nullopt) >= lost_end) return absl::OkStatus();
  return WriteOffsetFile(files, folder, kTombstoneFloorFileName, lost_end);
}

// Writes segments without records for `lost`. It begins with the last one, so
// that it can be repeated after an interruption.
absl::Status FillLostOffsets(env::FileSystem* files, const std::string& folder,
                             OffsetRange lost, int64_t now_ms) {
  RETURN_IF_ERROR(MovePointPastLoss(files, folder, lost.end));
  RETURN_IF_ERROR(RemoveLostProducers(files, folder, lost));
  RETURN_IF_ERROR(RaiseTombstoneFloor(files, folder, lost.end));
  ASSIGN_OR_RETURN(const EpochHistory epochs, ReadStoredEpochs(files, folder));
  ASSIGN_OR_RETURN(const std::optional<record::BatchHeader> next,
                   ReadFirstHeader(files, folder, lost.end));
  LeaderEpoch epoch = next.has_value() ? next->leader_epoch : LeaderEpoch(0);
  // Retention then moves the log start only when the next batch has expired.
  const int64_t timestamp_ms = next.has_value() && next->max_timestamp_ms >= 0
                                   ? next->max_timestamp_ms
                                   : now_ms;
  while (!lost.Empty()) {
    // The offsets within a segment have 32 bits.
    Offset base = std::max(lost.begin, lost.end.Plus(-kMirroredOffsetsMax));
    for (const EpochHistory::Entry& entry : epochs.entries()) {
      if (entry.start >= lost.end) break;
      base = std::max(base, entry.start);
      epoch = entry.epoch;
    }
    // The indexes of the lost segment may still exist.
    RETURN_IF_ERROR(RemoveSegmentFiles(files, folder, base));
    RETURN_IF_ERROR(files->SyncDirectory(folder));
    // Without this file, the indexes of the later segments would not be used.
    RETURN_IF_ERROR(
        ReplaceFile(files, folder, FileName(base, kAbortedIndexSuffix),
                    EncodeAborted({{}, lost.end, OwnerOf(folder)})));
    RETURN_IF_ERROR(
        ReplaceFile(files, folder, FileName(base, kLogSuffix),
                    BuildEmptyBatch({base, lost.end}, epoch, timestamp_ms)));
    lost.end = base;
  }
  return absl::OkStatus();
}

}  // namespace

Offset LostStartMax(bool is_internal_topic, Offset remote_end) {
  // No mirror copies an internal topic, and coordinators must see its loss.
  if (is_internal_topic) return Offset(std::numeric_limits<int64_t>::max());
  // Batches without records must not hide the records in the object store.
  return remote_end;
}

absl::StatusOr<std::optional<Offset>> StartOfStoredEpochs(
    env::FileSystem* files, const std::string& folder) {
  ASSIGN_OR_RETURN(const EpochHistory epochs, ReadStoredEpochs(files, folder));
  if (epochs.entries().empty()) return std::nullopt;
  return epochs.entries().front().start;
}

absl::Status GiveUpLostStart(env::FileSystem* files, const std::string& folder,
                             OffsetRange lost, Offset start_max,
                             int64_t now_ms) {
  CHECK(!lost.Empty()) << "the log has lost its first segment";
  const Offset start = std::clamp(start_max, lost.begin, lost.end);
  if (start < lost.end)
    RETURN_IF_ERROR(FillLostOffsets(files, folder, {start, lost.end}, now_ms));
  if (start == lost.begin) return absl::OkStatus();
  return WriteOffsetFile(files, folder, kLogStartFileName, start);
}

}  // namespace barnabas::log
