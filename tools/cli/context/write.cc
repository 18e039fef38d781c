// `context use`, `create`, `edit` and `delete`.
#include <sys/wait.h>

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/context/commands.h"
#include "tools/cli/context/context_store.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/login.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

constexpr char kNewContextEndpoint[] = "localhost:9292";

// Loads the contexts, applies `change`, and saves them.
absl::Status Change(Session& session,
                    const std::function<absl::Status(Contexts*)>& change) {
  const std::string path = ContextsPath(session.world().environment);
  ASSIGN_OR_RETURN(Contexts contexts,
                   LoadContexts(session.world().environment));
  RETURN_IF_ERROR(change(&contexts));
  session.WarnDespiteQuiet(
      OverrideWarning(session.world().environment, contexts.current));
  if (!session.flags().writes.dry_run.empty()) return absl::OkStatus();
  return SaveContexts(path, contexts);
}

absl::Status RunUse(Session& session, const std::string& name) {
  return Change(session, [&](Contexts* contexts) -> absl::Status {
    RETURN_IF_ERROR(contexts->Use(name));
    session.PrintDone(
        absl::StrCat("context \"", contexts->current, "\" selected"));
    return absl::OkStatus();
  });
}

struct CreateFlags {
  std::string name;
  std::string description;
  bool use = false;
};

absl::StatusOr<std::string> StoredPath(const char* flag,
                                       const std::string& path) {
  if (path.empty()) return path;
  std::error_code error;
  // The message omits the value, which may be a secret.
  if (!std::filesystem::is_regular_file(path, error)) {
    return UsageError(absl::StrCat("--", flag, " does not name a file"),
                      "check the path; a context stores only paths");
  }
  // Links are kept, because a renewal may change their targets.
  return std::filesystem::absolute(path).string();
}

absl::StatusOr<client::TlsOptions> WithAbsolutePaths(client::TlsOptions tls) {
  RETURN_IF_ERROR(CheckTlsPair(tls));
  for (const TlsField& field : kTlsFields) {
    if (!field.is_path) continue;
    ASSIGN_OR_RETURN(tls.*field.member,
                     StoredPath(field.key, tls.*field.member));
  }
  return tls;
}

absl::StatusOr<LoginSettings> WithAbsolutePaths(LoginSettings login) {
  RETURN_IF_ERROR(CheckLogin(login));
  for (const LoginField& field : kLoginFields) {
    if (!field.is_path) continue;
    ASSIGN_OR_RETURN(login.*field.member,
                     StoredPath(field.flag, login.*field.member));
  }
  return login;
}

absl::Status RunCreate(Session& session, const CreateFlags& flags) {
  RETURN_IF_ERROR(CheckContextName(flags.name));
  if (!session.flags().node_file.empty()) {
    return UsageError("a context cannot keep --node-file",
                      "give that flag to each command");
  }
  return Change(session, [&](Contexts* contexts) -> absl::Status {
    if (contexts->named.contains(flags.name)) {
      if (session.flags().writes.if_not_exists) {
        session.PrintLine(
            absl::StrCat("context \"", flags.name, "\" already exists"));
        if (flags.use) {
          RETURN_IF_ERROR(contexts->Use(flags.name));
          session.PrintDone(contexts->SelectionText());
        }
        return absl::OkStatus();
      }
      return WithExitCode(
          MakeError(ErrorCode::kInvalidRequest,
                    absl::StrCat("context \"", flags.name, "\" exists"),
                    "barnabas context edit, or delete it first"),
          static_cast<int>(ExitCode::kConflict));
    }
    NamedContext& context = contexts->named[flags.name];
    context.bootstrap = session.flags().bootstrap;
    if (context.bootstrap.empty()) context.bootstrap = {kNewContextEndpoint};
    context.description = flags.description;
    ASSIGN_OR_RETURN(context.tls, WithAbsolutePaths(session.flags().tls));
    ASSIGN_OR_RETURN(context.login, WithAbsolutePaths(session.flags().login));
    if (flags.use || contexts->current.empty()) {
      RETURN_IF_ERROR(contexts->Use(flags.name));
    }
    session.PrintDone(
        absl::StrCat("context \"", flags.name, "\" created",
                     contexts->current == flags.name ? " and selected" : ""));
    return absl::OkStatus();
  });
}

absl::Status RunDelete(Session& session, const std::string& name) {
  return Change(session, [&](Contexts* contexts) -> absl::Status {
    const absl::StatusOr<NamedContext> found = contexts->Get(name);
    if (!found.ok()) {
      return session.flags().writes.if_exists ? absl::OkStatus()
                                              : found.status();
    }
    contexts->named.erase(name);
    session.PrintDone(absl::StrCat("context \"", name, "\" deleted"));
    if (contexts->previous == name) contexts->previous.clear();
    if (contexts->current == name) {
      contexts->current = std::exchange(contexts->previous, "");
      session.PrintDone(contexts->SelectionText());
    }
    return absl::OkStatus();
  });
}

absl::Status RunEdit(Session& session) {
  const std::string path = ContextsPath(session.world().environment);
  // A file with errors is opened as it is, so that they can be corrected.
  std::error_code error;
  if (!std::filesystem::exists(path, error)) {
    RETURN_IF_ERROR(SaveContexts(path, Contexts()));
  }
  const Environment& environment = session.world().environment;
  const absl::StatusOr<Contexts> before = LoadContexts(environment);
  std::string editor = environment("EDITOR").value_or("");
  if (editor.empty()) editor = environment("VISUAL").value_or("vi");
  const int ended = std::system(absl::StrCat(editor, " '", path, "'").c_str());
  if (ended == -1 || !WIFEXITED(ended) || WEXITSTATUS(ended) != 0) {
    return UsageError(absl::StrCat("the editor \"", editor, "\" failed"),
                      "set EDITOR to one that works");
  }
  ASSIGN_OR_RETURN(const Contexts after, LoadContexts(environment));
  if (!before.ok() || before->SelectionText() != after.SelectionText()) {
    session.PrintLine(after.SelectionText());
  }
  session.WarnDespiteQuiet(OverrideWarning(environment, after.current));
  return absl::OkStatus();
}

}  // namespace

Command ContextUse() {
  auto name = std::make_shared<std::string>();
  Command command{.name = "use",
                  .aliases = {"select"},
                  .summary = "Select a context; - selects the previous one"};
  command.writes = Writes{.dry_run = true};
  command.arguments = {{.name = "NAME",
                        .help = "The context, or - for the previous one.",
                        .set = SetText(name.get()),
                        .completes = CompletionKind::kContext}};
  command.run = [name](Session& session) { return RunUse(session, *name); };
  return command;
}

Command ContextCreate() {
  auto flags = std::make_shared<CreateFlags>();
  Command command{.name = "create",
                  .aliases = {"add"},
                  .summary = "Create a context for the cluster at -b"};
  command.details =
      "The context also keeps the flags of TLS, passwords and tokens,\n"
      "with absolute paths.\n\n"
      "Example: barnabas context create prod -b b1.example.org:9292 \\\n"
      "           --cacert ca.crt --cert tls.crt --key tls.key";
  command.writes = Writes{.dry_run = true, .if_not_exists = true};
  command.flags = {
      {.names = "--description",
       .value = "TEXT",
       .help = "Description of the cluster.",
       .set = SetText(&flags->description),
       .may_be_empty = true},
      {.names = "--use",
       .help = "Also select the context.",
       .set = SetSwitch(&flags->use)},
  };
  command.arguments = {{.name = "NAME",
                        .help = "Letters, digits, '.', '_', '-'.",
                        .set = SetText(&flags->name)}};
  command.run = [flags](Session& session) {
    return RunCreate(session, *flags);
  };
  return command;
}

Command ContextEdit() {
  Command command{.name = "edit",
                  .summary = "Open the file of all contexts in $EDITOR"};
  command.writes = Writes{};
  command.run = RunEdit;
  return command;
}

Command ContextDelete() {
  auto name = std::make_shared<std::string>();
  Command command{.name = "delete",
                  .aliases = {"rm"},
                  .summary = "Delete a context; the cluster is not changed"};
  command.writes = Writes{.dry_run = true, .if_exists = true};
  command.arguments = {{.name = "NAME",
                        .help = "The context.",
                        .set = SetText(name.get()),
                        .completes = CompletionKind::kContext}};
  command.run = [name](Session& session) { return RunDelete(session, *name); };
  return command;
}

}  // namespace barnabas::cli
