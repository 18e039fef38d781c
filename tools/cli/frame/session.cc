#include "tools/cli/frame/session.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "proto/types/uuid.h"
#include "storage/env/random.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {

Session::Session(const CommandEnvironment* world, const GlobalFlags* flags,
                 const Command* root)
    : world_(*world), flags_(*flags), root_(*root) {}

absl::Status Session::Print(const Document& document) {
  FormOptions form = form_.value_or(flags_.form);
  form.colour = world_.terminal.out_colour && !flags_.talk.no_colour;
  form.terminal = world_.terminal.out_is_tty;
  absl::StatusOr<std::string> formatted = Format(document, form);
  if (!formatted.ok() && changes_) {
    PrintLine(absl::StrCat("warning: ", formatted.status().message(),
                           "; the result follows as JSON"));
    formatted =
        Format(document, {.form = Form::kJson, .terminal = form.terminal});
  }
  ASSIGN_OR_RETURN(const std::string text, std::move(formatted));
  if (flags_.watch > absl::ZeroDuration()) {
    if (text == shown_) return absl::OkStatus();
    const bool clears = world_.terminal.out_is_tty &&
                        (form.form == Form::kTable || form.form == Form::kWide);
    if (clears) world_.out->WriteVerbatim("\033[H\033[2J");
    shown_ = text;
  }
  world_.out->WriteVerbatim(text);
  return world_.out->Flush();
}

void Session::PrintLine(std::string_view line) {
  PrintPainted(world_.terminal.err_is_tty ? TerminalSafe(line)
                                          : std::string(line));
}

void Session::PrintPainted(std::string_view line) {
  if (flags_.talk.quiet) return;
  absl::MutexLock lock(&say_);
  world_.err->WriteVerbatim(absl::StrCat(AsAbsl(line), "\n"));
  world_.err->Flush().IgnoreError();
}

void Session::WarnOnce(const std::string& warning) const {
  if (!flags_.talk.quiet) WarnDespiteQuiet(warning);
}

void Session::WarnDespiteQuiet(const std::string& warning) const {
  if (warning.empty()) return;
  absl::MutexLock lock(&say_);
  if (!warnings_.insert(warning).second) return;
  world_.err->Write(absl::StrCat("warning: ", warning, "\n"));
  world_.err->Flush().IgnoreError();
}

void Session::PrintVerbose(int level, std::string_view line) {
  if (flags_.talk.verbosity >= level) PrintLine(line);
}

absl::Status Session::Confirm(const std::string& question) {
  if (flags_.writes.yes || !flags_.writes.dry_run.empty()) {
    return absl::OkStatus();
  }
  if (!world_.terminal.in_is_tty || !world_.terminal.err_is_tty) {
    return UsageError(absl::StrCat("no terminal to confirm this: ", question),
                      "add --yes");
  }
  const std::string answer =
      absl::AsciiStrToLower(world_.ask(absl::StrCat(question, " [y/N] ")));
  if (answer == "y" || answer == "yes") return absl::OkStatus();
  return UsageError("not confirmed; nothing was changed");
}

absl::StatusOr<client::ClientOptions> Session::ResolveOptionsOnce(
    const std::function<absl::StatusOr<client::ClientOptions>()>& resolve)
    const {
  absl::MutexLock lock(&resolving_);
  if (!resolved_.has_value()) {
    ASSIGN_OR_RETURN(resolved_, resolve());
  }
  return *resolved_;
}

const std::string& Session::RequestId() {
  if (request_id_.empty()) {
    request_id_ =
        Uuid::FromRandom(env::RandomSeed(), env::RandomSeed()).ToString();
  }
  return request_id_;
}

}  // namespace barnabas::cli
