// The command "quorum" and its subcommands, for the controllers.
//
// Each function returns one command; see command.h.
#ifndef BARNABAS_TOOLS_CLI_QUORUM_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_QUORUM_COMMANDS_H_

#include "tools/cli/frame/command.h"

namespace barnabas::cli {

Command QuorumStatus();
Command QuorumDescribe();
Command QuorumCanRestart();
Command QuorumBegin();
Command QuorumAdd();
Command QuorumReplace();
Command QuorumRecover();
// It replaces `quorum begin`, but is a subcommand of "cluster".
Command ClusterRestore();
Command QuorumRemove();
Command QuorumTransferLeader();

// All subcommands.
Command QuorumCommands();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_QUORUM_COMMANDS_H_
