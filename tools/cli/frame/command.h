// Command: a command of the command line, as data.
//
// It contains names, help, flags, arguments, subcommands and the function to
// run. The parser, help, completion and a test use the same tree. A command
// without `run` and `refused` is a group and needs a subcommand. The `set`
// function of a flag is called for each occurrence, in order, before `run`.
// Setters return a usage error (exit_code.h) for invalid values.
#ifndef BARNABAS_TOOLS_CLI_FRAME_COMMAND_H_
#define BARNABAS_TOOLS_CLI_FRAME_COMMAND_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace barnabas::cli {

class Session;

using Setter = std::function<absl::Status(const std::string&)>;

// What completion offers for a value. A value described as "a|b|c" offers
// these.
enum class CompletionKind {
  kNothing,
  kFile,
  kTopic,
  kGroup,
  kBroker,
  kContext,
  // KEY=VALUE or KEY of a topic setting.
  kTopicSetting,
  kTopicKey,
  // [SCOPE] KEY=VALUE... or [SCOPE] KEY... of a setting.
  kScopedSetting,
  kScopedKey,
  kMethod,
  kCommand,
};

struct Flag {
  // For example "-p,--partitions". Names in `hidden_names` are not shown in the
  // help.
  std::string names = {};
  // Name of the value in the help. Empty for a switch, whose `set` gets "".
  std::string value = {};
  std::string help = {};
  Setter set = {};
  // For a flag with an optional value (--dry-run[=server]): the value if there
  // is none.
  std::string bare = {};
  std::string hidden_names = {};
  // If not empty, the flag is not supported yet. Says what to use instead.
  std::string refused = {};
  CompletionKind completes = CompletionKind::kNothing;
};

struct Argument {
  // "NAME" or "NAME...", as in the usage line.
  std::string name = {};
  std::string help = {};
  int min = 1;
  // -1 for any number.
  int max = 1;
  Setter set = {};
  CompletionKind completes = CompletionKind::kNothing;
};

struct Command {
  std::string name = {};
  std::vector<std::string> aliases = {};
  // One line without a full stop. If empty, the help does not show the command.
  std::string summary = {};
  // Further help, for example examples. May be empty.
  std::string details = {};
  std::vector<Flag> flags = {};
  std::vector<Argument> arguments = {};
  std::vector<Command> children = {};
  std::function<absl::Status(Session&)> run = {};
  // If not empty, the command is not supported yet. Says what to use instead.
  std::string refused = {};
  // The command changes something outside of this process, so --watch and
  // --retry are not permitted.
  bool writes = false;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_COMMAND_H_
