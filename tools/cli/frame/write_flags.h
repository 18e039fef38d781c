// Checks the global flags of a command that changes something, before it runs.
//
// A flag that would limit the change (--dry-run, --filter, --expect-version) is
// a usage error unless the command implements it. So are unknown columns and a
// malformed template. Flags for connection and display are always accepted.
// The functions are pure.
#ifndef BARNABAS_TOOLS_CLI_FRAME_WRITE_FLAGS_H_
#define BARNABAS_TOOLS_CLI_FRAME_WRITE_FLAGS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/global_flags.h"

namespace barnabas::cli {

// Returns the declaration if `command` changes something with the flags and
// arguments that it was given, and otherwise null.
const Writes* WritesOf(const Command& command);

// `path` is the command's name in messages.
absl::Status CheckWriteFlags(const Writes& writes, const GlobalFlags& flags,
                             const std::string& path);

// The given flags that are accepted although the command does not implement
// them. Scripts pass them to all commands.
std::vector<std::string> FlagsWithoutEffect(const Writes& writes,
                                            const GlobalFlags& flags);

// The names of the global flags that `writes` declares, for the help.
std::vector<std::string> ImplementedFlags(const Writes& writes);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_WRITE_FLAGS_H_
