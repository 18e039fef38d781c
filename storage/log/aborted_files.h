// AbortedFiles: the `.txnindex` files of a log; aborted_index.h has the format.
//
// From the log's first abort on, every segment has one. They are written with
// each producer snapshot, which names that first abort. A snapshot is used only
// if the files are complete up to it. A missing or damaged file thus costs a
// longer scan, and never means that nothing was aborted. Used by the log's
// writer.
#ifndef BARNABAS_STORAGE_LOG_ABORTED_FILES_H_
#define BARNABAS_STORAGE_LOG_ABORTED_FILES_H_

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/env/file.h"
#include "storage/log/aborted_index.h"
#include "storage/log/segment_list.h"

namespace barnabas::log {

// Returns nullopt if the file is missing, unreadable or damaged.
std::optional<AbortedFile> ReadAbortedFile(env::FileSystem* files,
                                           const std::string& path);

class AbortedFiles {
 public:
  AbortedFiles(env::FileSystem* files, std::string directory)
      : files_(files), directory_(std::move(directory)) {}

  // Reads the files from `first_abort` on, as far as they are complete. The
  // entries of the result may reach beyond the log.
  AbortedFile Load(const SegmentList& segments, Offset first_abort) const;

  // The files are right below `end`. Removes those that claim more, because
  // the log may continue with other batches.
  absl::Status KeepBelow(const SegmentList& segments, Offset end) const;
  // Removes the files of the segments in `range`, if there are any.
  absl::Status Remove(const SegmentList& segments, OffsetRange range) const;

  // Writes the files of the segments in `range`, and returns them. They must be
  // synced.
  absl::StatusOr<std::vector<std::shared_ptr<env::File>>> Store(
      const AbortedIndex& index, const SegmentList& segments,
      OffsetRange range) const;

 private:
  std::string PathOf(const Segment& segment) const;

  env::FileSystem* const files_;
  const std::string directory_;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_ABORTED_FILES_H_
