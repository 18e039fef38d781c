// What `dev run` does while its cluster is ready: it watches the nodes, and
// runs the user's command or waits for a request to stop.
//
// Both ways fail if a node ends without `dev kill`. They keep `cluster` equal
// to the state file, which `dev kill`, `dev resume` and `dev add` change.
#ifndef BARNABAS_TOOLS_CLI_DEV_RUN_WATCH_H_
#define BARNABAS_TOOLS_CLI_DEV_RUN_WATCH_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tools/cli/dev/dev_state.h"
#include "tools/cli/dev/node_logs.h"
#include "tools/cli/dev/run_directory.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

// Waits for `time`, a signal or input. Returns whether `dev run` should stop.
bool AwaitStopRequest(const Session& session, bool until_stdin_closes,
                      absl::Duration time);

// Copies new lines of the logs to standard error, as far as it accepts them
// without blocking. Does nothing with -q.
void RelayLogs(const Session& session, const DevCluster& cluster,
               NodeLogs* logs);

// Prints the line with the addresses, and returns at a request to stop.
absl::Status WatchUntilStopped(Session& session, bool until_stdin_closes,
                               NodeLogs* logs, DevCluster* cluster);

// Returns a status with the exit code of the command.
absl::Status WatchCommand(Session& session,
                          const std::vector<std::string>& words,
                          const RunDirectory& directory, DevCluster* cluster);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DEV_RUN_WATCH_H_
