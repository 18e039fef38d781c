// The folder "set-aside" of a data directory: records that a broker has taken
// out of its logs without a cause that it could check.
//
//   set-aside/<topic id>-<partition>[.N]/
//     *.log, ...   a whole log, or one file with the removed batches
//     cause        why they are here
//
// Entries with the file "cause" count towards a limit. The others, such as
// partitions that the metadata does not know, are never deleted (C6). All
// functions block, and return the errors of env::FileSystem.
#ifndef BARNABAS_STORAGE_LOG_SET_ASIDE_H_
#define BARNABAS_STORAGE_LOG_SET_ASIDE_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"
#include "storage/env/file.h"
#include "storage/log/batch_copy.h"
#include "storage/log/partition_log.h"

namespace barnabas::log {

inline constexpr std::string_view kCauseFileName = "cause";
inline constexpr size_t kSetAsideEntriesMax = 10 * 1000;

// Writes the batches of `log` from the one that contains `from` on to a
// segment file in the existing folder `entry`, durably.
absl::Status CopyBatches(const PartitionLog& log, Offset from,
                         env::FileSystem* files, const std::string& entry);

// Appends the next intact batches that `entry` has after the end of `log`, if
// both have the same leader epoch there. It stops at a batch that could bring
// back a deleted key or lose a marker. Returns their bytes, about 1 MiB at
// most. The caller must compare the log with the leader's afterwards.
absl::StatusOr<int64_t> ContinueFrom(env::FileSystem* files,
                                     const std::string& entry,
                                     PartitionLog* log);

// Returns the intact batches that `entry` has at the beginning of `range`. If
// there is none, the copy ends at the next intact batch in `range`, if any.
absl::StatusOr<BatchCopy> ReadEntry(env::FileSystem* files,
                                    const std::string& entry,
                                    OffsetRange range);

// Deletes the segments of `entry` whose records `log` has durably, or that lie
// below its start. What ContinueFrom needs for this log remains.
absl::Status RemoveCopiedSegments(env::FileSystem* files,
                                  const std::string& entry,
                                  const PartitionLog& log);

// Deletes the oldest entries of `folder` that have a cause, until those that
// remain have at most `bytes_max` and are at most kSetAsideEntriesMax. The
// entries of the `needed` partitions stay, and their bytes do not count.
// Returns these bytes.
absl::StatusOr<int64_t> LimitSetAside(env::FileSystem* files,
                                      const std::string& folder,
                                      int64_t bytes_max,
                                      const std::set<TopicPartition>& needed);

// Returns the partition of the entry with this name.
std::optional<TopicPartition> PartitionOfEntry(std::string_view name);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_SET_ASIDE_H_
