#include "tools/cli/frame/node_access.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "barnabas/v1/discovery.grpc.pb.h"
#include "client/admin/cluster_admin.h"
#include "client/admin/node_ask.h"
#include "client/admin/node_caller.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/program.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

// From this level of the feature "metadata" on, the peer listeners of brokers
// serve the public API.
constexpr int32_t kPeerApiLevel = 10;
constexpr absl::Duration kBrokerSearchTimeout = absl::Seconds(4);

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

absl::StatusOr<ControllerAccess> ReadControllerAccess(const Session& session,
                                                      const std::string& path) {
  const GlobalFlags& flags = session.flags();
  if (flags.login.used() || !flags.context.empty()) {
    return UsageError(
        "a node file gives the command its identity, so --context and the "
        "flags of passwords and tokens cannot be used with it",
        "leave out one of the flags");
  }
  if (!flags.node_file.empty() && flags.node_file != path) {
    return UsageError("--config and --node-file name different files",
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
  // With --config, --cert may name the certificate of a user.
  if (flags.tls.certificate_file.empty() || !flags.node_file.empty())
    access.options.credentials.node_id = node->node_id;
  return access;
}

// Returns `controllers` if a call fails. The command's own call then reports
// the error, unless it needs neither a broker nor an active controller.
client::ClientOptions WithBrokers(const client::ClientOptions& controllers) {
  client::ClientOptions options = controllers;
  options.request_timeout =
      std::min(options.request_timeout, kBrokerSearchTimeout);
  client::NodeCaller quorum(options, options.bootstrap);
  const auto features =
      client::ClusterAdmin::Make(&quorum)->DescribeFeatures({});
  if (!features.ok()) return controllers;
  const auto cluster =
      client::ReadPart<v1::Discovery, v1::DescribeClusterResponse>(
          &quorum, v1::DescribeClusterRequest(),
          &v1::Discovery::Stub::DescribeCluster);
  if (!cluster.ok()) return controllers;
  const bool at_peers = std::any_of(
      features->features().begin(), features->features().end(),
      [](const v1::FeatureInfo& feature) {
        return feature.name() == "metadata" && feature.level() >= kPeerApiLevel;
      });
  if (!at_peers) options.credentials.node_id.reset();
  std::vector<std::string>& brokers = options.bootstrap;
  brokers.clear();
  for (const v1::BrokerInfo& broker : cluster->brokers()) {
    if (broker.state() != v1::BROKER_STATE_RUNNING) continue;
    // The node of the file comes first, for --local.
    const bool own = broker.id() == controllers.credentials.node_id;
    for (const v1::Endpoint& endpoint : broker.endpoints()) {
      if (endpoint.listener() != (at_peers ? "peer" : "client")) continue;
      brokers.insert(
          own ? brokers.begin() : brokers.end(),
          config::HostPort{endpoint.host(), endpoint.port()}.ToString());
    }
  }
  if (brokers.empty()) return controllers;
  client::NodeCaller any(options, brokers);
  const auto answer =
      client::ReadPart<v1::Discovery, v1::GetServerInfoResponse>(
          &any, v1::GetServerInfoRequest(),
          &v1::Discovery::Stub::GetServerInfo);
  options.request_timeout = controllers.request_timeout;
  return answer.ok() ? options : controllers;
}

}  // namespace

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
  return ReadControllerAccess(session, path);
}

absl::StatusOr<client::ClientOptions> OptionsOfNodeFile(
    const Session& session) {
  const GlobalFlags& flags = session.flags();
  ASSIGN_OR_RETURN(ControllerAccess access,
                   ReadControllerAccess(session, flags.node_file));
  if (flags.bootstrap.empty()) return WithBrokers(access.options);
  access.options.bootstrap = flags.bootstrap;
  return access.options;
}

}  // namespace barnabas::cli
