// DeletedSegments: deletes the files of removed segments with a delay.
//
// The files are first renamed ("....deleted"). Removing a large file therefore
// does not block the writer, and data deleted by mistake can still be copied.
// Without a delay, or without space for new names, they are removed at once. At
// most kWaitingMax segments wait; beyond that, the oldest is removed early.
// Files that could not be removed are removed when the log is next opened.
//
// Used by the log's writer; the result of Take may run on any thread.
#ifndef BARNABAS_STORAGE_LOG_DELETED_SEGMENTS_H_
#define BARNABAS_STORAGE_LOG_DELETED_SEGMENTS_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/types/span.h"
#include "storage/env/file.h"
#include "storage/log/segment.h"

namespace barnabas::log {

class DeletedSegments {
 public:
  static constexpr size_t kWaitingMax = 1024;

  DeletedSegments(env::FileSystem* files, std::string directory);

  // Renames the files of `segment` and removes them at `now_ms` + `delay_ms`.
  absl::Status Add(std::shared_ptr<Segment> segment, int64_t now_ms,
                   int64_t delay_ms);
  // The same for segments whose files are already renamed.
  void AddRenamed(absl::Span<const std::shared_ptr<Segment>> segments,
                  int64_t now_ms, int64_t delay_ms);

  // Returns a task that removes the files that are due, or null.
  absl::AnyInvocable<void()> Take(int64_t now_ms);

 private:
  struct Waiting {
    std::shared_ptr<Segment> segment;
    int64_t since_ms = 0;
    int64_t delay_ms = 0;
  };

  // Constant after construction.
  env::FileSystem* const files_;
  const std::string directory_;

  // Oldest first.
  std::deque<Waiting> waiting_;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_DELETED_SEGMENTS_H_
