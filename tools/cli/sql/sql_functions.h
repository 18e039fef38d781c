// The functions and the collation that Barnabas adds to SQLite.
//
// The functions fail with "out of memory" if their copies of an argument would
// exceed SQLite's hard heap limit.
#ifndef BARNABAS_TOOLS_CLI_SQL_SQL_FUNCTIONS_H_
#define BARNABAS_TOOLS_CLI_SQL_SQL_FUNCTIONS_H_

#include <sqlite3.h>

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "tools/cli/records/schema_cache.h"
#include "tools/cli/sql/value_checks.h"

namespace barnabas::cli {

// Returns a code of SQLite. `checks` must outlive the statements of `handle`.
int AddSqlFunctions(sqlite3* handle, ValueChecks* checks);

// Fails the call unless so many more bytes fit into SQLite's hard heap limit.
bool HasRoomFor(sqlite3_context* context, int64_t bytes);

class Database;
// Adds decode(), and lets field() read values that have a schema id.
absl::Status AddSchemaFunctions(Database* database,
                                const std::shared_ptr<SchemaCache>& schemas,
                                const client::ClientOptions& client);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_SQL_FUNCTIONS_H_
