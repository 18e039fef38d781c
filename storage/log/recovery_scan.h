// RecoveryScan: examines a log's directory without changing it.
//
// This is the first half of opening a log. It reads the small files, opens the
// segments, checks every batch above the durable point, and decides what to
// keep. Recover (recovery.h) then carries out the plan. Kept segments have no
// gaps between them and include everything up to the durable point (S1).
//
// Errors: CORRUPT_LOG with file and position for damage at or below the durable
// point (S3); errors of the disk. A batch that cannot be read because of a disk
// error is not removed.
#ifndef BARNABAS_STORAGE_LOG_RECOVERY_SCAN_H_
#define BARNABAS_STORAGE_LOG_RECOVERY_SCAN_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "storage/env/file.h"
#include "storage/log/durable_point.h"
#include "storage/log/epoch_history.h"
#include "storage/log/log_files.h"
#include "storage/log/segment_list.h"

namespace barnabas::log {

struct RecoveryPlan {
  LogFiles listing;
  Offset log_start;
  // The segments to keep. The last one is active; those below the durable point
  // are sealed.
  SegmentList segments;
  // Base offsets of segments below the log start.
  std::vector<Offset> obsolete;
  // Base offsets of segments after the first invalid batch.
  std::vector<Offset> beyond;
  // The valid size of the last kept segment, if its end is invalid.
  std::optional<int64_t> cut_file_bytes;
  // Why data is removed. Empty if none is.
  std::string cut_reason;

  // The durable point, or nullopt if there is no file.
  std::optional<DurablePoint> found_point;
  // The log was compacted, so there may be gaps between offsets.
  bool compacted = false;
  // Everything from this offset on was checked.
  Offset trusted_end;
  // The checked part: segments[first] from `position` on, and all later
  // segments.
  struct Scanned {
    size_t first = 0;
    int64_t position = 0;
    int64_t bytes = 0;
  };
  Scanned scanned;

  EpochHistory epochs;
  bool epochs_changed = false;
  // Sealed segments below the durable point whose indexes must be rebuilt.
  std::set<size_t> rebuilt;
  int32_t indexes_rebuilt = 0;

  Offset end() const {
    return segments.empty() ? log_start : segments.back()->next();
  }
};

class RecoveryScan {
 public:
  // `offset_gaps` and `opens_damaged` are those of LogConfig. `compacts` says
  // that the topic is compacted.
  RecoveryScan(env::FileSystem* files, std::string directory,
               int64_t index_interval_bytes, int64_t now_ms, bool offset_gaps,
               bool compacts = false, bool opens_damaged = false);

  absl::StatusOr<RecoveryPlan> Run();

 private:
  absl::Status ReadCheckpoints();
  // Determines the segments below the log start, and sets point_.
  absl::Status ChooseSegments();
  absl::Status OpenTrusted(size_t i);
  // Checks the indexes of a sealed segment. Returns the last time entry if they
  // are valid.
  absl::StatusOr<TimeEntry> CheckSealed(const Segment& segment, int64_t size,
                                        Offset next) const;
  // Rebuilds the indexes of the durable bytes [0, size), which end at `next`.
  // Returns false if it has accepted damage.
  absl::StatusOr<bool> AdoptDurable(Segment* segment, int64_t size,
                                    Offset next) const;
  absl::Status OpenAtPoint(Segment* segment);
  absl::Status CheckTail(const Segment& segment) const;
  absl::Status ScanFrom(size_t i);
  // Returns whether the segment is valid to its end.
  absl::StatusOr<bool> ScanSegment(Segment* segment);
  absl::Status RestoreEpochs();
  absl::StatusOr<bool> EpochsMatch(const EpochHistory& history) const;
  // Returns the header of the batch that contains `offset`.
  absl::StatusOr<record::BatchHeader> HeaderOf(Offset offset) const;
  absl::StatusOr<std::shared_ptr<Segment>> Open(Offset base) const;

  // Constant after construction.
  env::FileSystem* const files_;
  const std::string directory_;
  const int64_t index_interval_bytes_;
  const int64_t now_ms_;
  const bool offset_gaps_;
  const bool opens_damaged_;
  // The topic is compacted, or the scan has met a gap.
  bool expects_gaps_;

  // State.
  RecoveryPlan plan_;
  DurablePoint point_;
  std::optional<EpochHistory> stored_epochs_;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_RECOVERY_SCAN_H_
