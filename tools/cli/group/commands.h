// The command "group" and its subcommands.
//
// See command.h for the returned types.
#ifndef BARNABAS_TOOLS_CLI_GROUP_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_GROUP_COMMANDS_H_

#include <string>

#include "tools/cli/frame/command.h"

namespace barnabas::cli {

// All subcommands.
Command GroupCommands();

Command GroupSeek();
Command GroupOffsets();

// The argument GROUP.
Argument GroupArgument(std::string* group);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_GROUP_COMMANDS_H_
