// `dev status` and `dev logs`.
#include <memory>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/dev/commands.h"
#include "tools/cli/dev/dev_certificates.h"
#include "tools/cli/dev/dev_listeners.h"
#include "tools/cli/dev/dev_state.h"
#include "tools/cli/dev/node_logs.h"
#include "tools/cli/dev/node_process.h"
#include "tools/cli/dev/run_directory.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/units.h"

namespace barnabas::cli {
namespace {

constexpr absl::Duration kFollowStep = absl::Milliseconds(100);

std::string StateText(ProcessState state) {
  switch (state) {
    case ProcessState::kDead:
      return "DEAD";
    case ProcessState::kRunning:
      return "RUNNING";
    case ProcessState::kPaused:
      return "PAUSED";
  }
  return "";
}

absl::Status RunStatus(Session& session) {
  ASSIGN_OR_RETURN(const DevCluster cluster,
                   LoadAddressed(session.world().environment));
  RETURN_IF_ERROR(session.Print(DevStatusOf(cluster)));
  // The health check of a container relies on this.
  RETURN_IF_ERROR(CheckRunContinues(cluster));
  if (!cluster.foreground || cluster.ready) return absl::OkStatus();
  return WithExitCode(
      MakeError(ErrorCode::kBrokerNotAvailable,
                "`barnabas dev run` is not ready yet", "barnabas dev logs"),
      static_cast<int>(ExitCode::kConditionNotMet));
}

struct LogFlags {
  std::optional<int64_t> id;
  bool follow = false;
  int64_t lines = 50;
};

absl::Status RunLogs(Session& session, const LogFlags& flags) {
  ASSIGN_OR_RETURN(DevCluster cluster,
                   LoadAddressed(session.world().environment));
  std::erase_if(cluster.nodes, [&](const DevNode& node) {
    return node.id != flags.id.value_or(node.id);
  });
  if (cluster.nodes.empty()) {
    return MakeError(ErrorCode::kBrokerNotRegistered,
                     absl::StrCat("the local cluster has no node ", *flags.id),
                     "barnabas dev status");
  }
  NodeLogs logs(cluster, /*with_ids=*/!flags.id.has_value());
  session.out().Write(logs.Tails(cluster, static_cast<int>(flags.lines)));
  RETURN_IF_ERROR(session.out().Flush());
  while (flags.follow && !session.interrupt().WaitFor(kFollowStep)) {
    logs.ReadNew(cluster, [&](const std::string& line) {
      session.out().Write(line);
      return true;
    });
    RETURN_IF_ERROR(session.out().Flush());
  }
  return absl::OkStatus();
}

}  // namespace

Document DevStatusOf(const DevCluster& cluster) {
  Table table{{{"ID", true},
               {"ROLE"},
               {"STATE"},
               {"PID", true},
               {"MEMORY", true},
               {"ENDPOINT"},
               {"HTTP"},
               {"LOG", false, true}},
              {}};
  if (cluster.kafka) table.columns.push_back({"KAFKA"});
  Tree nodes = Tree::List();
  for (const DevNode& node : cluster.nodes) {
    const ProcessState state = StateOf(node);
    const std::string endpoint =
        LocalEndpoint(cluster, node, node.controller ? "peer" : "client");
    const std::string http = LocalEndpoint(cluster, node, "http");
    const std::string kafka = LocalEndpoint(cluster, node, "kafka");
    const int64_t pid = state == ProcessState::kDead ? 0 : node.pid;
    table.rows.push_back({absl::StrCat(node.id), node.Role(), StateText(state),
                          pid == 0 ? "-" : absl::StrCat(pid),
                          ByteText(MemoryOf(node)), endpoint, http,
                          cluster.LogFile(node)});
    if (cluster.kafka) {
      table.rows.back().push_back(node.kafka_port == 0 ? "-" : kafka);
    }
    Tree item = Tree::Object();
    item.Add("id", Tree::Number(node.id))
        .Add("role", Tree::Text(node.Role()))
        .Add("state", Tree::Text(StateText(state)))
        .Add("pid", Tree::Number(pid))
        .Add("memoryBytes", Tree::Number(MemoryOf(node)))
        .Add("endpoint", Tree::Text(endpoint))
        .Add("http", Tree::Text(http))
        .Add("kafka", Tree::Text(kafka))
        .Add("schemaRegistryUrl", Tree::Text(cluster.SchemaRegistryUrl(node)))
        .Add("log", Tree::Text(cluster.LogFile(node)));
    nodes.items.push_back(std::move(item));
  }
  Tree tree = Tree::Object();
  tree.Add("clusterId", Tree::Text(cluster.cluster_id))
      .Add("data", Tree::Text(cluster.data))
      .Add("tls", Tree::Bool(cluster.tls))
      .Add("secure", Tree::Bool(cluster.secure))
      .Add("kafkaBootstrap", Tree::Text(cluster.KafkaBootstrap()))
      .Add("schemaRegistryUrl", Tree::Text(cluster.SchemaRegistryUrl()))
      .Add("nodes", std::move(nodes));
  if (cluster.tls) {
    tree.Add("certificates", Tree::Text(CertificateRoot(cluster)));
    table.columns.push_back({"TLS"});
    for (std::vector<std::string>& row : table.rows) row.push_back("required");
  }
  return {tree, "nodes", {{"", table}}};
}

Command DevStatus() {
  Command command{.name = "status",
                  .summary = "Show the processes of the local cluster"};
  command.run = RunStatus;
  return command;
}

Command DevLogs() {
  auto flags = std::make_shared<LogFlags>();
  Command command{.name = "logs", .summary = "Show the logs of the nodes"};
  command.flags = {
      {.names = "-f,--follow",
       .help = "Continue with new lines until Ctrl-C.",
       .set = SetSwitch(&flags->follow)},
      {.names = "-n,--lines",
       .value = "N",
       .help = "Number of earlier lines of each node (default: 50).",
       .set = SetInteger(&flags->lines, 0, 100000)}};
  command.arguments = {{.name = "ID",
                        .help = "Only this node.",
                        .min = 0,
                        .set = SetInteger(&flags->id, 0, 1000000)}};
  command.run = [flags](Session& session) { return RunLogs(session, *flags); };
  return command;
}

}  // namespace barnabas::cli
