// The command `mirror`, with `list`, `describe`, `alter` and `delete`.
#ifndef BARNABAS_TOOLS_CLI_MIRROR_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_MIRROR_COMMANDS_H_

#include <vector>

#include "barnabas/v1/mirrors.pb.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/output/table.h"

namespace barnabas::cli {

Command MirrorCommands();

Table CopiedTopicsTable(const std::vector<v1::DescribedMirrorTopic>& topics);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_MIRROR_COMMANDS_H_
