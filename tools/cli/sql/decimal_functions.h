// The functions decimal_add, decimal_sub, decimal_mul and connect_decimal.
//
// Each result is exact, or the function adds a warning to the checks.
#ifndef BARNABAS_TOOLS_CLI_SQL_DECIMAL_FUNCTIONS_H_
#define BARNABAS_TOOLS_CLI_SQL_DECIMAL_FUNCTIONS_H_

#include <sqlite3.h>

#include "tools/cli/sql/value_checks.h"

namespace barnabas::cli {

// Returns a code of SQLite. `checks` must outlive the statements of `handle`.
int AddDecimalFunctions(sqlite3* handle, ValueChecks* checks);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_DECIMAL_FUNCTIONS_H_
