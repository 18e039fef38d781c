// Creates the help text of a command: usage, flags and subcommands, 80 columns
// wide.
#ifndef BARNABAS_TOOLS_CLI_FRAME_HELP_H_
#define BARNABAS_TOOLS_CLI_FRAME_HELP_H_

#include <string>
#include <vector>

#include "tools/cli/frame/command.h"
#include "tools/cli/frame/parser.h"

namespace barnabas::cli {

// For example "-p, --partitions N".
std::string FlagSynopsis(const Flag& flag);
// For example "barnabas topic create NAME... [flags]".
std::string CommandSynopsis(const Command& command, const Selection& selected);
// Whether the command is refused, or all of its subcommands are.
bool IsUnsupported(const Command& command);

std::string HelpText(const Command& root, const std::vector<Flag>& globals,
                     const Selection& selected);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_HELP_H_
