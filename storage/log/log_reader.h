// LogReader: reads batches from a snapshot of a log's segments.
//
// It finds them by offset (ReadBatches) and timestamp (FindTime). Bytes go
// directly from the file to the caller's memory; only headers are examined, and
// the receiver checks checksums and records. The result contains complete
// batches below `end`, in order. Their offsets and epochs, which no checksum
// covers, agree with the neighbouring batches and the epoch history.
// CheckBatches and ReadRange check the checksums as well.
//
// There can be any number of readers, also during appends. The owner's lock
// prevents truncation during a read.
//
// Errors: OFFSET_OUT_OF_RANGE with the valid range; CORRUPT_RECORD with file
// and position; those of the file.
#ifndef BARNABAS_STORAGE_LOG_LOG_READER_H_
#define BARNABAS_STORAGE_LOG_LOG_READER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "storage/log/epoch_history.h"
#include "storage/log/partition_log.h"
#include "storage/log/segment_list.h"

namespace barnabas::log {

// Returns OFFSET_OUT_OF_RANGE with the range of the log.
absl::Status OutOfRange(Offset offset, const PartitionLog::Facts& facts);

// Returns the batches of `read` before the first one with a wrong checksum.
// `from` is the offset at which it began.
ReadOutcome IntactPart(const ReadOutcome& read, Offset from);

class LogReader {
 public:
  // The part of the log that a reader may see: [start, end) of `segments`.
  // `era` counts truncations.
  struct Snapshot {
    std::shared_ptr<const SegmentList> segments;
    Offset start;
    Offset end;
    int64_t era = 0;
    std::shared_ptr<const EpochHistory> epochs =
        std::make_shared<const EpochHistory>();
    // May be null.
    std::shared_ptr<const AbortedIndex> aborted = nullptr;
  };

  // Returns the end of the readable part. `from` must be in it.
  static absl::StatusOr<Offset> ReadableEnd(const PartitionLog::Facts& facts,
                                            Offset from,
                                            std::string_view directory);

  explicit LogReader(Snapshot snapshot) : snapshot_(std::move(snapshot)) {}

  // Like PartitionLog::Read. `end` may be above the end of the snapshot.
  absl::StatusOr<ReadOutcome> ReadBatches(
      Offset from, Offset end, int64_t bytes_max, ReadCursor* cursor,
      absl::FunctionRef<char*(size_t)> allocate) const;

  // Like PartitionLog::ReadRange. The caller sets the truncations of a range.
  absl::StatusOr<RangeOutcome> ReadRange(
      Offset from, Offset end, const RangeLimits& limits, ReadCursor* cursor,
      absl::FunctionRef<char*(size_t)> allocate) const;

  // Like PartitionLog::Check.
  absl::StatusOr<CheckOutcome> CheckBatches(const CheckRequest& request,
                                            ReadCursor* cursor) const;

  absl::StatusOr<std::optional<PartitionLog::TimeMatch>> FindTime(
      int64_t timestamp_ms) const;
  absl::StatusOr<std::optional<PartitionLog::TimeMatch>> FindTime(
      LargestTime) const;

  // Like PartitionLog::MayHaveRecords, for the whole snapshot.
  absl::StatusOr<bool> MayHaveRecords() const;

 private:
  // Position of a batch in a segment.
  struct Place {
    const Segment* segment = nullptr;
    int64_t position = 0;
    // The previous batch ends at the wanted offset, so this one must not begin
    // below it.
    bool follows = false;
  };
  // Complete batches, and the position after them.
  struct Filled {
    std::string_view bytes;
    Offset next;
  };

  // `cursor` may be null.
  absl::StatusOr<Place> PlaceOf(Offset from, const ReadCursor* cursor) const;
  // Moves `cursor` past the `size` bytes at `place`, which end before `next`.
  void Advance(const Place& place, int64_t size, Offset next,
               ReadCursor* cursor) const;
  std::optional<Place> PlaceAt(const ReadCursor& cursor) const;
  // Returns what is wrong with the offsets of the batch at `place`, which
  // should contain or follow offset `next`, or an empty text. `after` contains
  // the bytes after the batch, as far as they were read.
  std::string_view FaultOfOffsets(const Place& place,
                                  const record::BatchHeader& header,
                                  Offset next, std::string_view after) const;
  // The same for its leader epoch.
  std::string_view FaultOfEpoch(const record::BatchHeader& header) const;
  // Checks batches from `place` on, up to the end of its segment or the limits
  // of `request`, and moves `place`. `batches` counts them.
  absl::Status CheckSegment(const CheckRequest& request, Place* place,
                            int64_t* batches, CheckOutcome* outcome) const;
  // Returns the size of the complete batches below `end` within `wanted` bytes,
  // or that of the first one if it is larger. Returns `wanted` if the batches
  // are many and small.
  absl::StatusOr<int64_t> WholeBatches(const Segment& segment, int64_t position,
                                       int64_t wanted, Offset end) const;
  absl::StatusOr<Filled> Fill(const Place& place, Offset from, Offset end,
                              int64_t bytes_max,
                              absl::FunctionRef<char*(size_t)> allocate) const;
  absl::StatusOr<std::optional<PartitionLog::TimeMatch>> FindTimeIn(
      const Segment& segment, int64_t timestamp_ms) const;
  absl::StatusOr<std::optional<PartitionLog::TimeMatch>> FindMaxIn(
      const Segment& segment) const;
  // Selects a record of the batch at `position`, not below the log start.
  enum class Pick { kFirstAtOrAfter, kLargest };
  absl::StatusOr<std::optional<PartitionLog::TimeMatch>> PickRecord(
      const Segment& segment, const record::BatchHeader& header,
      int64_t position, Pick pick, int64_t timestamp_ms) const;

  const Snapshot snapshot_;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_LOG_READER_H_
