// The command `console`.
#ifndef BARNABAS_TOOLS_CLI_CONSOLE_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_CONSOLE_COMMANDS_H_

#include "tools/cli/frame/command.h"

namespace barnabas::cli {

Command ConsoleCommand();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONSOLE_COMMANDS_H_
