// The difference between two schemas, for `schema diff` and the console.
#ifndef BARNABAS_TOOLS_CLI_SCHEMA_SCHEMA_DIFF_H_
#define BARNABAS_TOOLS_CLI_SCHEMA_SCHEMA_DIFF_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/admin/schema_admin.h"

namespace barnabas::cli {

// Returns a version as lines that can be compared. JSON is indented, and a
// descriptor of Protobuf becomes source. References follow at the end.
absl::StatusOr<std::string> ComparableText(client::SchemaAdmin& admin,
                                           const std::string& subject,
                                           int32_t version,
                                           bool with_references = true);
std::string ComparableText(const v1::Schema& schema);

// Returns all lines, each after " ", "-" or "+". If the texts differ in
// thousands of lines, the result is correct but not the shortest one.
std::vector<std::string> DiffLines(const std::string& before,
                                   const std::string& after);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SCHEMA_SCHEMA_DIFF_H_
