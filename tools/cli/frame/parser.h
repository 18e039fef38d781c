// Parser: matches the arguments with the command tree.
//
// It finds the command, calls the setters of flags and arguments, and suggests
// the most similar word for an unknown one. Only this file uses the option
// library. Global flags can be anywhere; a command's flag takes precedence over
// a global one with the same name; words after "--" are never flags. Errors are
// usage errors (exit 2), also for features that are not supported yet.
// `selected` is set as far as possible.
//
// A variable that is not set must not change the meaning of a command. An empty
// value is therefore an error unless it is data, "--flag=" does not take the
// next word, and the name of a flag is not taken as the value of another.
#ifndef BARNABAS_TOOLS_CLI_FRAME_PARSER_H_
#define BARNABAS_TOOLS_CLI_FRAME_PARSER_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "tools/cli/frame/command.h"

namespace barnabas::cli {

struct Selection {
  // The commands below the root; empty for the root.
  std::vector<const Command*> path;
  bool help = false;

  const Command* command(const Command& root) const {
    return path.empty() ? &root : path.back();
  }
};

// `home` replaces "~" at the start of a path. Shells do not do this in
// --flag=~/file.
absl::Status ParseCommandLine(const Command& root,
                              const std::vector<Flag>& globals,
                              const std::vector<std::string>& words,
                              Selection* selected,
                              const std::string& home = "");

// Splits "-p,--partitions" into {"-p", "--partitions"}.
std::vector<std::string> NamesOf(const Flag& flag);

// For example "barnabas topic create".
std::string PathText(const Selection& selected);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_PARSER_H_
