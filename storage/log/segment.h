// Segment: a .log file and its indexes.
//
// It contains complete batches, beginning with offset `base`. The last segment
// of a log is active and grows; the others are sealed. [0, size) contains
// complete batches; data after it was never acknowledged.
//
// One writer calls Append, RollBack, Adopt, Resume and Seal. Locate, size,
// next, file and index lookups are thread-safe. Deleting the file does not
// affect readers that hold the Segment.
//
// Errors: those of env::File; CORRUPT_RECORD if the file contains no valid
// batch. After a failed Append, call RollBack; if that fails too, nothing may
// be appended any more.
#ifndef BARNABAS_STORAGE_LOG_SEGMENT_H_
#define BARNABAS_STORAGE_LOG_SEGMENT_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "proto/types/offsets.h"
#include "storage/env/file.h"
#include "storage/log/buffered_file.h"
#include "storage/log/segment_index.h"
#include "storage/log/trusted_bytes.h"
#include "storage/record/batch_header.h"

namespace barnabas::log {

// 2000-01-01. An earlier timestamp does not show when a record was written: it
// is in seconds, absent (-1), or the time of a historic event. For such
// records, retention, compaction and segment ages use the time at which the
// broker wrote them.
inline constexpr int64_t kWriteTimeMsMin = 946'684'800'000;

class Segment {
 public:
  // Size and end offset of a segment.
  struct Extent {
    Offset base;
    int64_t size = 0;
    Offset next;
  };

  // Uses an open .log file without reading it. size() is 0 until batches are
  // adopted or the extent is set.
  Segment(env::FileSystem* files, const std::string& directory, Offset base,
          int64_t now_ms, std::shared_ptr<env::File> file,
          std::string_view state = "");

  // Writes a batch, given as consecutive parts, after the last one. Reserves
  // blocks in advance up to the size `reserve_bytes_max`; none if it is 0.
  // With `buffers`, the batch may wait in memory (buffered_file.h), and only
  // such a batch gets reserved blocks.
  absl::Status Append(const record::BatchHeader& header,
                      absl::Span<const std::string_view> parts,
                      int64_t index_interval_bytes, int64_t reserve_bytes_max,
                      WriteBuffers* buffers = nullptr);
  // Removes what a failed Append has written.
  absl::Status RollBack();
  // Adds the batch that the file contains at size().
  void Adopt(const record::BatchHeader& header, int64_t index_interval_bytes);
  // Adds the batches in [0, size) up to offset `next`, which the caller knows
  // to be valid.
  void SetExtent(int64_t size, Offset next);
  // Adds batches up to `size` by reading their headers.
  absl::Status AdoptUntil(int64_t size, int64_t index_interval_bytes);
  // Writes the last time entry and the indexes, and releases reserved disk
  // space. Returns the files, which must be synced.
  absl::StatusOr<std::vector<std::shared_ptr<env::File>>> Seal();

  // Returns the position of the first batch that ends at or after `offset`, or
  // size(). Damaged offsets in the headers on the way are an error, so that
  // they cannot hide a batch.
  absl::StatusOr<int64_t> Locate(Offset offset) const;
  // Returns the lowest offset above `damaged` at which a reader can continue,
  // at most next(). `position` is that of the damaged batch, if it is known.
  Offset ResumeAfter(Offset damaged, std::optional<int64_t> position) const;
  // Returns the extent of the batches from `position` on that are below `end`
  // and fit into `bytes_max`. It includes the first one even if that is larger.
  // It reads only the last headers, so use it for trusted bytes.
  absl::StatusOr<Extent> ExtentFrom(int64_t position, Offset end,
                                    int64_t bytes_max) const;
  // Returns the header of the batch at `position`.
  absl::StatusOr<record::BatchHeader> HeaderAt(int64_t position) const;

  Offset base() const { return base_; }
  int64_t size() const { return size_.load(std::memory_order_acquire); }
  Offset next() const { return Offset(next_.load(std::memory_order_acquire)); }
  const std::shared_ptr<BufferedFile>& file() const { return file_; }
  SegmentIndex& index() { return index_; }
  const SegmentIndex& index() const { return index_; }
  TrustedBytes& trusted() const { return trusted_; }
  struct Age {
    // Largest timestamp of the first batch, unless it is earlier than
    // kWriteTimeMsMin.
    std::optional<int64_t> first_batch_ms;
    int64_t created_ms = 0;
    // Whether the segment is known to contain a batch with a timestamp earlier
    // than kWriteTimeMsMin.
    bool untimed = false;
    // Time at which such a batch was last written. For a segment opened from
    // disk, the time at which its file was last written.
    int64_t written_ms = 0;
  };
  const Age& age() const { return age_; }
  Age& age() { return age_; }
  // Returns the time that determines the age of the segment for retention and
  // compaction: its largest timestamp, or written_ms if that is later and
  // `untimed` is set.
  int64_t NewestMs() const;

 private:
  // Returns whether the next `bytes` have reserved blocks. If it must reserve
  // them, it includes `step` more.
  bool Reserve(int64_t bytes, int64_t step, int64_t reserve_bytes_max);
  // Like Locate, but begins with the batch at `position`. `before` is the
  // offset after the previous batch.
  absl::StatusOr<int64_t> WalkTo(Offset offset, int64_t position, Offset before,
                                 size_t window) const;
  // Returns the first index entry at or above `offset`.
  std::optional<OffsetEntry> EntryFrom(Offset offset) const;
  // Returns the header of the batch of `entry`, if the two agree.
  std::optional<record::BatchHeader> HeaderOf(const OffsetEntry& entry) const;

  // Constant after construction.
  const Offset base_;
  const std::shared_ptr<BufferedFile> file_;

  // State of the writer.
  SegmentIndex index_;
  Age age_;
  // The size that was last requested, and whether the disk had that space.
  int64_t reserved_bytes_ = 0;
  bool reserved_ = false;

  // What readers see.
  std::atomic<int64_t> size_ = 0;
  std::atomic<int64_t> next_;
  mutable TrustedBytes trusted_;
};

// Creates or empties the files of an active segment. `state` is added to their
// names.
absl::StatusOr<std::shared_ptr<Segment>> CreateSegment(
    env::FileSystem* files, const std::string& directory, Offset base,
    int64_t now_ms, std::string_view state = "");

// Opens the files of an existing segment.
absl::StatusOr<std::shared_ptr<Segment>> OpenSegment(
    env::FileSystem* files, const std::string& directory, Offset base,
    int64_t now_ms);

// Opens a segment as it was at `extent`: active, with the indexes of that time.
// After compaction, its end may be lower than `extent.next`. Changes nothing on
// disk.
absl::StatusOr<std::shared_ptr<Segment>> OpenSegmentBelow(
    env::FileSystem* files, const std::string& directory,
    const Segment::Extent& extent, int64_t index_interval_bytes,
    int64_t now_ms);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_SEGMENT_H_
