// Finds how a statement uses each source of values, before it runs.
//
// It follows the names in the syntax tree to the columns of topics, and reports
// each use to ValueUses. The bodies of triggers are left out.
#ifndef BARNABAS_TOOLS_CLI_SQL_STATEMENT_USES_H_
#define BARNABAS_TOOLS_CLI_SQL_STATEMENT_USES_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/cli/sql/database.h"

namespace barnabas::cli {

// The watches of the columns of each table, by schema."name" in lower case.
using TableWatches = std::map<std::string, std::vector<ValueWatch*>>;

// Adds the uses to the checks of `database`, which must permit PRAGMA.
// `runs_alone` says that no other statement reads these tables. Returns whether
// it could follow the whole statement. If not, no column keeps its spelling.
absl::StatusOr<bool> WatchStatement(Database& database, Statement& statement,
                                    const TableWatches& tables,
                                    bool runs_alone);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_STATEMENT_USES_H_
