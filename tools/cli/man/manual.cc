#include "tools/cli/man/manual.h"

#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "proto/types/version.h"
#include "tools/cli/frame/global_flags.h"
#include "tools/cli/frame/help.h"
#include "tools/cli/help/pages.h"

namespace barnabas::cli {
namespace {

// mandoc reports longer lines of filled text.
constexpr size_t kLineBytesMax = 76;

// Keeps characters literal, so that examples can be copied from a page.
std::string Escaped(absl::string_view text) {
  return absl::StrCat(absl::StartsWith(text, ".") ? "\\&" : "",
                      absl::StrReplaceAll(text, {{"\\", "\\e"},
                                                 {"-", "\\-"},
                                                 {"'", "\\(aq"},
                                                 {"\"", "\\(dq"},
                                                 {"`", "\\(ga"},
                                                 {"~", "\\(ti"},
                                                 {"^", "\\(ha"}}));
}

std::string Filled(const std::string& text) {
  std::string out;
  std::string line;
  for (absl::string_view part : absl::StrSplit(text, ' ', absl::SkipEmpty())) {
    const std::string word = Escaped(part);
    if (!line.empty() && line.size() + word.size() >= kLineBytesMax) {
      absl::StrAppend(&out, line, "\n");
      line.clear();
    }
    absl::StrAppend(&line, line.empty() ? "" : " ", word);
  }
  return line.empty() ? out : absl::StrCat(out, line, "\n");
}

std::string Verbatim(absl::string_view text) {
  std::string out = ".nf\n";
  for (absl::string_view line :
       absl::StrSplit(absl::StripTrailingAsciiWhitespace(text), '\n')) {
    absl::StrAppend(&out, Escaped(line), "\n");
  }
  return out + ".fi\n";
}

std::string SectionOf(const std::string& title, const std::string& body) {
  return body.empty() ? "" : absl::StrCat(".SH ", title, "\n", body);
}

std::string Entry(const std::string& term, const std::string& text) {
  return absl::StrCat(".TP\n.B \"", Escaped(term), "\"\n", Filled(text));
}

std::string Reference(const std::string& page) {
  return absl::StrCat(".BR ", Escaped(page), " (1)");
}

std::string Heading(const std::string& page, const std::string& summary,
                    absl::Time date) {
  return absl::StrCat(".TH ", absl::AsciiStrToUpper(page), " 1 ",
                      absl::FormatTime("%Y-%m-%d", date, absl::UTCTimeZone()),
                      " \"Barnabas ", kVersion, "\" Barnabas\n.nh\n.ad l\n",
                      SectionOf("NAME", Filled(page + " - " + summary)));
}

std::string FlagEntries(const std::vector<Flag>& flags) {
  std::string out;
  for (const Flag& flag : flags) {
    if (!flag.refused.empty() || flag.names.empty()) continue;
    out += Entry(FlagSynopsis(flag), flag.help);
  }
  return out;
}

// The sections that apply to all commands.
std::string CommonSections() {
  GlobalFlags flags;
  return absl::StrCat(
      SectionOf("OPTIONS", FlagEntries(GlobalFlagTable(&flags))),
      SectionOf(
          "ENVIRONMENT",
          Entry("BARNABAS_BOOTSTRAP, BARNABAS_CONTEXT",
                "The defaults of --bootstrap and --context.") +
              Entry("BARNABAS_TLS, BARNABAS_CACERT, BARNABAS_SERVER_NAME",
                    "The defaults of --tls, --cacert and --server-name.") +
              Entry("BARNABAS_CERT, BARNABAS_KEY",
                    "The defaults of --cert and --key.") +
              Entry("BARNABAS_DEV_DATA",
                    "The directory of the cluster that dev kill, resume, add, "
                    "logs and status address.")),
      SectionOf("FILES",
                Entry("~/.config/barnabas/contexts.yaml",
                      "The contexts. XDG_CONFIG_HOME replaces ~/.config.")),
      SectionOf("EXIT STATUS", Verbatim(HelpPage("exit-codes"))));
}

std::string Description(const Command& command) {
  std::string out = Filled(command.summary + ".");
  if (!command.aliases.empty()) {
    out += Filled("Other names: " + absl::StrJoin(command.aliases, ", ") + ".");
  }
  if (!command.details.empty()) out += ".PP\n" + Verbatim(command.details);
  return out;
}

// Adds the pages of a command and of all below it. `above` has the references
// to its ancestors.
void AddPages(const Command& command, const Selection& selected,
              const std::vector<std::string>& above, absl::Time date,
              Manual* manual) {
  const std::string page =
      absl::StrReplaceAll(PathText(selected), {{" ", "-"}});
  std::vector<std::string> parents = above;
  parents.push_back(Reference(page));
  std::string children;
  for (const Command& child : command.children) {
    if (child.summary.empty() || IsUnsupported(child)) continue;
    absl::StrAppend(&children, ".TP\n", Reference(page + "-" + child.name),
                    "\n", Filled(child.summary + "."));
    Selection below = selected;
    below.path.push_back(&child);
    AddPages(child, below, parents, date, manual);
  }
  std::string arguments;
  for (const Argument& argument : command.arguments) {
    arguments += Entry(argument.name, argument.help);
  }
  (*manual)[page + ".1"] = absl::StrCat(
      Heading(page, command.summary, date),
      SectionOf("SYNOPSIS", Filled(CommandSynopsis(command, selected))),
      SectionOf("DESCRIPTION", Description(command)),
      SectionOf("COMMANDS", children), SectionOf("ARGUMENTS", arguments),
      SectionOf("OPTIONS", FlagEntries(command.flags)),
      above.empty()
          ? CommonSections()
          : SectionOf("SEE ALSO", absl::StrJoin(above, ",\n") + "\n"));
}

}  // namespace

Manual ManualOf(const Command& root, absl::Time date) {
  Manual manual;
  AddPages(root, {}, {}, date, &manual);
  std::vector<std::string> references;
  for (const std::string& name : HelpPageNames()) {
    const std::string page = "barnabas-help-" + name;
    manual[page + ".1"] =
        absl::StrCat(Heading(page, "The help page \"" + name + "\"", date),
                     SectionOf("DESCRIPTION", Verbatim(HelpPage(name))),
                     SectionOf("SEE ALSO", Reference("barnabas") + "\n"));
    references.push_back(Reference(page));
  }
  manual["barnabas.1"] +=
      SectionOf("SEE ALSO", absl::StrJoin(references, ",\n") + "\n");
  return manual;
}

}  // namespace barnabas::cli
