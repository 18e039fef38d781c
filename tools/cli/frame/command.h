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
#include <optional>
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
  // The value is data and may be empty. Otherwise the parser refuses an empty
  // value, which usually comes from a variable that is not set.
  bool may_be_empty = false;
};

struct Argument {
  // For example "NAME". The usage line adds brackets and dots.
  std::string name = {};
  std::string help = {};
  int min = 1;
  // -1 for any number.
  int max = 1;
  Setter set = {};
  CompletionKind completes = CompletionKind::kNothing;
  // The parser refuses an empty word unless this is set.
  bool may_be_empty = false;
};

// Declares that a command changes something outside of this process, and which
// global flags it implements. write_flags.h checks the others.
struct Writes {
  bool dry_run = false;
  bool expect_version = false;
  bool if_exists = false;
  bool if_not_exists = false;
  bool regex = false;
  // --watch and --retry. Running the command twice does no harm.
  bool repeat = false;
  // The columns of its result. Empty if it prints no table with fixed columns.
  std::vector<std::string> columns = {};
  // For a command that changes something only with certain flags or arguments:
  // whether they were given.
  std::function<bool()> applies = {};
  // If there is no dry run: what to use instead. May be empty.
  std::string instead_of_dry_run = {};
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
  // Empty for a command that only reads.
  std::optional<Writes> writes = {};
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_COMMAND_H_
