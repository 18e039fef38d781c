// Compares the records that a view has read with those that its topics have
// now.
//
// The functions read the tables that view_file.h describes, and change nothing.
#ifndef BARNABAS_TOOLS_CLI_VIEW_VIEW_HISTORY_H_
#define BARNABAS_TOOLS_CLI_VIEW_VIEW_HISTORY_H_

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/cli/sql/topic_catalog.h"

namespace barnabas::cli {

// Calls `visit` for all committed records of the ranges.
absl::Status ForEachChunk(
    const SqlAccess& access, const ReadRanges& ranges,
    absl::FunctionRef<absl::Status(const ReadChunk&)> visit);

// INCONSISTENT_TOPIC_ID if the view has read another topic of this name, and
// LOG_TRUNCATED if records that it has read were replaced.
absl::Status CheckSameLog(Database& database, const SqlAccess& access,
                          const std::string& topic, const TopicExtent& extent);

// Returns a sentence for each loss that a rebuild would cause. `counted` says
// whether _view_counts covers all batches. It reads the topics, because offsets
// do not distinguish compacted records from the markers of transactions.
absl::StatusOr<std::vector<std::string>> FindLostHistory(
    Database& database, const SqlAccess& access, bool counted);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_VIEW_VIEW_HISTORY_H_
