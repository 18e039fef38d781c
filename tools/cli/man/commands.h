// The command "man", which writes manual pages; see command.h.
#ifndef BARNABAS_TOOLS_CLI_MAN_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_MAN_COMMANDS_H_

#include "tools/cli/frame/command.h"

namespace barnabas::cli {

Command ManCommand();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_MAN_COMMANDS_H_
