// Manual: the command tree and the help pages, in the format of man(7).
//
// All pages belong to section 1. Hidden and unsupported commands and flags are
// left out. The same tree and date give the same bytes.
#ifndef BARNABAS_TOOLS_CLI_MAN_MANUAL_H_
#define BARNABAS_TOOLS_CLI_MAN_MANUAL_H_

#include <map>
#include <string>

#include "absl/time/time.h"
#include "tools/cli/frame/command.h"

namespace barnabas::cli {

// The pages by file name, for example "barnabas-topic-create.1".
using Manual = std::map<std::string, std::string>;

Manual ManualOf(const Command& root, absl::Time date);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_MAN_MANUAL_H_
