// The command "dev" and its subcommands, which manage a cluster on this
// machine.
//
// Each function returns one command; see command.h.
#ifndef BARNABAS_TOOLS_CLI_DEV_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_DEV_COMMANDS_H_

#include "tools/cli/dev/dev_state.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/output/document.h"

namespace barnabas::cli {

Command DevStart();
Command DevRun();
Command DevStatus();
Command DevStop();
Command DevKill();
Command DevResume();
Command DevAdd();
Command DevLogs();
Command DevPurge();

// The result of `dev status`. `dev start` prints it without the table.
Document DevStatusOf(const DevCluster& cluster);

// All subcommands.
Command DevCommands();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DEV_COMMANDS_H_
