// `barnabas mirror back`: gives the source what applications have written and
// committed here since the promotion.
#ifndef BARNABAS_TOOLS_CLI_MIRROR_BACK_H_
#define BARNABAS_TOOLS_CLI_MIRROR_BACK_H_

#include "tools/cli/frame/command.h"

namespace barnabas::cli {

Command MirrorBackCommand();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_MIRROR_BACK_H_
