// The command "topic" and its subcommands.
//
// Each function returns one command; see command.h.
#ifndef BARNABAS_TOOLS_CLI_TOPIC_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_TOPIC_COMMANDS_H_

#include "tools/cli/frame/command.h"

namespace barnabas::cli {

// All subcommands.
Command TopicCommands();

Command TopicCreate();
Command TopicList();
Command TopicDescribe();
Command TopicAlter();
Command TopicDelete();
Command TopicOffsets();
Command TopicTrim();
Command TopicCompact();
Command TopicSize();
Command TopicRestore();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_TOPIC_COMMANDS_H_
