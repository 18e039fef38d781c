// BatchWalk: iterates over the batches in a range of a .log file.
//
// It reads headers with few, large reads and checks checksums on request.
// Recovery, rebuilding of indexes, lookups and `inspect` use it. The range
// [position, end) consists of positions in the file. One thread at a time;
// others may read the file.
//
// Errors: CORRUPT_RECORD with file and position if there is no complete, valid
// batch in the range at the present position; errors of the file. After an
// error, position() is that of the invalid batch.
#ifndef BARNABAS_STORAGE_LOG_BATCH_WALK_H_
#define BARNABAS_STORAGE_LOG_BATCH_WALK_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/env/file.h"
#include "storage/record/batch_header.h"

namespace barnabas::log {

// Checks magic byte, sizes and counts in the header of a stored batch. Returns
// what is wrong, or an empty string.
std::string_view FaultOf(const record::BatchHeader& header);

// The part of each batch to read.
enum class WalkDepth {
  kHeaders,
  kChecksums,
};

class BatchWalk {
 public:
  // `window` is the size of one read.
  BatchWalk(const env::File* file, int64_t position, int64_t end,
            WalkDepth depth, size_t window);

  struct Step {
    record::BatchHeader header;
    int64_t position = 0;

    int64_t End() const { return position + header.SizeBytes(); }
  };

  // Returns the next batch, or nullopt at the end of the range.
  absl::StatusOr<std::optional<Step>> Next();

  // Position of the next batch, or of the invalid one.
  int64_t position() const { return position_; }

 private:
  // Returns `size` bytes at `position`, fewer at the end of the file.
  absl::StatusOr<std::string_view> View(int64_t position, size_t size);
  absl::Status CheckChecksum(const record::BatchHeader& header);
  absl::Status Bad(std::string_view why) const;

  // Constant after construction.
  const env::File* file_;
  const int64_t end_;
  const WalkDepth depth_;
  const size_t window_;

  // State.
  int64_t position_;
  std::string buffer_;
  int64_t buffer_position_ = 0;
  size_t buffer_size_ = 0;
  // The last batch was larger than the window, so a window would probably have
  // only one header.
  bool skips_ = false;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_BATCH_WALK_H_
