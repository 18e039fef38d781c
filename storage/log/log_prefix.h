// LogPrefix: batches that will precede the first batch of a log.
//
// LogMaintenance::StartPrefix creates it. One thread at a time then adds the
// batches in order, which blocks. They are written to files with the suffix
// `.cleaned`, so the log does not change until LogMaintenance::Prepend.
//
// Errors: those of the files; CORRUPT_RECORD for a damaged batch;
// INVALID_RECORD if the batches do not lead to the first batch of the log.
#ifndef BARNABAS_STORAGE_LOG_LOG_PREFIX_H_
#define BARNABAS_STORAGE_LOG_LOG_PREFIX_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "storage/log/aborted_index.h"
#include "storage/log/epoch_history.h"
#include "storage/log/log_config.h"
#include "storage/log/producer_window.h"
#include "storage/log/segment.h"
#include "storage/record/batch_reader.h"

namespace barnabas::log {

class LogPrefix {
 public:
  struct Work {
    env::FileSystem* files = nullptr;
    std::string directory;
    LogConfig config;
    int64_t now_ms = 0;
    // The new log start and the present one.
    OffsetRange range;
    // The first segment of the log. It may have batches below the log start.
    std::shared_ptr<Segment> first;
    // This is the epoch at the log start, or INT32_MAX if the log is empty.
    LeaderEpoch first_epoch;
    std::optional<Offset> first_abort;
  };
  // A closed and synced segment.
  struct Part {
    Segment::Extent extent;
    TimeEntry max;
    Segment::Age age;
  };

  explicit LogPrefix(Work work)
      : work_(std::move(work)), next_(work_.range.begin) {}

  // `batches` must begin with the one that has next(). Those of the log are
  // ignored. `aborted` must name their aborted transactions.
  absl::Status Add(std::string_view batches, const AbortedList& aborted);
  Offset next() const { return next_; }
  // Whether all batches were added and are durable.
  bool IsComplete() const { return complete_; }
  // Removes the files that Prepend has not taken.
  absl::Status Abandon();

  // Prepend uses the methods below.
  const Work& work() const { return work_; }
  const std::vector<Part>& parts() const { return parts_; }
  const std::vector<Offset>& snapshots() const { return snapshots_; }
  const EpochHistory& epochs() const { return epochs_; }
  AbortedList Aborted() const;

 private:
  absl::Status AddBatch(const record::BatchView& batch);
  absl::Status Append(const record::BatchHeader& header,
                      std::string_view bytes);
  // Checks its batches below the log start, and adds their epochs.
  absl::Status CheckFirstSegment();
  absl::Status CloseSegment();
  absl::Status WriteSnapshots();
  absl::Status WriteSnapshotAt(Offset offset,
                               const std::vector<ProducerEntry>& producers);

  const Work work_;

  Offset next_;
  bool complete_ = false;
  std::shared_ptr<Segment> open_;
  // The segments with these base offsets may have files.
  std::vector<Offset> bases_;
  std::vector<Part> parts_;
  std::vector<Offset> snapshots_;
  EpochHistory epochs_;
  // The first offsets, by marker and producer.
  std::map<std::pair<Offset, ProducerId>, Offset> aborted_;
  // These producers have a batch in the new segments.
  std::set<ProducerId> producers_;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_LOG_PREFIX_H_
