// `mirror check` and `mirror create`, which examine both clusters in one way.
#ifndef BARNABAS_TOOLS_CLI_MIRROR_CHECK_H_
#define BARNABAS_TOOLS_CLI_MIRROR_CHECK_H_

#include "tools/cli/frame/command.h"

namespace barnabas::cli {

Command MirrorCheckCommand();
Command MirrorCreateCommand();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_MIRROR_CHECK_H_
