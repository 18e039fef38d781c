// The commands that change the state of copied topics.
#ifndef BARNABAS_TOOLS_CLI_MIRROR_SWITCH_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_MIRROR_SWITCH_COMMANDS_H_

#include "tools/cli/frame/command.h"

namespace barnabas::cli {

Command MirrorPromoteCommand();
Command MirrorFailoverCommand();
Command MirrorResumeCommand();
Command MirrorRecopyCommand();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_MIRROR_SWITCH_COMMANDS_H_
