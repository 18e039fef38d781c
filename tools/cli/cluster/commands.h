// The command "cluster" and its subcommands.
//
// Each function returns one command; see command.h.
#ifndef BARNABAS_TOOLS_CLI_CLUSTER_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_CLUSTER_COMMANDS_H_

#include "tools/cli/frame/command.h"

namespace barnabas::cli {

Command ClusterId();
Command ClusterInformation();
Command ClusterHealth();
Command ClusterConfirmLoss();
Command ClusterBalance();
Command ClusterFeatures();

// All subcommands.
Command ClusterCommands();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CLUSTER_COMMANDS_H_
