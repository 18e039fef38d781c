#include "storage/log/deleted_segments.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/log_files.h"
#include "storage/log/segment_swap.h"

namespace barnabas::log {
namespace {

// The files beside a segment that compaction does not replace with it. Removing
// even a small file may wait for the disk.
std::array<std::string, 2> CompanionPaths(const std::string& directory,
                                          Offset base) {
  return {JoinPath(directory, FileName(base, kSnapshotSuffix)),
          JoinPath(directory, FileName(base, kAbortedIndexSuffix))};
}

}  // namespace

DeletedSegments::DeletedSegments(env::FileSystem* files, std::string directory)
    : files_(files), directory_(std::move(directory)) {}

absl::Status DeletedSegments::Add(std::shared_ptr<Segment> segment,
                                  int64_t now_ms, int64_t delay_ms) {
  if (delay_ms <= 0) {
    return RemoveSegmentFiles(files_, directory_, segment->base());
  }
  const absl::Status renamed =
      SetSegmentAside(files_, directory_, segment->base());
  if (CodeOf(renamed) == ErrorCode::kDiskFull) {
    // A longer name may need a new block for the directory. Removing needs
    // none. Some files may have their new names already.
    RETURN_IF_ERROR(RemoveSetAside(files_, directory_, segment->base()));
    return RemoveSegmentFiles(files_, directory_, segment->base());
  }
  RETURN_IF_ERROR(renamed);
  // The caller removes those that keep their names, and gets the errors.
  for (const std::string& path : CompanionPaths(directory_, segment->base())) {
    if (files_->Exists(path))
      files_->Rename(path, path + std::string(kDeletedSuffix)).IgnoreError();
  }
  AddRenamed({std::move(segment)}, now_ms, delay_ms);
  return absl::OkStatus();
}

void DeletedSegments::AddRenamed(
    absl::Span<const std::shared_ptr<Segment>> segments, int64_t now_ms,
    int64_t delay_ms) {
  for (const std::shared_ptr<Segment>& segment : segments) {
    waiting_.push_back(Waiting{segment, now_ms, delay_ms});
  }
}

absl::AnyInvocable<void()> DeletedSegments::Take(int64_t now_ms) {
  // The clock may have been ahead.
  for (Waiting& each : waiting_)
    each.since_ms = std::min(each.since_ms, now_ms);
  std::vector<std::shared_ptr<Segment>> due;
  while (!waiting_.empty() &&
         (now_ms - waiting_.front().since_ms >= waiting_.front().delay_ms ||
          waiting_.size() > kWaitingMax)) {
    due.push_back(std::move(waiting_.front().segment));
    waiting_.pop_front();
  }
  if (due.empty()) return nullptr;
  // The task also closes the segments, because closing a deleted file takes the
  // most time.
  return [files = files_, directory = directory_,
          due = std::move(due)]() mutable {
    for (std::shared_ptr<Segment>& segment : due) {
      absl::Status removed = RemoveSetAside(files, directory, segment->base());
      for (std::string& path : CompanionPaths(directory, segment->base()))
        removed.Update(RemoveIfPresent(files, path.append(kDeletedSuffix)));
      LOG_IF(WARNING, !removed.ok())
          << "A deleted segment of " << directory
          << " is not removed before the next start: " << removed.message();
      segment.reset();
    }
  };
}

}  // namespace barnabas::log
