// `security certs init` and `security certs issue`.
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "metadata/access/principal.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/uuid.h"
#include "storage/env/posix_file.h"
#include "storage/env/tls/certificate_maker.h"
#include "tools/cli/formats/offset_spec.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/security/acl_flags.h"
#include "tools/cli/security/certificate_table.h"
#include "tools/cli/security/commands.h"

namespace barnabas::cli {
namespace {

constexpr int kCaDays = 3650;
constexpr int kCertificateDays = 365;
// A new certificate is valid at once on a machine whose clock is behind.
constexpr absl::Duration kClockSkew = absl::Minutes(5);

struct IssueFlags {
  std::string folder;
  std::string ca_folder;
  absl::Duration valid_for;
  std::optional<std::string> not_before;
  // For a user.
  std::string name;
  // For a node.
  std::string cluster_id;
  std::optional<int32_t> node_id;
  std::vector<std::string> hosts;
};

// Returns a request that has only its validity period.
absl::StatusOr<tls::CertificateRequest> RequestOf(const Session& session,
                                                  const IssueFlags& flags) {
  if (flags.folder.empty()) {
    return UsageError("the name of the folder is empty",
                      "write . for the working directory");
  }
  if (flags.valid_for < absl::Seconds(1)) {
    return UsageError("--valid-for is less than a second", "--valid-for 90d");
  }
  const absl::Time now = session.clock().Wall();
  if (!flags.not_before.has_value()) {
    return tls::CertificateRequest{.not_before = now - kClockSkew,
                                   .not_after = now + flags.valid_for};
  }
  ASSIGN_OR_RETURN(const int64_t ms, ParseTimePoint(*flags.not_before, now));
  const absl::Time begin = absl::FromUnixMillis(ms);
  return tls::CertificateRequest{.not_before = begin,
                                 .not_after = begin + flags.valid_for};
}

bool IsDryRun(const Session& session) {
  return !session.flags().writes.dry_run.empty();
}

absl::Status PrintCertificate(Session& session, const tls::PemFile& file) {
  ASSIGN_OR_RETURN(const auto certificates, tls::DescribeAll(file));
  if (IsDryRun(session)) session.PrintLine("nothing was written (dry run)");
  return session.Print(CertificateTable(certificates, session.clock().Wall()));
}

absl::Status RunInit(Session& session, const IssueFlags& flags) {
  ASSIGN_OR_RETURN(const auto period, RequestOf(session, flags));
  env::PosixFileSystem files;
  if (files.Exists(flags.folder + "/ca.crt") ||
      files.Exists(flags.folder + "/ca.key")) {
    if (session.flags().writes.if_not_exists) {
      ASSIGN_OR_RETURN(const auto present, tls::LoadCa(flags.folder));
      return PrintCertificate(session, present.certificate);
    }
    return WithExitCode(
        UsageError(flags.folder + " contains a CA, which is never replaced",
                   "choose another folder, or keep it with --if-not-exists"),
        static_cast<int>(ExitCode::kConflict));
  }
  ASSIGN_OR_RETURN(const tls::CertifiedKey ca,
                   tls::MakeCa(period.not_before, period.not_after));
  if (!IsDryRun(session)) {
    RETURN_IF_ERROR(tls::SaveCa(flags.folder, ca));
    session.PrintLine(
        absl::StrCat("wrote ca.crt and ca.key to ", flags.folder,
                     "; keep ca.key secret, no node or client needs it"));
  }
  return PrintCertificate(session, ca.certificate);
}

// A certificate is useless after its CA has expired.
absl::Status EndWithCa(Session& session, const tls::PemFile& ca,
                       tls::CertificateRequest* request) {
  ASSIGN_OR_RETURN(const auto chain, tls::DescribeAll(ca));
  const absl::Time end = chain.front().not_after;
  if (end <= session.clock().Wall() || end <= request->not_before) {
    return UsageError(absl::StrCat("the CA ", ca.path, " is valid only until ",
                                   tls::ValidityText(end)),
                      "create a new CA: barnabas security certs init DIR");
  }
  if (end < request->not_after) {
    request->not_after = end;
    session.PrintLine("warning: the certificate ends early, with its CA");
  }
  return absl::OkStatus();
}

// A user's certificate in the folder of a node would stop that node, and the
// reverse would give the user the rights of a node.
absl::Status CheckSameKind(const std::string& folder,
                           const tls::CertificateRequest& request) {
  // A missing or damaged certificate is replaced.
  const auto file = tls::ReadPemFile(folder + "/tls.crt");
  if (!file.ok()) return absl::OkStatus();
  const auto present = tls::DescribeAll(*file);
  if (!present.ok() || present->front().uris.empty() == request.uris.empty()) {
    return absl::OkStatus();
  }
  return WithExitCode(
      UsageError(absl::StrCat(folder, " contains the certificate of a ",
                              request.uris.empty() ? "node" : "user"),
                 "choose another folder, or delete " + file->path),
      static_cast<int>(ExitCode::kConflict));
}

// Other programs use the name tls.key too, and a key cannot be made again.
absl::Status CheckKeyIsReplaceable(const std::string& folder,
                                   const tls::PemFile& ca) {
  env::PosixFileSystem files;
  const std::string key = folder + "/tls.key";
  if (!files.Exists(key)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto signer, tls::DescribeAll(ca));
  // If the certificate is missing or damaged, the folder's CA shows its origin.
  for (const char* name : {"/tls.crt", "/ca.crt"}) {
    const auto file = tls::ReadPemFile(folder + name);
    const auto chain = file.ok() ? tls::DescribeAll(*file) : file.status();
    if (!chain.ok()) continue;
    const std::string& issuer = chain->front().issuer;
    if (issuer == signer.front().subject ||
        absl::StartsWith(issuer, "CN=Barnabas CA "))
      return absl::OkStatus();
    break;
  }
  return WithExitCode(
      UsageError(key + " exists, and has no certificate from this CA or from a "
                       "CA that barnabas made",
                 "choose another folder, or move that file away"),
      static_cast<int>(ExitCode::kConflict));
}

absl::Status Issue(Session& session, const IssueFlags& flags,
                   tls::CertificateRequest request) {
  constexpr char kCaHint[] =
      "--ca DIR, with a folder made by barnabas security certs init";
  if (flags.ca_folder.empty()) return UsageError("--ca is missing", kCaHint);
  const absl::StatusOr<tls::CertifiedKey> ca = tls::LoadCa(flags.ca_folder);
  if (!ca.ok()) return UsageError(std::string(ca.status().message()), kCaHint);
  if (session.flags().writes.if_not_exists &&
      env::PosixFileSystem().Exists(flags.folder + "/tls.crt")) {
    ASSIGN_OR_RETURN(const auto present,
                     tls::ReadPemFile(flags.folder + "/tls.crt"));
    return PrintCertificate(session, present);
  }
  RETURN_IF_ERROR(CheckSameKind(flags.folder, request));
  RETURN_IF_ERROR(CheckKeyIsReplaceable(flags.folder, ca->certificate));
  RETURN_IF_ERROR(EndWithCa(session, ca->certificate, &request));
  const auto issued = tls::MakeCertificate(*ca, request);
  RETURN_IF_ERROR(
      WithExitCode(issued.status(), static_cast<int>(ExitCode::kUsage)));
  if (!IsDryRun(session)) {
    RETURN_IF_ERROR(
        tls::SaveCertificate(flags.folder, *issued, ca->certificate));
    session.PrintLine("wrote tls.crt, tls.key and ca.crt to " + flags.folder);
    ASSIGN_OR_RETURN(const tls::PemFile trusted,
                     tls::ReadPemFile(flags.folder + "/ca.crt"));
    if (trusted.text != ca->certificate.text) {
      session.PrintLine(
          absl::StrCat("the earlier CAs remain trusted; to end that: cp ",
                       ca->certificate.path, " ", trusted.path));
    }
  }
  return PrintCertificate(session, issued->certificate);
}

absl::Status RunIssueNode(Session& session, const IssueFlags& flags) {
  const Uuid cluster = Uuid::Parse(flags.cluster_id).value_or(Uuid());
  if (cluster == Uuid()) {
    return UsageError(
        flags.cluster_id.empty()
            ? "--cluster-id is missing"
            : absl::StrCat("\"", flags.cluster_id, "\" is no cluster id"),
        "use cluster.id of the node file, or barnabas storage random-id for a "
        "new cluster");
  }
  if (flags.hosts.empty()) {
    return UsageError("--host is missing",
                      "add --host for each host that the node advertises");
  }
  ASSIGN_OR_RETURN(auto request, RequestOf(session, flags));
  request.name = flags.node_id.has_value()
                     ? absl::StrCat("node-", *flags.node_id)
                     : "node";
  request.for_servers = true;
  request.for_clients = true;
  request.hosts = flags.hosts;
  request.uris = {tls::NodeUri(cluster.ToString(), flags.node_id)};
  return Issue(session, flags, std::move(request));
}

absl::Status RunIssueUser(Session& session, const IssueFlags& flags) {
  RETURN_IF_ERROR(AsUsageError(access::CheckCredentialName(flags.name)));
  ASSIGN_OR_RETURN(auto request, RequestOf(session, flags));
  request.name = flags.name;
  request.for_clients = true;
  return Issue(session, flags, std::move(request));
}

void AddFolderAndPeriod(int days, IssueFlags* flags, Command* command) {
  flags->valid_for = days * absl::Hours(24);
  command->writes = Writes{
      .dry_run = true,
      .if_not_exists = true,
      .columns = ColumnNames(
          CertificateTable({}, absl::UnixEpoch()).sections.front().table)};
  command->arguments.push_back(
      {.name = "DIR",
       .help = "Folder for the files; it is created if necessary.",
       .set = SetText(&flags->folder),
       .completes = CompletionKind::kFile});
  command->flags.push_back(
      {.names = "--valid-for",
       .value = "DURATION",
       .help = absl::StrCat("Length of the validity; default ", days, "d."),
       .set = SetDuration(&flags->valid_for)});
  command->flags.push_back(
      {.names = "--not-before",
       .value = "TIME",
       .help = "Start of the validity, such as 2030-05-01 or -2h; default now.",
       .set = SetText(&flags->not_before)});
}

Flag CaFlag(IssueFlags* flags) {
  return {.names = "--ca",
          .value = "DIR",
          .help = "Folder with ca.crt and ca.key.",
          .set = SetText(&flags->ca_folder),
          .completes = CompletionKind::kFile};
}

Command IssueNode() {
  auto flags = std::make_shared<IssueFlags>();
  Command command{.name = "node",
                  .summary = "Issue a certificate for brokers or controllers"};
  command.details =
      "Example: barnabas security certs issue node tls --ca ca \\\n"
      "           --cluster-id ID --node-id 100 --host b1.example.org";
  command.flags = {
      CaFlag(flags.get()),
      {.names = "--cluster-id",
       .value = "ID",
       .help = "The cluster to which the node belongs.",
       .set = SetText(&flags->cluster_id)},
      {.names = "--node-id",
       .value = "N",
       .help = "The node that may use it; default: any node of the cluster.",
       .set = SetInteger(&flags->node_id, 0, INT32_MAX)},
      {.names = "--host",
       .value = "HOST",
       .help = "A name, *.DOMAIN or IP address of the node; may be repeated.",
       .set = AddText(&flags->hosts)}};
  AddFolderAndPeriod(kCertificateDays, flags.get(), &command);
  command.run = [flags](Session& session) {
    return RunIssueNode(session, *flags);
  };
  return command;
}

Command IssueUser() {
  auto flags = std::make_shared<IssueFlags>();
  Command command{.name = "user",
                  .summary = "Issue a certificate for a client"};
  command.details =
      "Example: barnabas security certs issue user alice alice-tls --ca ca";
  command.flags = {CaFlag(flags.get())};
  command.arguments = {{.name = "NAME",
                        .help = "The person or application.",
                        .set = SetName(&flags->name)}};
  AddFolderAndPeriod(kCertificateDays, flags.get(), &command);
  command.run = [flags](Session& session) {
    return RunIssueUser(session, *flags);
  };
  return command;
}

}  // namespace

Command CertsInit() {
  auto flags = std::make_shared<IssueFlags>();
  Command command{.name = "init",
                  .summary = "Create a certificate authority (CA)"};
  command.details = "Writes ca.crt and ca.key. A CA is never replaced.";
  AddFolderAndPeriod(kCaDays, flags.get(), &command);
  command.run = [flags](Session& session) { return RunInit(session, *flags); };
  return command;
}

Command CertsIssue() {
  Command command{.name = "issue", .summary = "Issue or renew a certificate"};
  command.details =
      "Writes tls.crt, tls.key and ca.crt. To renew, repeat the command, also\n"
      "while the folder is in use. CAs that it contains remain trusted.";
  command.children = {IssueNode(), IssueUser()};
  return command;
}

}  // namespace barnabas::cli
