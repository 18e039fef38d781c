// The flag --config FILE of commands that read the settings of a server.
#ifndef BARNABAS_TOOLS_CLI_NODE_FILE_NODE_SETTINGS_H_
#define BARNABAS_TOOLS_CLI_NODE_FILE_NODE_SETTINGS_H_

#include <string>

#include "tools/cli/frame/command.h"
#include "tools/cli/frame/node_access.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

Flag ConfigFlag(std::string* path, std::string help);

// Returns the flags of a command, with --node-file in place of a missing
// --config.
template <typename Flags>
Flags WithNodeFile(const Session& session, Flags flags) {
  if (flags.config.empty()) flags.config = session.flags().node_file;
  return flags;
}

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_NODE_FILE_NODE_SETTINGS_H_
