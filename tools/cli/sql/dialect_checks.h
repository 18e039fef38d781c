// Warns about arguments that SQLite ignores or answers with NULL, although
// other dialects accept them.
//
// The checks run before the statement, so they examine its literals. The known
// formats and modifiers differ between versions, so the checks ask SQLite.
#ifndef BARNABAS_TOOLS_CLI_SQL_DIALECT_CHECKS_H_
#define BARNABAS_TOOLS_CLI_SQL_DIALECT_CHECKS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "tools/cli/sql/database.h"
#include "tools/cli/sql/value_uses.h"

namespace barnabas::cli {

// Both functions add their warnings to the checks. The names are in lower case,
// as in the syntax tree.
absl::Status CheckArguments(Database& database, const std::string& function,
                            const std::vector<SqlOperand>& arguments);
void CheckCastType(ValueChecks& checks, const std::string& type);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_DIALECT_CHECKS_H_
