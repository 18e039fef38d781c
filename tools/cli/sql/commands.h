// The command `sql`.
#ifndef BARNABAS_TOOLS_CLI_SQL_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_SQL_COMMANDS_H_

#include "tools/cli/frame/command.h"

namespace barnabas::cli {

Command SqlCommand();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_COMMANDS_H_
