// Gives the file of a view the tables, indexes, triggers and SQL views of its
// definition, and keeps all rows.
//
// It compares the file with an empty database in which the CREATE statements
// have run. A change that would delete stored values is VERSION_MISMATCH.
// Objects that other programs have added to the file remain.
#ifndef BARNABAS_TOOLS_CLI_VIEW_VIEW_SCHEMA_H_
#define BARNABAS_TOOLS_CLI_VIEW_VIEW_SCHEMA_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/cli/view/view_definition.h"

namespace barnabas::cli {

struct SchemaChanges {
  // Whether a table was created or has another declaration now.
  bool tables_differ = false;
  std::vector<std::string> warnings;
};

// `earlier` is the text of the stored definition, or empty for a new view. Call
// it in a transaction, and roll that back after an error.
absl::StatusOr<SchemaChanges> UpdateSchema(Database& database,
                                           const ViewDefinition& definition,
                                           const std::string& earlier);

// The columns of a table's primary key, in order.
absl::StatusOr<std::vector<std::string>> PrimaryKeyOf(Database& database,
                                                      const std::string& table);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_VIEW_VIEW_SCHEMA_H_
