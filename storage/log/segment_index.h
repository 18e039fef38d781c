// SegmentIndex: the offset index and the time index of a segment.
//
// Add processes each batch and adds index entries at the same points as Kafka:
// when more than `interval` bytes lie between the last indexed batch and this
// one. Mark describes the state of both indexes. It is stored with the durable
// point, so that recovery knows whether the files are valid.
//
// One writer; Find* and max are thread-safe. Errors: those of EntryFile. An
// entry points to the first byte of a batch (L4). An entry of the time index
// contains the largest timestamp of all batches before it was added.
#ifndef BARNABAS_STORAGE_LOG_SEGMENT_INDEX_H_
#define BARNABAS_STORAGE_LOG_SEGMENT_INDEX_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "proto/types/offsets.h"
#include "storage/env/file.h"
#include "storage/log/offset_index.h"
#include "storage/log/time_index.h"
#include "storage/record/batch_header.h"

namespace barnabas::log {

// State of the indexes at one moment.
struct IndexMark {
  EntryFile::Extent offsets;
  EntryFile::Extent times;
  // The largest timestamp of the segment, and the offset where it was reached.
  TimeEntry max;

  bool operator==(const IndexMark&) const = default;
};

class SegmentIndex {
 public:
  // `state` is added to the file names, for a segment that is being written.
  SegmentIndex(env::FileSystem* files, const std::string& directory,
               Offset base, std::string_view state = "");

  // Starts without batches. Changes no file.
  void Reset();
  // Loads the state of `mark`. CORRUPT_LOG if the files differ.
  absl::Status Load(const IndexMark& mark);
  // Loads all valid entries below `position` and `end`. Returns the last one,
  // after whose batch the caller continues adding. If there is none or the
  // files are not valid, resets the index and returns nullopt.
  std::optional<OffsetEntry> LoadBelow(int64_t position, Offset end);
  // For a sealed segment.
  void OpenSealed(const TimeEntry& max);

  // Measures the distance to the next entry from `position`, as Kafka does
  // after opening a log.
  void CountFrom(int64_t position) { indexed_position_ = position; }
  // Processes the batch at `position`.
  void Add(const record::BatchHeader& header, int64_t position,
           int64_t interval_bytes);
  // Whether an index of `index_bytes` bytes is full.
  bool IsFull(int64_t index_bytes) const;
  // Writes all changes to the files, without a sync.
  absl::Status WritePending();
  // Adds the last time entry of a segment.
  void NoteEnd();
  // Calls NoteEnd and WritePending, and seals the index. Returns the files,
  // which must be synced.
  absl::StatusOr<std::vector<std::shared_ptr<env::File>>> Seal();
  IndexMark mark() const;

  // Returns the last entry up to an offset and a position, by default the very
  // last one.
  absl::StatusOr<std::optional<OffsetEntry>> FindOffset(
      Offset offset = Offset(INT64_MAX), int64_t position = INT64_MAX) const {
    return offsets_.Find(offset, position);
  }
  absl::StatusOr<std::optional<TimeEntry>> FindTime(
      int64_t timestamp_ms = INT64_MAX) const {
    return times_.Find(timestamp_ms);
  }
  TimeEntry max() const ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  void SetMax(const TimeEntry& max) ABSL_LOCKS_EXCLUDED(mutex_);

  OffsetIndex offsets_;
  TimeIndex times_;

  // State of the writer: the position from which the distance to the next entry
  // counts.
  int64_t indexed_position_ = 0;

  // What readers see.
  mutable absl::Mutex mutex_;
  TimeEntry max_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_SEGMENT_INDEX_H_
