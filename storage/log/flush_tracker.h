// FlushTracker: tracks the written and unsynced files of a log.
//
// It collects changed files between two flush rounds, creates the rounds, and
// keeps the durable point of the last successful one, which is never above what
// was synced. There is at most one round at a time. Used by the log's writer.
// Errors of SyncAll are those of the files.
#ifndef BARNABAS_STORAGE_LOG_FLUSH_TRACKER_H_
#define BARNABAS_STORAGE_LOG_FLUSH_TRACKER_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "proto/types/offsets.h"
#include "storage/env/file.h"
#include "storage/log/durability_checkpoints.h"
#include "storage/log/durable_point.h"
#include "storage/log/epoch_history.h"
#include "storage/log/flush_round.h"
#include "storage/log/segment_list.h"

namespace barnabas::log {

class FlushTracker {
 public:
  FlushTracker(env::FileSystem* files, std::string directory,
               std::shared_ptr<DurabilityCheckpoints> marks,
               const DurablePoint& point);

  // Adds changed files other than that of the active segment. `base` is that of
  // the sealed segment to which they belong, if any.
  void AddDirty(std::vector<std::shared_ptr<env::File>> files,
                Offset base = kNoOffset);
  // Closes the files of removed segments. Otherwise they would occupy disk
  // space until the next round, which begins only after an append.
  void Forget(const SegmentList& removed);
  void NoteNamesChanged() { names_changed_ = true; }
  void NoteEpochsChanged() { epochs_changed_ = true; }
  void NoteAppended(int64_t bytes) { unsynced_bytes_ += bytes; }

  bool in_flight() const { return in_flight_; }
  const DurablePoint& point() const { return point_; }
  DurabilityCheckpoints& marks() { return *marks_; }
  const std::shared_ptr<DurabilityCheckpoints>& shared_marks() const {
    return marks_;
  }

  struct Kind {
    // No acknowledgement waits for the round.
    bool background = false;
    // The next round may be far away, so this one stores its own point.
    bool stores_own_point = false;
  };
  // Starts the round that makes everything up to `end` durable.
  std::unique_ptr<FlushRound> Start(const DurablePoint& end,
                                    std::shared_ptr<env::File> active,
                                    const EpochHistory& epochs, Kind kind);
  // Completes a successful round. A round from before a truncation changes
  // nothing.
  void Finish(const FlushRound& round);
  // The running round failed.
  void Abandon() { in_flight_ = false; }

  // Syncs everything immediately. The durable point is then `end`.
  absl::Status SyncAll(const DurablePoint& end, env::File* active);

 private:
  // Constant after construction.
  env::FileSystem* const files_;
  const std::string directory_;
  const std::shared_ptr<DurabilityCheckpoints> marks_;

  // State.
  DurablePoint point_;
  struct DirtyFile {
    std::shared_ptr<env::File> file;
    Offset base;
  };
  std::vector<DirtyFile> dirty_;
  // Files of the running round.
  std::vector<std::shared_ptr<env::File>> under_way_;
  bool names_changed_ = false;
  bool epochs_changed_ = false;
  bool in_flight_ = false;
  int64_t unsynced_bytes_ = 0;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_FLUSH_TRACKER_H_
