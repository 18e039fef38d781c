// Finds how a statement uses each source of values, before it runs.
//
// The uses decide which kinds of values cause a warning. They also decide
// whether a numeric column keeps its spelling. A number of SQLite cannot hold
// the last digit of 1.10, so such a column is passed as text if each of its
// uses treats that text as the number. Comparisons do so through the column's
// affinity, and sorting does so through its collation. With any other use or an
// unknown opcode, SQLite gets numbers.
#ifndef BARNABAS_TOOLS_CLI_SQL_STATEMENT_USES_H_
#define BARNABAS_TOOLS_CLI_SQL_STATEMENT_USES_H_

#include "absl/status/statusor.h"
#include "tools/cli/sql/database.h"
#include "tools/cli/sql/value_flow.h"

namespace barnabas::cli {

// Adds the uses to the checks of `database`. `runs_alone` says that no other
// statement reads these tables. Returns whether the statement was small enough
// to be examined.
absl::StatusOr<bool> WatchStatement(Database& database, Statement& statement,
                                    const TableWatches& tables,
                                    bool runs_alone);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_STATEMENT_USES_H_
