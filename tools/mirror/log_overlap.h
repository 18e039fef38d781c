// Finds the offsets that a copy has and its source lacks.
//
// It compares the bounds and leader epochs of both logs, and reads no records.
// The calls block, and change nothing.
#ifndef BARNABAS_TOOLS_MIRROR_LOG_OVERLAP_H_
#define BARNABAS_TOOLS_MIRROR_LOG_OVERLAP_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "tools/mirror/batch_conversion.h"
#include "tools/mirror/link.h"

namespace barnabas::mirror {

// `found` is the source's answer for the epoch of `copy`. Error: LOG_TRUNCATED.
absl::Status CheckHistory(CopyPosition copy, EpochEnd found);

// The comparison of one partition.
struct LogOverlap {
  // The partition, and the leader that was asked.
  SourcePosition source;
  // An error means that a cluster has not answered. The offsets are then
  // unknown.
  absl::Status error = {};
  int64_t copy_start = 0;
  CopyPosition copy = {};
  // The source also has the offsets of the copy in this range.
  int64_t shared_begin = 0;
  int64_t shared_end = 0;
  // It is true if the source does not continue the end of the copy.
  bool diverged = false;
};
using LogOverlaps = std::vector<LogOverlap>;

// Returns an entry for each partition of each topic. Only the leaders and
// epochs in `found` may answer. A partition without an original there has
// diverged.
std::map<std::string, LogOverlaps> ReadOverlaps(const Link& link,
                                                const CopiedTopics& topics,
                                                const SourceTopics& found);

// Returns the first error.
absl::Status CheckCompared(const LogOverlaps& overlaps);
// Names the offsets that the source lacks. The text is empty if there are none.
std::string UnsharedOffsetsText(const LogOverlaps& overlaps);

}  // namespace barnabas::mirror

#endif  // BARNABAS_TOOLS_MIRROR_LOG_OVERLAP_H_
