#include "tools/cli/frame/parser.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string_view>
#include <utility>

#include "CLI/App.hpp"
#include "CLI/Config.hpp"
#include "CLI/Formatter.hpp"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "proto/types/error.h"
#include "proto/types/nearest.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/help.h"

namespace barnabas::cli {
namespace {

// The value with which the option library means "any number".
constexpr int kAny = CLI::detail::expected_max_vector_size;

// The library would take the word after "--flag=" as the value. The parser
// therefore appends this byte, which no argument of a program can contain.
constexpr char kEmptyMark = '\0';

constexpr char kEmptyHint[] =
    "check that the variable is set, or omit the flag";

// The results are read from the option after all words were parsed.
const CLI::callback_t& Keep() {
  static const CLI::callback_t keep = [](const CLI::results_t&) {
    return true;
  };
  return keep;
}

// A command with its object in the option library.
struct Node {
  const Command* command = nullptr;
  CLI::App* app = nullptr;
  std::vector<std::pair<const Flag*, CLI::Option*>> flags;
  CLI::Option* help = nullptr;
};

using Nodes = std::map<const CLI::App*, Node>;

// Returns for example "--dry-run{server}" for a flag with an optional value.
std::string LibraryNames(const Flag& flag) {
  std::vector<std::string> names;
  for (const std::string& name : NamesOf(flag)) {
    names.push_back(
        flag.bare.empty() ? name : absl::StrCat(name, "{", flag.bare, "}"));
  }
  std::string joined;
  for (const std::string& name : names) {
    absl::StrAppend(&joined, joined.empty() ? "" : ",", name);
  }
  return joined;
}

void AddFlag(const Flag& flag, Node* node) {
  CLI::Option* option = nullptr;
  if (flag.value.empty() || !flag.bare.empty()) {
    option = node->app->add_flag(LibraryNames(flag));
  } else {
    option = node->app->add_option(LibraryNames(flag), Keep());
    option->type_size(1)->expected(1, kAny)->allow_extra_args(false);
  }
  option->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  node->flags.emplace_back(&flag, option);
}

// Whether the words may select this command. All others need not be created.
bool IsNamed(const Command& command, const std::vector<std::string>& words) {
  return std::any_of(words.begin(), words.end(), [&](const std::string& word) {
    return word == command.name ||
           std::count(command.aliases.begin(), command.aliases.end(), word) > 0;
  });
}

void Build(const Command& command, const std::vector<Flag>* globals,
           const std::vector<std::string>& words, CLI::App* app, Nodes* nodes) {
  Node& node = (*nodes)[app];
  node.command = &command;
  node.app = app;
  app->set_help_flag();
  app->allow_extras();
  app->allow_windows_style_options(false);
  app->fallthrough();
  for (const std::string& alias : command.aliases) app->alias(alias);
  if (!command.refused.empty()) {
    app->prefix_command();
    return;
  }
  node.help = app->add_flag("-h,--help");
  for (const Flag& flag : command.flags) AddFlag(flag, &node);
  if (globals != nullptr) {
    for (const Flag& flag : *globals) AddFlag(flag, &node);
  }
  if (!command.children.empty()) {
    app->require_subcommand(0, 1);
    for (const Command& child : command.children) {
      if (!IsNamed(child, words)) continue;
      Build(child, nullptr, words, app->add_subcommand(child.name), nodes);
    }
  }
}

absl::Status CallSetter(const Flag& flag, std::string value,
                        const std::string& home) {
  const std::string name = NamesOf(flag).back();
  if (!flag.refused.empty()) return Unsupported(name, flag.refused);
  if (value.ends_with(kEmptyMark)) value.pop_back();
  if (flag.value.empty()) {
    if (value == "false") return absl::OkStatus();
    if (value != "true") return UsageError(name + " takes no value");
    return WithPrefix(flag.set(""), name);
  }
  if (value.empty() && !flag.may_be_empty) {
    return UsageError(name + ": the value is empty", kEmptyHint);
  }
  const bool is_path = flag.value == "FILE" || flag.value == "DIR";
  if (is_path && !home.empty() && (value == "~" || value.starts_with("~/"))) {
    value.replace(0, 1, home);
  }
  return WithPrefix(flag.set(value), name);
}

absl::Status CallSetters(const Node& node, const std::string& home) {
  for (const auto& [flag, option] : node.flags) {
    for (const std::string& value : option->results()) {
      RETURN_IF_ERROR(CallSetter(*flag, value, home));
    }
  }
  return absl::OkStatus();
}

absl::Status Distribute(const Command& command,
                        const std::vector<std::string>& words) {
  size_t at = 0;
  for (size_t i = 0; i < command.arguments.size(); ++i) {
    const Argument& argument = command.arguments[i];
    size_t reserved = 0;
    for (size_t j = i + 1; j < command.arguments.size(); ++j) {
      reserved += command.arguments[j].min;
    }
    int taken = 0;
    while (at < words.size() && (argument.max < 0 || taken < argument.max) &&
           (taken < argument.min || words.size() - at > reserved)) {
      if (words[at].empty() && !argument.may_be_empty) {
        return UsageError(argument.name + " is empty",
                          "check that the variable is set");
      }
      RETURN_IF_ERROR(argument.set(words[at]));
      ++at;
      ++taken;
    }
    if (taken < argument.min) {
      return UsageError(absl::StrCat(argument.name, " is missing"));
    }
  }
  if (at < words.size()) {
    return UsageError(absl::StrCat(
        "\"", words[at], "\" is not expected: there are too many arguments"));
  }
  return absl::OkStatus();
}

// An argument with a name like "-- COMMAND" must follow the dashes. Otherwise
// the flags among its words would count as flags of this program.
absl::Status CheckDashes(const Command& command,
                         const std::vector<std::string>& before_dashes,
                         bool ends_with_dashes) {
  if (command.arguments.empty()) return absl::OkStatus();
  const std::string& name = command.arguments.back().name;
  if (!name.starts_with("-- ")) return absl::OkStatus();
  // Each earlier argument is one word.
  const size_t earlier = command.arguments.size() - 1;
  if (before_dashes.size() > earlier) {
    return UsageError(
        absl::StrCat("\"", before_dashes[earlier], "\" is not expected"),
        "write two dashes before it: " + name);
  }
  if (before_dashes.size() < earlier) {
    return UsageError(absl::StrCat(command.arguments[before_dashes.size()].name,
                                   " is missing"),
                      "write it before " + name);
  }
  if (!ends_with_dashes) return absl::OkStatus();
  return UsageError("nothing follows --", "check that the variable is set");
}

std::string FlagNameOf(const std::string& word) {
  return word.substr(0, word.find('='));
}

// A flag of the command takes precedence over a global one.
const Flag* FlagNamed(const std::string& name, const Command& command,
                      const std::vector<Flag>& globals) {
  for (const std::vector<Flag>* flags : {&command.flags, &globals}) {
    for (const Flag& flag : *flags) {
      const std::vector<std::string> names = NamesOf(flag);
      if (std::count(names.begin(), names.end(), name) > 0) return &flag;
    }
  }
  return nullptr;
}

// Refuses "-g $UNSET --dry-run", in which the shell has removed the value.
absl::Status CheckValuesArePresent(const std::vector<std::string>& words,
                                   const Command& command,
                                   const std::vector<Flag>& globals) {
  for (size_t i = 0; i + 1 < words.size(); ++i) {
    const Flag* flag = FlagNamed(words[i], command, globals);
    if (flag == nullptr || flag->value.empty() || !flag->bare.empty()) continue;
    const std::string& next = words[++i];
    if (FlagNamed(FlagNameOf(next), command, globals) == nullptr) continue;
    const std::string name = NamesOf(*flag).back();
    return UsageError(
        absl::StrCat(name, ": the value is missing before ", FlagNameOf(next)),
        absl::StrCat("check that the variable is set; if this is the value, "
                     "write ",
                     name, name.starts_with("--") ? "=" : "", next));
  }
  return absl::OkStatus();
}

absl::Status UnknownFlag(const std::string& word, const Command& command,
                         const std::vector<Flag>& globals) {
  std::vector<std::string> known = {"--help"};
  for (const std::vector<Flag>* flags : {&command.flags, &globals}) {
    for (const Flag& flag : *flags) {
      if (!flag.refused.empty()) continue;
      for (std::string& name : NamesOf(flag)) {
        if (name.starts_with("--")) known.push_back(std::move(name));
      }
    }
  }
  const std::string name = FlagNameOf(word);
  const std::string near = NearestName(name, known);
  return UsageError(absl::StrCat("unknown flag ", name),
                    near.empty() ? "--help lists the flags"
                                 : absl::StrCat("did you mean ", near, "?"));
}

absl::Status UnknownVerb(const std::string& word, const Command& command) {
  std::vector<std::string> known;
  for (const Command& child : command.children) {
    if (!IsUnsupported(child)) known.push_back(child.name);
  }
  const std::string near = NearestName(word, known);
  return UsageError(absl::StrCat("unknown command \"", word, "\""),
                    near.empty() ? "--help lists the commands"
                                 : absl::StrCat("did you mean ", near, "?"));
}

// Returns the arguments, which the library treats as unknown words. It does not
// know them, because it would split "[a,b]".
absl::StatusOr<std::vector<std::string>> ArgumentsLeft(
    const Nodes& nodes, const Command& command,
    const std::vector<Flag>& globals) {
  std::vector<std::string> arguments;
  for (const auto& [app, node] : nodes) {
    for (std::string& word : app->remaining(false)) {
      if (word.size() > 1 && word[0] == '-') {
        return UnknownFlag(word, command, globals);
      }
      if (!command.children.empty()) return UnknownVerb(word, command);
      arguments.push_back(std::move(word));
    }
  }
  return arguments;
}

// Converts "-w=5s" to "--watch=5s", because the library supports "=" only after
// long names.
std::vector<std::string> LongForms(std::vector<std::string> words,
                                   const std::vector<Flag>& globals) {
  for (std::string& word : words) {
    if (word.size() < 3 || word[0] != '-' || word[2] != '=') continue;
    for (const Flag& flag : globals) {
      const std::vector<std::string> names = NamesOf(flag);
      if (flag.bare.empty() || names.front() != word.substr(0, 2)) continue;
      word = absl::StrCat(names.back(), word.substr(2));
      break;
    }
  }
  return words;
}

std::vector<std::string> WithEmptyMarks(std::vector<std::string> words) {
  for (std::string& word : words) {
    if (word.starts_with("--") && word.find('=') == word.size() - 1) {
      word.push_back(kEmptyMark);
    }
  }
  return words;
}

// Runs the library and converts its exceptions to a status.
absl::Status RunLibrary(const std::vector<std::string>& words, CLI::App* app) {
  std::vector<std::string> reversed(words.rbegin(), words.rend());
  try {
    app->parse(std::move(reversed));
  } catch (const CLI::ParseError& error) {
    return UsageError(error.what());
  }
  return absl::OkStatus();
}

const CLI::App* Follow(const CLI::App& app, const Nodes& nodes,
                       Selection* selected) {
  const CLI::App* at = &app;
  while (!at->get_subcommands().empty()) {
    at = at->get_subcommands().front();
    selected->path.push_back(nodes.at(at).command);
  }
  return at;
}

bool HelpWanted(const CLI::App* leaf, const Nodes& nodes) {
  for (const CLI::App* at = leaf; at != nullptr; at = at->get_parent()) {
    const CLI::Option* help = nodes.at(at).help;
    if (help != nullptr && help->count() > 0) return true;
  }
  return false;
}

bool AsksForHelp(const std::vector<std::string>& words) {
  return std::any_of(words.begin(), words.end(), [](const std::string& word) {
    return word == "--help" || word == "-h";
  });
}

}  // namespace

std::vector<std::string> NamesOf(const Flag& flag) {
  std::vector<std::string> names =
      absl::StrSplit(flag.names, ',', absl::SkipEmpty());
  if (!flag.hidden_names.empty()) {
    const std::vector<std::string> hidden =
        absl::StrSplit(flag.hidden_names, ',');
    names.insert(names.begin(), hidden.begin(), hidden.end());
  }
  return names;
}

std::string PathText(const Selection& selected) {
  std::string text = "barnabas";
  for (const Command* command : selected.path) {
    absl::StrAppend(&text, " ", command->name);
  }
  return text;
}

absl::Status ParseCommandLine(const Command& root,
                              const std::vector<Flag>& globals,
                              const std::vector<std::string>& words,
                              Selection* selected, const std::string& home) {
  CLI::App app;
  Nodes nodes;
  Build(root, &globals, words, &app, &nodes);
  // Words after "--" are arguments and not passed to the library.
  const auto dashes = std::find(words.begin(), words.end(), "--");
  const std::vector<std::string> flagged(words.begin(), dashes);
  const absl::Status parsed =
      RunLibrary(WithEmptyMarks(LongForms(flagged, globals)), &app);
  const CLI::App* leaf = Follow(app, nodes, selected);
  const Command& command = *nodes.at(leaf).command;
  if (HelpWanted(leaf, nodes) ||
      (!command.refused.empty() && AsksForHelp(leaf->remaining()))) {
    selected->help = true;
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(CheckValuesArePresent(flagged, command, globals));
  // Global flags first, because they determine how errors are printed.
  RETURN_IF_ERROR(CallSetters(nodes.at(&app), home));
  if (!command.refused.empty()) {
    return Unsupported(PathText(*selected), command.refused);
  }
  RETURN_IF_ERROR(parsed);
  ASSIGN_OR_RETURN(std::vector<std::string> arguments,
                   ArgumentsLeft(nodes, command, globals));
  for (const CLI::App* at = leaf; at != &app; at = at->get_parent()) {
    RETURN_IF_ERROR(CallSetters(nodes.at(at), home));
  }
  RETURN_IF_ERROR(CheckDashes(command, arguments, words.end() - dashes == 1));
  if (dashes != words.end()) {
    arguments.insert(arguments.end(), dashes + 1, words.end());
  }
  return Distribute(command, arguments);
}

}  // namespace barnabas::cli
