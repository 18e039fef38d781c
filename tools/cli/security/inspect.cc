// `security certs inspect`.
#include <memory>

#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "storage/env/posix_file.h"
#include "storage/env/tls/tls_probe.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/diagnosis.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/security/certificate_table.h"
#include "tools/cli/security/commands.h"

namespace barnabas::cli {
namespace {

constexpr absl::Duration kInspectTime = absl::Seconds(10);

absl::Status InspectServer(Session& session, const std::string& address) {
  ASSIGN_OR_RETURN(const auto endpoints, ParseEndpoints(address));
  if (endpoints.size() > 1) {
    return UsageError("there are several addresses", "inspect one at a time");
  }
  ASSIGN_OR_RETURN(const auto options, ClientOptionsFor(session));
  tls::ProbeRequest request = ProbeRequestFor(options, endpoints.front());
  request.tls = true;
  request.timeout = session.flags().timeout.value_or(kInspectTime);
  ASSIGN_OR_RETURN(const tls::ProbeResult result, tls::Probe(request));
  const absl::Status refusal = ErrorOfProbe(request, result);
  if (result.chain.empty()) return refusal;
  const std::string problem(refusal.message());
  Document document = CertificateTable(result.chain, session.clock().Wall());
  document.tree.Add("version", Tree::Text(result.version))
      .Add("accepted", Tree::Bool(refusal.ok()))
      .Add("problem", Tree::Text(problem));
  RETURN_IF_ERROR(session.Print(document));
  session.PrintLine(absl::StrCat(
      result.version, "; with the present settings, commands ",
      refusal.ok() ? "can connect" : "cannot connect: ", Visible(problem)));
  return absl::OkStatus();
}

absl::StatusOr<std::vector<tls::Certificate>> ReadCertificates(
    std::string path) {
  env::PosixFileSystem files;
  if (files.IsDirectory(path)) {
    path += files.Exists(path + "/tls.crt") ? "/tls.crt" : "/ca.crt";
  }
  ASSIGN_OR_RETURN(const tls::PemFile file, tls::ReadPemFile(path));
  return tls::DescribeAll(file);
}

absl::Status RunInspect(Session& session, const std::string& target) {
  if (target.find(':') != std::string::npos &&
      target.find('/') == std::string::npos &&
      !env::PosixFileSystem().Exists(target)) {
    return InspectServer(session, target);
  }
  const auto certificates = ReadCertificates(target);
  if (!certificates.ok()) {
    return UsageError(std::string(certificates.status().message()),
                      "name a certificate in PEM format, or HOST:PORT");
  }
  return session.Print(CertificateTable(*certificates, session.clock().Wall()));
}

}  // namespace

Command CertsInspect() {
  auto target = std::make_shared<std::string>();
  Command command{.name = "inspect",
                  .summary = "Show the certificates of a file or a server"};
  command.details =
      "Invalid certificates are shown too, with exit code 0. For a server, "
      "the\n"
      "command also says whether the present TLS settings permit a connection.";
  command.arguments = {
      {.name = "SOURCE",
       .help = "A PEM file, a folder with tls.crt or ca.crt, or HOST:PORT.",
       .set = SetText(target.get()),
       .completes = CompletionKind::kFile}};
  command.run = [target](Session& session) {
    return RunInspect(session, *target);
  };
  return command;
}

}  // namespace barnabas::cli
