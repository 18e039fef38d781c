// Compares the records of many partitions, on several threads.
//
// It reads the ends of the copies before those of the source, so a correct copy
// is never ahead. It shows a progress bar.
#ifndef BARNABAS_TOOLS_CLI_MIRROR_TOPIC_COMPARISON_H_
#define BARNABAS_TOOLS_CLI_MIRROR_TOPIC_COMPARISON_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/mirror/connection.h"
#include "tools/mirror/link.h"

namespace barnabas::cli {

struct ComparedTopic {
  // 0 if the source no longer has the original topic.
  int32_t source_partitions = 0;
  int64_t equal_records = 0;
  // The offsets of the source above the end of the copy, and below its start.
  int64_t uncopied = 0;
  int64_t trimmed = 0;
  // At most one for each partition, which it names. CORRUPT_RECORD is a
  // difference, and any other error leaves the result unknown.
  std::vector<absl::Status> errors;
};

// Returns one result for each topic, in order.
absl::StatusOr<std::vector<ComparedTopic>> CompareTopics(
    Session& session, const OpenMirror& open,
    const mirror::CopiedTopics& topics, bool only_ends);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_MIRROR_TOPIC_COMPARISON_H_
