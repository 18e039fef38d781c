// ProducerSnapshots: the producer snapshots of a log.
//
// It writes a snapshot when a segment is closed, when the log is closed, and
// every kSnapshotIntervalBytes. It keeps one per segment and the two latest;
// none is above the log end. If a snapshot cannot be written, Take returns
// nullptr and recovery reads more of the log. Used by the log's writer.
#ifndef BARNABAS_STORAGE_LOG_PRODUCER_SNAPSHOTS_H_
#define BARNABAS_STORAGE_LOG_PRODUCER_SNAPSHOTS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "storage/env/file.h"
#include "storage/log/producer_restore.h"
#include "storage/log/producer_window.h"
#include "storage/log/segment_list.h"
#include "storage/log/spare_space.h"

namespace barnabas::log {

class ProducerSnapshots {
 public:
  // `offsets` contains the existing snapshots, ascending.
  ProducerSnapshots(env::FileSystem* files, std::string directory,
                    std::vector<Offset> offsets);

  void NoteAppended(int64_t bytes) { appended_bytes_ += bytes; }
  // Whether enough was appended since the last snapshot.
  bool IsDue() const;

  // Writes a snapshot at `end` and removes old ones. Returns the file, which
  // must be synced, or nullptr if it could not be written.
  std::shared_ptr<env::File> Take(const ProducerWindow& window, Offset end,
                                  const SegmentList& segments);

  // Returns the producer state at the end of `segments`.
  absl::StatusOr<RestoredProducers> Restore(const SegmentList& segments,
                                            Offset tombstone_floor,
                                            int64_t now_ms) const;

  // Only the snapshot at the base of `segments[first]` keeps the producers of
  // the earlier segments after their removal. Returns a task, for any thread,
  // that makes it durable. A crash or a full disk may have left none, and the
  // task then computes it. `spare` may be null.
  absl::AnyInvocable<absl::Status()> PrepareRemoval(SegmentList segments,
                                                    size_t first,
                                                    Offset tombstone_floor,
                                                    int64_t now_ms,
                                                    SpareSpace* spare);

  // Gives the `.cleaned` file of a snapshot its name.
  absl::Status AdoptCleaned(Offset offset);
  // Tells the snapshots, durably, about the aborted transactions of earlier
  // records. With `first_abort`, all of them get that one.
  absl::Status Amend(const AbortedList& aborted,
                     std::optional<Offset> first_abort);

  // Remove the snapshots below or above `offset`.
  absl::Status RemoveBelow(Offset offset);
  absl::Status RemoveAbove(Offset offset);

 private:
  absl::Status Remove(Offset offset);

  // Constant after construction.
  env::FileSystem* const files_;
  const std::string directory_;

  // State, ascending.
  std::vector<Offset> offsets_;
  int64_t appended_bytes_ = 0;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_PRODUCER_SNAPSHOTS_H_
