// The command "bench" and its subcommands.
//
// Each function returns one command; see command.h. If a check of the result
// fails, the exit code is 1.
#ifndef BARNABAS_TOOLS_CLI_BENCH_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_BENCH_COMMANDS_H_

#include "tools/cli/frame/command.h"

namespace barnabas::cli {

// All subcommands.
Command BenchCommands();

Command BenchCeiling();
Command BenchProduce();
Command BenchConsume();
Command BenchE2e();
Command BenchCommit();
Command BenchTransactions();
Command BenchQueue();
Command BenchCrowd();
// The server of the ceiling. Not shown in the help.
Command BenchCeilingServer();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_BENCH_COMMANDS_H_
