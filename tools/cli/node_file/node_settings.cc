#include "tools/cli/node_file/node_settings.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/program.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

client::TlsOptions WithNodeFiles(client::TlsOptions tls,
                                 const v1::NodeTls& node) {
  // In mode allow, other nodes may not have TLS yet.
  if (node.folder().empty() || (node.mode() == "allow" && !tls.used())) {
    return tls;
  }
  if (tls.ca_file.empty()) tls.ca_file = node.folder();
  if (tls.certificate_file.empty() && tls.key_file.empty()) {
    tls.certificate_file = absl::StrCat(node.folder(), "/tls.crt");
    tls.key_file = absl::StrCat(node.folder(), "/tls.key");
  }
  return tls;
}

}  // namespace

Flag ConfigFlag(std::string* path, std::string help) {
  return {.names = "--config",
          .value = "FILE",
          .help = std::move(help),
          .set = SetText(path),
          .completes = CompletionKind::kFile};
}

absl::StatusOr<config::NodeFile> LoadNodeFile(const std::string& path) {
  const absl::StatusOr<env::ProgramArguments> read =
      env::ReadNodeSettings(path);
  if (!read.ok()) {
    return WithExitCode(read.status(), static_cast<int>(ExitCode::kUsage));
  }
  return config::WithVariables(
      {read->config, read->config_text, {}, env::HostName()}, read->variables);
}

absl::Status NodeFileError(const absl::Status& status) {
  // The hint for servers names --set, which commands do not have.
  return WithExitCode(
      MakeError(ErrorCode::kInvalidNodeFile, std::string(status.message()),
                "correct the file or the BARNABAS_CFG_ variables"),
      static_cast<int>(ExitCode::kUsage));
}

absl::StatusOr<ControllerAccess> LoadControllerAccess(const Session& session,
                                                      const std::string& path) {
  if (!session.flags().bootstrap.empty() || !session.flags().context.empty()) {
    return UsageError(
        "--config names the cluster, so --bootstrap and --context cannot be "
        "used with it",
        "leave out one of the flags");
  }
  ASSIGN_OR_RETURN(const config::NodeFile file, LoadNodeFile(path));
  const absl::StatusOr<config::NodeClusterAccess> node =
      config::ParseNodeCluster(file);
  if (!node.ok()) return NodeFileError(node.status());
  if (node->cluster.controllers().empty()) {
    return NodeFileError(
        MakeError(ErrorCode::kInvalidNodeFile,
                  absl::StrCat(path, ": \"cluster.controllers\" is missing")));
  }
  ControllerAccess access;
  access.cluster_id = node->cluster.id();
  for (const std::string& text : node->cluster.controllers()) {
    // ParseNodeCluster has validated it.
    access.controllers.push_back(*config::ParseControllerAddress(text));
    access.options.bootstrap.push_back(
        access.controllers.back().address.ToString());
  }
  access.options.client_name = "barnabas-cli";
  access.options.request_timeout =
      session.flags().timeout.value_or(access.options.request_timeout);
  access.options.tls = WithNodeFiles(session.flags().tls, node->tls);
  return access;
}

}  // namespace barnabas::cli
