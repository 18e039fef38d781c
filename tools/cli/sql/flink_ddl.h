// The statement with which Flink SQL reads a topic through Kafka's protocol.
#ifndef BARNABAS_TOOLS_CLI_SQL_FLINK_DDL_H_
#define BARNABAS_TOOLS_CLI_SQL_FLINK_DDL_H_

#include <string>

#include "absl/status/statusor.h"
#include "tools/cli/sql/topic_columns.h"

namespace barnabas::cli {

// `registry` is the URL of the schema registry, or empty. Returns
// UNSUPPORTED_FEATURE for records that Flink has no format or type for.
absl::StatusOr<std::string> FlinkDdl(const std::string& topic,
                                     const TopicColumns& columns,
                                     const std::string& bootstrap,
                                     const std::string& registry);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_FLINK_DDL_H_
