// The command "partition" and its subcommands.
//
// Each function returns one command; see command.h.
#ifndef BARNABAS_TOOLS_CLI_PARTITION_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_PARTITION_COMMANDS_H_

#include "tools/cli/frame/command.h"

namespace barnabas::cli {

Command PartitionList();
Command PartitionDescribe();
Command PartitionElect();
Command PartitionTransferLeader();
Command PartitionMove();
Command PartitionReassign();
Command PartitionCancel();
Command PartitionUnpin();
Command PartitionStatus();
Command PartitionVerify();
Command PartitionAcceptLoss();

// All subcommands.
Command PartitionCommands();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_PARTITION_COMMANDS_H_
