// The command "quota" and its subcommands; see command.h.
#ifndef BARNABAS_TOOLS_CLI_QUOTA_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_QUOTA_COMMANDS_H_

#include "tools/cli/frame/command.h"

namespace barnabas::cli {

Command QuotaCommands();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_QUOTA_COMMANDS_H_
