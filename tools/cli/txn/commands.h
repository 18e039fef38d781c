// The commands of `barnabas txn`.
#ifndef BARNABAS_TOOLS_CLI_TXN_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_TXN_COMMANDS_H_

#include "tools/cli/frame/command.h"

namespace barnabas::cli {

Command TxnCommands();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_TXN_COMMANDS_H_
