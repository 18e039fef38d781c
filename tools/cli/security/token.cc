// `security token init` and `create`. Neither calls a cluster.
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "metadata/access/principal.h"
#include "proto/types/status_macros.h"
#include "storage/env/credentials/jwt.h"
#include "storage/env/posix_file.h"
#include "storage/env/tls/certificate.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/text_decoder.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/security/acl_flags.h"
#include "tools/cli/security/commands.h"

namespace barnabas::cli {
namespace {

constexpr char kSigningKeyFile[] = "/signing.key";
constexpr char kPublicKeysFile[] = "/keys.json";

struct TokenFlags {
  std::string folder;
  std::string subject;
  std::string issuer = "local";
  std::string audience = "barnabas";
  std::vector<std::string> groups;
  absl::Duration valid_for = absl::Hours(1);
};

// The file has its mode from the start, so that nobody else can open a key.
absl::Status WriteNewFile(const std::string& path, const std::string& text,
                          mode_t mode) {
  const int created =
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
  if (created < 0) return env::PosixError(errno, "create", path);
  ::close(created);
  env::PosixFileSystem files;
  const auto file = files.Open(path, env::OpenMode::kReadWrite);
  absl::Status status =
      file.ok() ? (*file)->WriteAt(0, {text, "\n"}) : file.status();
  if (status.ok()) status = (*file)->Sync();
  if (!status.ok()) files.RemoveFile(path).IgnoreError();
  return status;
}

absl::Status SaveSigningKey(const std::string& folder) {
  ASSIGN_OR_RETURN(const auto key, credentials::MakeSigningKey());
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (error) return env::PosixError(error.value(), "create", folder);
  RETURN_IF_ERROR(
      WriteNewFile(folder + kSigningKeyFile, key.private_jwk, 0600));
  RETURN_IF_ERROR(
      WriteNewFile(folder + kPublicKeysFile, key.public_jwks, 0644));
  return env::PosixFileSystem().SyncDirectory(folder);
}

absl::Status RunTokenInit(Session& session, const TokenFlags& flags) {
  const std::string secret = flags.folder + kSigningKeyFile;
  const std::string keys = flags.folder + kPublicKeysFile;
  env::PosixFileSystem files;
  if (files.Exists(secret) || files.Exists(keys)) {
    if (!session.flags().writes.if_not_exists ||
        files.Exists(secret) != files.Exists(keys)) {
      return WithExitCode(
          UsageError(flags.folder + " contains a key, which is never replaced",
                     "choose another folder"),
          static_cast<int>(ExitCode::kConflict));
    }
  } else if (session.dry_run()) {
    session.PrintLine("nothing was written (dry run)");
  } else {
    RETURN_IF_ERROR(SaveSigningKey(flags.folder));
    session.PrintLine(absl::StrCat(
        "keep ", secret, " secret. Copy ", keys,
        " to each broker, and add to its node file:\n"
        "authentication:\n  issuers:\n  - {issuer: ",
        flags.issuer, ", audience: ", flags.audience, ", prefix: \"",
        flags.issuer, ":\", groups_claim: /groups, keys_file: PATH}"));
  }
  Tree tree = Tree::Object();
  tree.Add("keysFile", Tree::Text(keys))
      .Add("signingKeyFile", Tree::Text(secret));
  const Table table{{{"KEYS-FILE"}, {"SIGNING-KEY"}}, {{keys, secret}}};
  return session.Print({std::move(tree), "", {{"", table}}});
}

absl::Status CheckClaimName(const std::string& name) {
  if (access::CheckRoleMember(name).ok()) {
    return UsageError(name + " is a principal, not a name",
                      "brokers add the kind and the prefix; leave them out");
  }
  return AsUsageError(access::CheckCredentialName(name));
}

absl::Status RunTokenCreate(Session& session, const TokenFlags& flags) {
  constexpr char kKeysHint[] =
      "--keys DIR, with a folder made by barnabas security token init";
  if (flags.folder.empty()) return UsageError("--keys is missing", kKeysHint);
  if (flags.valid_for < absl::Seconds(1))
    return UsageError("--valid-for is less than a second", "--valid-for 1h");
  RETURN_IF_ERROR(CheckClaimName(flags.subject));
  Tree groups = Tree::List();
  for (const std::string& group : flags.groups) {
    RETURN_IF_ERROR(CheckClaimName(group));
    groups.items.push_back(Tree::Text(group));
  }
  const absl::Time now = session.clock().Wall();
  Tree claims = Tree::Object();
  claims.Add("iss", Tree::Text(flags.issuer))
      .Add("sub", Tree::Text(flags.subject))
      .Add("aud", Tree::Text(flags.audience))
      .Add("iat", Tree::Number(absl::ToUnixSeconds(now)))
      .Add("exp", Tree::Number(absl::ToUnixSeconds(now + flags.valid_for)))
      .Add("groups", std::move(groups));
  const std::string path = flags.folder + kSigningKeyFile;
  const auto key = ReadTextFile(path);
  if (!key.ok())
    return UsageError(std::string(key.status().message()), kKeysHint);
  session.WarnOnce(tls::KeyModeWarning(path));
  const auto token = credentials::SignToken(*key, ToJson(claims, false));
  RETURN_IF_ERROR(AsUsageError(WithPrefix(token.status(), path)));
  // A token cannot be revoked, so a dry run shows only the claims.
  Tree tree = Tree::Object();
  if (!session.dry_run()) tree.Add("token", Tree::Text(*token));
  tree.Add("claims", claims);
  FormOptions form = session.flags().form;
  form.shape.no_headers = true;
  session.UseForm(form);
  const Table table{{{"TOKEN"}},
                    {{session.dry_run() ? ToJson(claims, false) : *token}}};
  return session.Print({std::move(tree), "", {{"", table}}});
}

Command TokenInit() {
  auto flags = std::make_shared<TokenFlags>();
  Command command{.name = "init", .summary = "Create a key that signs tokens"};
  command.details =
      "Writes signing.key, and keys.json for the brokers. Use one key for "
      "each\ncluster. A key is never replaced.";
  command.arguments = {
      {.name = "DIR",
       .help = "Folder for the files; it is created if necessary.",
       .set = SetText(&flags->folder),
       .completes = CompletionKind::kFile}};
  command.writes = Writes{.dry_run = true,
                          .if_not_exists = true,
                          .columns = {"KEYS-FILE", "SIGNING-KEY"}};
  command.run = [flags](Session& session) {
    return RunTokenInit(session, *flags);
  };
  return command;
}

Command TokenCreate() {
  auto flags = std::make_shared<TokenFlags>();
  Command command{.name = "create", .summary = "Sign a token and print it"};
  command.details =
      "Example: barnabas security token create alice --keys issuer > token";
  command.arguments = {{.name = "SUBJECT",
                        .help = "The user, without User: and the prefix.",
                        .set = SetText(&flags->subject)}};
  command.flags = {{.names = "--keys",
                    .value = "DIR",
                    .help = "Folder with signing.key.",
                    .set = SetText(&flags->folder),
                    .completes = CompletionKind::kFile},
                   {.names = "--group",
                    .value = "NAME",
                    .help = "A group of the user; may be repeated.",
                    .set = AddText(&flags->groups)},
                   {.names = "--valid-for",
                    .value = "DURATION",
                    .help = "Length of the validity; default 1h.",
                    .set = SetDuration(&flags->valid_for)},
                   {.names = "--issuer",
                    .value = "NAME",
                    .help = "The issuer in the node file; default local.",
                    .set = SetName(&flags->issuer)},
                   {.names = "--audience",
                    .value = "NAME",
                    .help = "The audience in the node file; default barnabas.",
                    .set = SetName(&flags->audience)}};
  command.writes = Writes{.dry_run = true, .columns = {"TOKEN"}};
  command.run = [flags](Session& session) {
    return RunTokenCreate(session, *flags);
  };
  return command;
}

}  // namespace

Command TokenCommands() {
  return {.name = "token",
          .summary = "Sign tokens, for a cluster without another issuer",
          .children = {TokenInit(), TokenCreate()}};
}

}  // namespace barnabas::cli
