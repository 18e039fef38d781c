// Decides whether a log's directory has lost its first segment, or all of them.
//
// The log start is durable before a segment is deleted, so the first segment
// never begins above it. A directory without segments is valid only while a log
// is created or begins again, and its other files then show no records.
// Recovery and the command line use these functions. They change nothing.
#ifndef BARNABAS_STORAGE_LOG_MISSING_SEGMENT_H_
#define BARNABAS_STORAGE_LOG_MISSING_SEGMENT_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "storage/env/file.h"
#include "storage/log/durable_point.h"
#include "storage/log/log_files.h"

namespace barnabas::log {

struct MissingSegment {
  std::string path;
  std::string why;
  std::string hint = "barnabas storage verify DIR";
};

// `log_start` is that of the file log-start, or 0 without the file.
std::optional<MissingSegment> FindMissingSegment(
    env::FileSystem* files, const std::string& directory,
    const LogFiles& listing, Offset log_start,
    const std::optional<DurablePoint>& point);

// Returns the offsets between the log start and the first segment. The log
// opens again when new segments cover them, or when its start is their end.
// INVALID_REQUEST if there are none, or if no segment is left.
absl::StatusOr<OffsetRange> FindLostStart(env::FileSystem* files,
                                          const std::string& directory);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_MISSING_SEGMENT_H_
