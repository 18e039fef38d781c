// The commands `view run` and `view check`.
#ifndef BARNABAS_TOOLS_CLI_VIEW_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_VIEW_COMMANDS_H_

#include "tools/cli/frame/command.h"

namespace barnabas::cli {

Command ViewCommands();
Command ViewCheckCommand();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_VIEW_COMMANDS_H_
