#include "tools/cli/dev/dev_nodes.h"

#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "barnabas/internal/v1/recovery.grpc.pb.h"
#include "client/admin/admin.h"
#include "client/channels.h"
#include "client/rpc/unary_call.h"
#include "controller/quorum/format.h"
#include "metadata/image/history.h"
#include "proto/types/error.h"
#include "proto/types/json_string.h"
#include "proto/types/status_macros.h"
#include "storage/env/net/connect_probe.h"
#include "storage/env/net/port_holder.h"
#include "storage/env/net/socket_address.h"
#include "storage/env/posix_file.h"
#include "storage/env/random.h"
#include "storage/env/system_clock.h"
#include "storage/log/identity.h"
#include "tools/cli/dev/dev_certificates.h"
#include "tools/cli/dev/dev_listeners.h"
#include "tools/cli/dev/dev_store.h"
#include "tools/cli/dev/node_process.h"
#include "tools/cli/frame/error_text.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

namespace fs = std::filesystem;

constexpr absl::Duration kStep = absl::Milliseconds(20);
// The step of `dev run` while a node is likely to become ready at any moment.
constexpr absl::Duration kShortStep = absl::Milliseconds(3);
// Interval in which a node that is not ready is asked for the reason.
constexpr absl::Duration kDiagnosisPeriod = absl::Milliseconds(500);
constexpr absl::Duration kStopPatience = absl::Seconds(30);
constexpr int kTailLines = 5;
// `dev run` may delete the log, so its errors have room for a stack trace.
constexpr int kForegroundTailLines = 40;
// The ports of a killed process may remain in use slightly longer than the
// process exists.
constexpr absl::Duration kPortPatience = absl::Seconds(1);

std::string OtherPortsHint(const DevCluster& cluster) {
  return absl::StrCat("stop the other process, or choose other ports: ",
                      cluster.foreground ? "" : "barnabas dev stop; ",
                      cluster.StartCommand(), " --port-base PORT");
}

std::string DataOf(const DevCluster& cluster, const DevNode& node) {
  return cluster.Folder(node) + "/data";
}

std::string NodeFileOf(const DevCluster& cluster, const DevNode& node) {
  return cluster.Folder(node) + "/node.yaml";
}

std::string NodeFileText(const DevCluster& cluster, const DevNode& node) {
  std::string text =
      "# Written by `barnabas dev`; written again at each "
      "start.\nnode:\n";
  absl::StrAppend(&text, "  id: ", node.id, "\n");
  const std::string rack = cluster.RackOf(node);
  if (!rack.empty()) absl::StrAppend(&text, "  rack: ", rack, "\n");
  if (node.controller) {
    absl::StrAppend(&text, "  data_dir: ", JsonQuoted(DataOf(cluster, node)),
                    "\n");
  } else {
    absl::StrAppend(&text, "  data_dirs: [", JsonQuoted(DataOf(cluster, node)),
                    "]\n");
  }
  absl::StrAppend(&text, "cluster:\n  id: \"", cluster.cluster_id,
                  "\"\n  controllers: [");
  std::string separator;
  for (const DevNode& other : cluster.nodes) {
    if (!other.controller) continue;
    absl::StrAppend(&text, separator, "\"", other.id, "@",
                    cluster.Address(cluster.PeerPort(other)), "\"");
    separator = ", ";
  }
  absl::StrAppend(&text, "]\n");
  if (node.controller && cluster.snapshot_bytes > 0) {
    absl::StrAppend(&text, "snapshots: {bytes: ", cluster.snapshot_bytes,
                    "}\n");
  }
  if (cluster.tls) {
    absl::StrAppend(&text, "tls: {folder: ",
                    JsonQuoted(CertificateFolder(cluster, node)), "}\n");
  }
  // The replicas are on the same disk as the folder.
  if (!node.controller && cluster.remote)
    absl::StrAppend(&text, "remote: {url: ", JsonQuoted(StoreFolder(cluster)),
                    ", durable: true}\n");
  // With --tls alone, every client needs a certificate.
  if (!node.controller && cluster.access && (cluster.secure || !cluster.tls)) {
    absl::StrAppend(&text, "authentication: {passwords: true",
                    cluster.secure ? "" : ", anonymous: true", "}\n");
  }
  if (!node.controller && !cluster.tls && !cluster.addresses.bind.empty()) {
    absl::StrAppend(&text, "insecure: true\n");
  }
  absl::StrAppend(&text, "listeners:\n");
  for (const DevListener& listener : ListenersOf(cluster, node)) {
    absl::StrAppend(&text, "  ", listener.name, ": {bind: \"",
                    listener.bind.ToString(), "\", advertised: \"",
                    listener.advertised.ToString(), "\"}\n");
  }
  return text;
}

std::vector<quorum::Voter> FirstVoters(const DevCluster& cluster) {
  std::vector<quorum::Voter> voters;
  for (const DevNode& node : cluster.nodes) {
    if (!node.controller || node.directory_id.empty()) continue;
    voters.push_back({NodeId(node.id),
                      Uuid::Parse(node.directory_id).value_or(Uuid()),
                      cluster.Host(), cluster.PeerPort(node)});
  }
  return voters;
}

absl::Status FormatNode(const DevCluster& cluster, const DevNode& node) {
  env::PosixFileSystem files;
  const env::SystemClock clock;
  const std::string data = DataOf(cluster, node);
  const absl::StatusOr<log::Identity> found = log::ReadIdentity(&files, data);
  if (found.ok()) return absl::OkStatus();
  if (CodeOf(found.status()) != ErrorCode::kNotFormatted) {
    return found.status();
  }
  quorum::FormatOptions options;
  options.files = &files;
  options.clock = &clock;
  options.directory = data;
  options.cluster_id = Uuid::Parse(cluster.cluster_id).value_or(Uuid());
  options.node_id = NodeId(node.id);
  options.seed_high = env::RandomSeed();
  options.seed_low = env::RandomSeed();
  if (!node.controller) return quorum::FormatBroker(options).status();
  if (cluster.metadata_level > 0) {
    options.metadata_level = cluster.metadata_level;
  }
  // A controller that joins later has no list of voters. A leader sends it.
  const std::vector<quorum::Voter> voters = node.directory_id.empty()
                                                ? std::vector<quorum::Voter>()
                                                : FirstVoters(cluster);
  return quorum::FormatController(options, voters).status();
}

absl::Status PortTaken(const DevCluster& cluster, const DevNode& node,
                       int32_t port, const std::string& holder) {
  return WithExitCode(
      MakeError(
          ErrorCode::kAddressInUse,
          absl::StrCat("port ", port, " of ", node.Role(), " ", node.id,
                       " is in use", holder.empty() ? "" : " by ", holder),
          node.slot == 0 && port == node.kafka_port
              ? "stop the other process, or choose another port: " +
                    cluster.StartCommand() + " --kafka-port PORT"
              : OtherPortsHint(cluster)),
      static_cast<int>(ExitCode::kConflict));
}

// Nodes listen on 127.0.0.1. Clients connect to "localhost", which may be ::1
// first, so a process that listens only there would get their calls.
bool IsPortFree(int32_t port, const char* bind = "127.0.0.1") {
  for (const char* host : {bind, "::1"}) {
    const absl::StatusOr<int> socket = env::OpenListeningSocket(host, port);
    if (socket.ok()) {
      ::close(*socket);
    } else if (CodeOf(socket.status()) == ErrorCode::kAddressInUse) {
      return false;
    }
  }
  return true;
}

// Returns false if the port is still in use after kPortPatience.
bool AwaitFreePort(const Session& session, int32_t port,
                   const char* bind = "127.0.0.1") {
  const absl::Duration until = session.clock().Monotonic() + kPortPatience;
  while (!IsPortFree(port, bind)) {
    if (session.clock().Monotonic() > until) return false;
    session.interrupt().WaitFor(kStep);
  }
  return true;
}

absl::Status CheckPorts(const Session& session, const DevCluster& cluster,
                        const DevNode& node) {
  for (const DevListener& listener : ListenersOf(cluster, node)) {
    const int32_t port = listener.bind.port;
    if (!AwaitFreePort(session, port, listener.bind.host.c_str())) {
      return PortTaken(cluster, node, port, env::PortHolder(port));
    }
  }
  return absl::OkStatus();
}

int32_t NextKafkaPort(const Session& session, const DevCluster& cluster,
                      const DevNode& broker) {
  const int32_t own = cluster.ClientPort(broker) + 3;
  if (broker.slot != 0) return own;
  if (cluster.chosen_kafka_port != 0) return cluster.chosen_kafka_port;
  if (cluster.port_base != kDevPortBase) return own;
  // A container publishes fixed ports.
  if (!cluster.addresses.bind.empty()) return kUsualKafkaPort;
  // Only the broker's own last process is worth waiting for.
  const bool free = broker.kafka_port == kUsualKafkaPort
                        ? AwaitFreePort(session, kUsualKafkaPort)
                        : IsPortFree(kUsualKafkaPort);
  return free ? kUsualKafkaPort : own;
}

// Returns the address for health checks: the peer port of a controller, the
// client port of a broker.
std::string HealthEndpoint(const DevCluster& cluster, const DevNode& node) {
  return LocalEndpoint(cluster, node, node.controller ? "peer" : "client");
}

// A controller that is not a voter (yet, or any more) follows no leader and is
// therefore never ready.
bool IsNoVoter(client::NodeClient* controller, const DevNode& node) {
  const auto quorum = controller->DescribeQuorum();
  if (!quorum.ok()) return false;
  return std::none_of(quorum->replicas().begin(), quorum->replicas().end(),
                      [&](const v1::QuorumReplica& replica) {
                        return replica.id() == node.id && replica.voter();
                      });
}

// A node of another cluster may use the port: on ::1, or since the check.
absl::Status CheckIdentity(client::Admin& server, const std::string& endpoint,
                           const DevCluster& cluster, const DevNode& node) {
  const absl::StatusOr<v1::GetServerInfoResponse> info = server.GetServerInfo();
  if (!info.ok() || (info->cluster_id() == cluster.cluster_id &&
                     info->node_id() == node.id)) {
    return absl::OkStatus();
  }
  return WithExitCode(
      MakeError(ErrorCode::kAddressInUse,
                absl::StrCat(endpoint, " of ", node.Role(), " ", node.id,
                             " is answered by node ", info->node_id(),
                             " of another cluster, ", info->cluster_id()),
                OtherPortsHint(cluster)),
      static_cast<int>(ExitCode::kConflict));
}

// Whether the cluster permits it to serve. After a pause, a broker's own status
// is outdated, because it does not know yet that it was fenced.
bool TakesPart(const DevCluster& cluster, const DevNode& node) {
  if (node.controller) return true;
  client::ClientOptions options;
  options.bootstrap = cluster.Bootstrap();
  options.request_timeout = absl::Seconds(1);
  options.client_name = "barnabas-dev";
  options.tls = ClientTlsOf(cluster);
  const auto admin = client::Admin::Create(options);
  if (!admin.ok()) return false;
  const auto told = (*admin)->DescribeCluster();
  return told.ok() &&
         std::any_of(told->brokers().begin(), told->brokers().end(),
                     [&](const v1::BrokerInfo& broker) {
                       return broker.id() == node.id &&
                              broker.state() == v1::BROKER_STATE_RUNNING;
                     });
}

// Returns an error if the node reports that the controllers have lost metadata.
absl::Status CheckNotOutdated(const DevCluster& cluster, const DevNode& node) {
  const client::ClientOptions options = PeerOptionsOf(cluster, node);
  ASSIGN_OR_RETURN(const std::shared_ptr<rpc::ChannelPool> channels,
                   client::OpenChannels(options));
  const auto ask = [&](const std::string& endpoint) {
    internal::v1::Recovery::Stub stub(channels->Get(endpoint));
    return rpc::CallAndWait<internal::v1::DescribeMetadataResponse>(
        {.timeout = absl::Seconds(1)}, internal::v1::DescribeMetadataRequest(),
        [&](auto... arguments) { return stub.DescribeMetadata(arguments...); });
  };
  auto answer = ask(options.bootstrap.front());
  // Earlier brokers answer only on the client listener.
  if (!answer.ok()) answer = ask(HealthEndpoint(cluster, node));
  if (!answer.ok() || answer->outdated().empty()) return absl::OkStatus();
  if (answer->outdated_hint() == image::kAwaitedNodesHint) {
    // The wait ends by itself if all nodes run.
    for (const DevNode& each : cluster.nodes) {
      if (StateOf(each) != ProcessState::kDead) continue;
      return MakeError(ErrorCode::kVersionMismatch,
                       "the node is running, but " + answer->outdated(),
                       absl::StrCat("barnabas dev resume ", each.id));
    }
    return absl::OkStatus();
  }
  return MakeError(ErrorCode::kVersionMismatch,
                   "the nodes are running, but " + answer->outdated(),
                   cluster.secure ? "barnabas quorum recover --config " +
                                        NodeFileOf(cluster, node)
                                  : "barnabas quorum recover");
}

// Returns an error that quotes the end of the node's log.
absl::Status NodeError(ErrorCode code, const DevCluster& cluster,
                       const DevNode& node, const std::string& what) {
  return WithLineBreaks(MakeError(
      code,
      absl::StrCat(
          node.Role(), " ", node.id, " ", what,
          ". The last lines of its log:\n",
          TailOf(cluster.LogFile(node),
                 cluster.foreground ? kForegroundTailLines : kTailLines)),
      cluster.foreground ? "to end a node on purpose, use barnabas dev kill; "
                           "dev run --data DIR keeps the whole logs"
                         : absl::StrCat("barnabas dev logs ", node.id)));
}

void EndNode(Session& session, DevNode* node) {
  if (StateOf(*node) == ProcessState::kPaused) SignalNode(*node, SIGCONT);
  SignalNode(*node, SIGTERM);
  const absl::Duration until = session.clock().Monotonic() + kStopPatience;
  bool forced = false;
  while (StateOf(*node) != ProcessState::kDead) {
    if (!forced && session.clock().Monotonic() > until) {
      forced = true;
      session.PrintLine(
          absl::StrCat(node->Role(), " ", node->id, " did not stop within ",
                       absl::FormatDuration(kStopPatience), " and was killed"));
      SignalNode(*node, SIGKILL);
    }
    // Interrupt::WaitFor does not wait after the signal that stops `dev run`.
    poll(nullptr, 0, static_cast<int>(absl::ToInt64Milliseconds(kShortStep)));
  }
  node->pid = 0;
  node->start_ticks = 0;
}

}  // namespace

void AwaitListener(const Session& session, const DevCluster& cluster,
                   const DevNode& node) {
  const config::HostPort address =
      config::ParseHostPort(HealthEndpoint(cluster, node)).value();
  const absl::Duration until = session.clock().Monotonic() + kPortPatience;
  while (env::ProbeConnect(address.host, address.port, kStep) ==
         env::ProbeOutcome::kRefused) {
    if (StateOf(node) == ProcessState::kDead ||
        session.clock().Monotonic() > until ||
        session.interrupt().WaitFor(kShortStep)) {
      return;
    }
  }
}

absl::Status EndedEarly(const DevCluster& cluster, const DevNode& node) {
  return NodeError(ErrorCode::kBrokerNotAvailable, cluster, node, "has ended");
}

bool HasFreePorts(const DevCluster& cluster) {
  return std::ranges::all_of(cluster.nodes, [&](const DevNode& node) {
    const int32_t first = cluster.ClientPort(node);
    return IsPortFree(first) && IsPortFree(cluster.PeerPort(node)) &&
           IsPortFree(cluster.HttpPort(node)) && IsPortFree(first + 3) &&
           IsPortFree(first + 4);
  });
}

absl::Status AssignKafkaPorts(const Session& session, DevCluster* cluster) {
  if (!cluster->kafka) return absl::OkStatus();
  std::ptrdiff_t users = 0;
  for (DevNode& node : cluster->nodes) {
    if (!node.controller && StateOf(node) == ProcessState::kDead) {
      node.kafka_port = NextKafkaPort(session, *cluster, node);
    }
    for (const DevListener& listener : ListenersOf(*cluster, node)) {
      if (listener.bind.port == cluster->chosen_kafka_port) ++users;
    }
  }
  if (users <= 1) return absl::OkStatus();
  return UsageError(
      absl::StrCat("the local cluster needs the Kafka port ",
                   cluster->chosen_kafka_port, " for another listener"),
      cluster->StartCommand() + " --kafka-port PORT");
}

absl::Status CheckNode(const Session& session, const DevCluster& cluster,
                       const DevNode& node) {
  if (StateOf(node) != ProcessState::kDead) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<DevCluster> saved, LoadCluster(cluster.data));
  const bool known = saved.has_value() && saved->Find(node.id) != nullptr;
  std::error_code error;
  const std::string folder = cluster.Folder(node);
  if (!known && fs::exists(folder, error) && !fs::is_empty(folder, error)) {
    return MakeError(
        ErrorCode::kDirectoryUnusable,
        absl::StrCat(folder,
                     " contains files that `barnabas dev` did not create"),
        "choose another directory with --data");
  }
  return CheckPorts(session, cluster, node);
}

absl::Status PrepareNode(const DevCluster& cluster, const DevNode& node) {
  std::error_code error;
  fs::create_directories(DataOf(cluster, node), error);
  if (error) {
    return MakeError(ErrorCode::kDirectoryUnusable,
                     absl::StrCat(DataOf(cluster, node),
                                  " cannot be created: ", error.message()),
                     "choose another directory with --data");
  }
  const std::string path = NodeFileOf(cluster, node);
  std::ofstream out(path, std::ios::trunc);
  out << NodeFileText(cluster, node);
  out.flush();
  if (!out) {
    return MakeError(ErrorCode::kDirectoryUnusable,
                     absl::StrCat(path, " cannot be written"),
                     "choose another directory with --data");
  }
  return FormatNode(cluster, node);
}

absl::Status CheckMayDelete(const Session& session, const DevCluster& cluster,
                            const DevNode& node) {
  env::PosixFileSystem files;
  const std::string data = DataOf(cluster, node);
  // An exercise may have damaged or removed the identity.
  const absl::StatusOr<log::Identity> found = log::ReadIdentity(&files, data);
  if (found.ok() && found->cluster_id.ToString() != cluster.cluster_id) {
    return MakeError(
        ErrorCode::kDirectoryUnusable,
        absl::StrCat(data, " belongs to another cluster, ",
                     found->cluster_id.ToString(), "; nothing was deleted"),
        "move or delete that folder, and repeat the command");
  }
  const std::string lock = data + "/lock";
  if (!files.Exists(lock)) return absl::OkStatus();
  // A process that is ending releases its lock together with its ports.
  const absl::Duration until = session.clock().Monotonic() + kPortPatience;
  while (true) {
    absl::Status unused = files.Lock(lock).status();
    if (CodeOf(unused) != ErrorCode::kDirectoryLocked ||
        session.clock().Monotonic() > until ||
        session.interrupt().WaitFor(kStep))
      return unused;
  }
}

absl::Status DeleteNode(const DevCluster& cluster, const DevNode& node) {
  std::error_code error;
  for (const std::string& path :
       {DataOf(cluster, node), NodeFileOf(cluster, node),
        cluster.LogFile(node)}) {
    fs::remove_all(path, error);
    if (!error) continue;
    return MakeError(
        ErrorCode::kDirectoryUnusable,
        absl::StrCat(path, " cannot be deleted: ", error.message()),
        "check its owner and permissions");
  }
  // Fails if the directory is not empty, because other files are not ours.
  ::rmdir(cluster.Folder(node).c_str());
  return absl::OkStatus();
}

absl::Status StartNode(const Session& session, const DevCluster& cluster,
                       DevNode* node) {
  switch (StateOf(*node)) {
    case ProcessState::kRunning:
      return absl::OkStatus();
    case ProcessState::kPaused:
      SignalNode(*node, SIGCONT);
      return absl::OkStatus();
    case ProcessState::kDead:
      break;
  }
  ASSIGN_OR_RETURN(
      const std::string program,
      FindProgram(session.world().environment, "barnabas-" + node->Role()));
  RETURN_IF_ERROR(PrepareNode(cluster, *node));
  std::vector<std::string> words = {program, "--config",
                                    NodeFileOf(cluster, *node)};
  if (cluster.foreground)
    words.push_back("--owner_lock=" + RunLockFile(cluster.data));
  node->killed = false;
  return Spawn(words, cluster.LogFile(*node), node);
}

absl::Status AwaitReady(Session& session, const DevCluster& cluster,
                        const DevNode& node, absl::Duration patience) {
  const std::string endpoint = HealthEndpoint(cluster, node);
  if (cluster.foreground) AwaitListener(session, cluster, node);
  client::ClientOptions options = PeerOptionsOf(cluster, node);
  options.request_timeout = absl::Seconds(1);
  if (!node.controller) {
    options.tls = ClientTlsOf(cluster);
    options.credentials = {};
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<client::NodeClient> health,
                   client::NodeClient::Create(options, endpoint));
  options.bootstrap = {endpoint};
  ASSIGN_OR_RETURN(const std::unique_ptr<client::Admin> server,
                   client::Admin::Create(options));
  constexpr int kServing = 1;
  const absl::Duration until = session.clock().Monotonic() + patience;
  absl::Duration diagnosis_due = session.clock().Monotonic() + kDiagnosisPeriod;
  const absl::Duration short_steps_until = diagnosis_due;
  while (session.clock().Monotonic() < until) {
    if (StateOf(node) == ProcessState::kDead) return EndedEarly(cluster, node);
    const absl::StatusOr<int> answer = health->CheckHealth("readiness");
    if (answer.ok()) {
      RETURN_IF_ERROR(CheckIdentity(*server, endpoint, cluster, node));
    }
    if (answer.ok() && *answer == kServing && TakesPart(cluster, node)) {
      return absl::OkStatus();
    }
    if (answer.ok() && node.controller && IsNoVoter(health.get(), node)) {
      return absl::OkStatus();
    }
    if (answer.ok() && session.clock().Monotonic() > diagnosis_due) {
      diagnosis_due = session.clock().Monotonic() + kDiagnosisPeriod;
      const absl::Status current = CheckNotOutdated(cluster, node);
      // The repair needs the brokers, so they are started too.
      if (!current.ok()) return node.controller ? absl::OkStatus() : current;
    }
    const bool soon =
        cluster.foreground && session.clock().Monotonic() < short_steps_until;
    if (session.interrupt().WaitFor(soon ? kShortStep : kStep)) {
      return SilentExit(static_cast<int>(ExitCode::kInterrupted));
    }
  }
  return WithExitCode(
      NodeError(ErrorCode::kRequestTimedOut, cluster, node,
                "is not ready after " + absl::FormatDuration(patience)),
      static_cast<int>(ExitCode::kConditionNotMet));
}

absl::Status EndNodes(Session& session, DevCluster* cluster, bool controllers) {
  for (DevNode& node : cluster->nodes) {
    if (node.controller != controllers) continue;
    EndNode(session, &node);
    RETURN_IF_ERROR(SaveCluster(*cluster));
  }
  return absl::OkStatus();
}

}  // namespace barnabas::cli
