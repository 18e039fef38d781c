// The request /api/sql.
//
// Each query has a process of its own, so that its limits do not depend on
// other queries: 60 s, 256 MiB of memory, 10,000 rows, and only SELECT. The
// child gets the user's credentials on its standard input.
#ifndef BARNABAS_TOOLS_CLI_CONSOLE_QUERY_PROCESS_H_
#define BARNABAS_TOOLS_CLI_CONSOLE_QUERY_PROCESS_H_

#include "absl/status/status.h"
#include "tools/cli/console/api_call.h"
#include "tools/cli/frame/command.h"

namespace barnabas::cli {

// Runs the field `statement` in a child process, and relays its lines:
// "columns" and "row", each with "csv", then "notice" and "progress".
absl::Status RunQueryProcess(const ApiCall& call);

// The hidden command of that child.
Command ConsoleQueryCommand();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONSOLE_QUERY_PROCESS_H_
