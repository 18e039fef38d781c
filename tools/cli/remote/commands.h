// The command "remote" and its subcommands, for the object store.
#ifndef BARNABAS_TOOLS_CLI_REMOTE_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_REMOTE_COMMANDS_H_

#include <string>

#include "tools/cli/frame/command.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

Command RemoteCommands();

// Names the topics that evict, after remote.storage.enable was set for `topic`,
// or for the cluster if that is empty. Their local retention may be from a time
// when it had no effect.
void NameEvictingTopics(Session& session, const std::string& topic);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_REMOTE_COMMANDS_H_
