#include "storage/log/flush_tracker.h"

#include <utility>

#include "proto/types/status_macros.h"

namespace barnabas::log {

FlushTracker::FlushTracker(env::FileSystem* files, std::string directory,
                           std::shared_ptr<DurabilityCheckpoints> marks,
                           const DurablePoint& point)
    : files_(files),
      directory_(std::move(directory)),
      marks_(std::move(marks)),
      point_(point) {}

void FlushTracker::AddDirty(std::vector<std::shared_ptr<env::File>> files,
                            Offset base) {
  for (std::shared_ptr<env::File>& file : files) {
    dirty_.push_back(DirtyFile{std::move(file), base});
  }
}

void FlushTracker::Forget(const SegmentList& removed) {
  for (const std::shared_ptr<Segment>& segment : removed) {
    std::erase_if(dirty_, [&segment](const DirtyFile& dirty) {
      return dirty.base == segment->base();
    });
  }
}

std::unique_ptr<FlushRound> FlushTracker::Start(
    const DurablePoint& end, std::shared_ptr<env::File> active,
    const EpochHistory& epochs, Kind kind) {
  FlushRound::Work work;
  work.background = kind.background;
  work.point = end;
  work.bytes = unsynced_bytes_;
  for (DirtyFile& dirty : std::exchange(dirty_, {})) {
    work.dirty.push_back(std::move(dirty.file));
  }
  work.dirty.push_back(std::move(active));
  under_way_ = work.dirty;
  work.names_changed = std::exchange(names_changed_, false);
  work.directory = directory_;
  work.files = files_;
  work.marks = marks_;
  work.era = marks_->era();
  if (!kind.stores_own_point) work.before = point_;
  if (epochs_changed_) work.epochs = epochs.Format();
  epochs_changed_ = false;
  in_flight_ = true;
  return std::make_unique<FlushRound>(std::move(work));
}

void FlushTracker::Finish(const FlushRound& round) {
  in_flight_ = false;
  under_way_.clear();
  const FlushRound::Work& work = round.work();
  if (work.epochs.has_value() && !round.epochs_recorded()) {
    epochs_changed_ = true;
  }
  if (work.era != marks_->era()) return;
  // SyncAll may have synced more in the meantime.
  if (work.point.end <= point_.end) return;
  point_ = work.point;
  unsynced_bytes_ -= work.bytes;
}

absl::Status FlushTracker::SyncAll(const DurablePoint& end, env::File* active) {
  // The round in progress may not have synced its files yet.
  for (const auto& file : under_way_) RETURN_IF_ERROR(file->Sync());
  for (const DirtyFile& dirty : std::exchange(dirty_, {})) {
    RETURN_IF_ERROR(dirty.file->Sync());
  }
  RETURN_IF_ERROR(active->Sync());
  if (names_changed_ || in_flight_) {
    RETURN_IF_ERROR(files_->SyncDirectory(directory_));
  }
  names_changed_ = false;
  point_ = end;
  unsynced_bytes_ = 0;
  return absl::OkStatus();
}

}  // namespace barnabas::log
