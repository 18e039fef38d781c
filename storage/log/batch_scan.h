// BatchScan: reads complete batches from a range of a segment.
//
// It uses few, large reads and checks the checksum of each batch. Use BatchWalk
// if only the headers are needed. The range [position, end) consists of
// positions in the .log file. One thread at a time; others may read the file.
// Uses memory for one chunk, or for one batch if that is larger.
//
// Errors: CORRUPT_RECORD with file and position; those of the file.
#ifndef BARNABAS_STORAGE_LOG_BATCH_SCAN_H_
#define BARNABAS_STORAGE_LOG_BATCH_SCAN_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/units.h"
#include "storage/env/file.h"
#include "storage/record/batch_reader.h"

namespace barnabas::log {

class BatchScan {
 public:
  static constexpr size_t kChunk = 512 * kKiB;

  // `chunk` is the size of one read. `uncached` selects File::ReadUncachedAt.
  BatchScan(std::shared_ptr<const env::File> file, int64_t position,
            int64_t end, size_t chunk = kChunk, bool uncached = false);

  // Returns the next batch, valid until the next call, or nullopt at the end.
  absl::StatusOr<std::optional<record::BatchView>> Next();

  // Position of the next batch, or of the invalid one.
  int64_t position() const { return position_; }

 private:
  // Returns `size` bytes at position_, fewer at the end of the file.
  absl::StatusOr<std::string_view> View(size_t size);
  absl::Status Bad(std::string_view why) const;

  // Constant after construction.
  const std::shared_ptr<const env::File> file_;
  const int64_t end_;
  const size_t chunk_;
  const bool uncached_;

  // State.
  int64_t position_;
  std::string buffer_;
  int64_t buffer_position_ = 0;
  size_t buffer_size_ = 0;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_BATCH_SCAN_H_
