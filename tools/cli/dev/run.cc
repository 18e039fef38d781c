// `dev run`: starts a cluster, watches it, and stops it.
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "client/admin/admin.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "storage/env/random.h"
#include "tools/cli/dev/commands.h"
#include "tools/cli/dev/dev_certificates.h"
#include "tools/cli/dev/dev_nodes.h"
#include "tools/cli/dev/dev_security.h"
#include "tools/cli/dev/node_logs.h"
#include "tools/cli/dev/node_process.h"
#include "tools/cli/dev/port_block.h"
#include "tools/cli/dev/run_directory.h"
#include "tools/cli/dev/run_flags.h"
#include "tools/cli/dev/run_watch.h"
#include "tools/cli/dev/start.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/text_decoder.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

constexpr int kPortAttemptsMax = 5;
constexpr int kFreeMibMin = 4;
constexpr absl::Duration kAddressFilePatience = absl::Minutes(5);
constexpr absl::Duration kAddressFileStep = absl::Milliseconds(10);
// An address file that has not changed for this time is complete.
constexpr absl::Duration kAddressFileWriteTime = absl::Seconds(2);

absl::Status PrepareProcess(const Session& session) {
  std::error_code error;
  if (std::filesystem::read_symlink("/proc/self", error) !=
      std::to_string(getpid())) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "/proc does not show the processes of this namespace, so "
                     "the nodes cannot be watched",
                     "mount /proc, for example with unshare --mount-proc");
  }
  session.interrupt().Arm();
  session.interrupt().ArmForHangup();
  // The end of a child interrupts poll, and a closed pipe does not prevent the
  // clean stop. Unlike SIG_IGN, a handler is not inherited by the command.
  for (const int number : {SIGCHLD, SIGPIPE}) std::signal(number, [](int) {});
  // Nodes that the command resumes become children of this process.
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  return absl::OkStatus();
}

// Controllers reach each other at the addresses in their metadata.
bool HasFixedPorts(const std::optional<DevCluster>& saved) {
  return saved.has_value() &&
         std::ranges::count_if(saved->nodes, &DevNode::controller) > 1;
}

absl::StatusOr<DevCluster> PlanRun(const Session& session,
                                   const RunFlags& flags,
                                   const std::string& data) {
  ASSIGN_OR_RETURN(DevCluster cluster, PlanCluster(session, flags.start, data));
  cluster.addresses = flags.addresses;
  cluster.ready = false;
  if (!flags.addresses.bind.empty() && cluster.Bootstrap().size() > 1) {
    return UsageError(
        "--bind (BARNABAS_DEV_BIND) permits only one broker",
        "start one broker, or leave out the flag and make the variable empty");
  }
  ASSIGN_OR_RETURN(const auto saved, LoadCluster(data));
  if (HasFixedPorts(saved) && saved->port_base != cluster.port_base) {
    return WithExitCode(
        MakeError(ErrorCode::kInvalidRequest,
                  "the controllers in " + data + " cannot change their ports",
                  absl::StrCat("--port-base ", saved->port_base,
                               ", or another --data")),
        static_cast<int>(ExitCode::kConflict));
  }
  // A restarted container uses the process ids of the last run again.
  for (DevNode& node : cluster.nodes) node.pid = node.start_ticks = 0;
  return cluster;
}

absl::StatusOr<DevAddresses> AwaitAddressFile(Session& session,
                                              const RunFlags& flags) {
  const std::string& path = flags.address_file;
  session.PrintLine("waiting for the address file " + path);
  const absl::Duration begin = session.clock().Monotonic();
  absl::Duration changed_at = begin;
  std::string text;
  while (session.clock().Monotonic() - begin < kAddressFilePatience) {
    const std::string before = text;
    std::error_code error;
    if (std::filesystem::exists(path, error) || error) {
      ASSIGN_OR_RETURN(text, ReadTextFile(path));
    }
    const absl::Duration now = session.clock().Monotonic();
    if (text.empty() || text != before) changed_at = now;
    const bool complete = now - changed_at > kAddressFileWriteTime;
    auto addresses = ApplyAddressFile(flags.addresses, text);
    if (addresses.ok() && (complete || text.ends_with('\n'))) return addresses;
    if (complete) return WithPrefix(addresses.status(), path);
    if (AwaitStopRequest(session, flags.until_stdin_closes, kAddressFileStep)) {
      return SilentExit(static_cast<int>(ExitCode::kInterrupted));
    }
  }
  return WithExitCode(
      MakeError(
          ErrorCode::kRequestTimedOut,
          absl::StrCat("the address file ", path, " is missing or empty after ",
                       absl::FormatDuration(kAddressFilePatience)),
          "write it after the start of the container"),
      static_cast<int>(ExitCode::kConditionNotMet));
}

// Another program may take a port between the check and the start of a node.
absl::Status StartOnFreePorts(Session& session, bool is_new, PortBlock* ports,
                              DevCluster* cluster) {
  for (int attempt = 1;; ++attempt) {
    RETURN_IF_ERROR(ports->Choose(env::RandomSeed(), cluster));
    absl::Status started = StartCluster(session, cluster);
    if (started.ok() || session.interrupt().Raised()) return started;
    std::ranges::for_each(cluster->nodes, KillNode);
    if (attempt == kPortAttemptsMax || HasFreePorts(*cluster)) return started;
    session.PrintVerbose(1, absl::StrCat("a port from ", cluster->port_base,
                                         " on was taken; trying other ports"));
    // The metadata of the controllers contains their addresses.
    for (const DevNode& node : cluster->nodes) {
      if (is_new && node.pid != 0) RETURN_IF_ERROR(DeleteNode(*cluster, node));
    }
  }
}

// The delay saves rebalances when many members start together. In a test it
// only delays the first record of each group.
absl::Status RemoveRebalanceDelay(client::Admin& admin) {
  v1::AlterConfigRequest request;
  v1::AlterConfig* const change = request.add_changes();
  change->mutable_scope()->set_kind(v1::SCOPE_KIND_CLUSTER);
  v1::SettingValue* const setting = change->add_settings();
  setting->set_key("group.initial.rebalance.delay.ms");
  setting->set_value("0");
  ASSIGN_OR_RETURN(const auto reply, admin.AlterConfig(request));
  for (const v1::AlterConfigResult& result : reply.results()) {
    RETURN_IF_ERROR(FromProto(result.error()));
  }
  return absl::OkStatus();
}

absl::Status CreateMissingTopics(client::Admin& admin, const RunFlags& flags) {
  if (flags.topics.empty()) return absl::OkStatus();
  v1::CreateTopicsRequest request;
  for (const auto& [name, partitions] : flags.topics) {
    v1::CreateTopic* const topic = request.add_topics();
    topic->set_name(name);
    if (partitions.has_value()) topic->set_partitions(*partitions);
  }
  ASSIGN_OR_RETURN(const auto reply, admin.CreateTopics(request));
  for (const v1::TopicResult& result : reply.results()) {
    const absl::Status created = FromProto(result.error());
    if (CodeOf(created) == ErrorCode::kTopicAlreadyExists) continue;
    RETURN_IF_ERROR(WithPrefix(created, "--topic " + result.name()));
  }
  return absl::OkStatus();
}

// On a full disk, new nodes would wait for space until the start times out.
absl::Status CheckFreeSpace(const std::string& data) {
  std::error_code error;
  const auto space = std::filesystem::space(data, error);
  if (error || space.capacity == 0 || space.available >> 20 >= kFreeMibMin) {
    return absl::OkStatus();
  }
  return MakeError(ErrorCode::kDirectoryUnusable,
                   absl::StrCat("the disk of ", data, " has less than ",
                                kFreeMibMin, " MiB of free space"),
                   "free some space, or choose another directory with --data");
}

absl::Status MakeReady(Session& session, const RunFlags& flags,
                       PortBlock* ports, DevCluster* cluster) {
  ASSIGN_OR_RETURN(auto saved, LoadCluster(cluster->data));
  const bool is_new = !saved.has_value();
  if (is_new) RETURN_IF_ERROR(CheckFreeSpace(cluster->data));
  if (!is_new && saved->ready) {
    saved->ready = false;
    RETURN_IF_ERROR(SaveCluster(*saved));
  }
  if (!flags.addresses.bind.empty()) {
    session.WarnOnce(
        absl::StrCat("this cluster is for development",
                     cluster->tls ? "" : " and has no authentication",
                     "; it accepts clients on ", flags.addresses.bind));
  }
  if (!flags.address_file.empty()) {
    ASSIGN_OR_RETURN(cluster->addresses, AwaitAddressFile(session, flags));
  }
  const bool fixed = flags.start.port_base.has_value() || HasFixedPorts(saved);
  // Fixed ports may share a block with another cluster. StartCluster checks
  // them.
  if (fixed) ports->TryReserve(*cluster);
  RETURN_IF_ERROR(fixed ? StartCluster(session, cluster)
                        : StartOnFreePorts(session, is_new, ports, cluster));
  ASSIGN_OR_RETURN(const auto admin,
                   session.world().dialing.admin(AdminOptionsOf(*cluster)));
  if (is_new && cluster->metadata_level == 0) {
    RETURN_IF_ERROR(RemoveRebalanceDelay(*admin));
  }
  RETURN_IF_ERROR(CreateMissingTopics(*admin, flags));
  if (!flags.topics.empty() && cluster->Bootstrap().size() > 1) {
    session.UseClientOptions(UserOptionsOf(*cluster));
    AwaitBrokers(session, /*metadata_version=*/0);
  }
  if (cluster->secure) {
    RETURN_IF_ERROR(SecureCluster(session, *cluster, flags.start.secure));
  }
  cluster->ready = true;
  return SaveCluster(*cluster);
}

absl::Status StopCleanly(Session& session, DevCluster* cluster) {
  // A stopping broker waits for the other nodes, so none may stay paused.
  int controller_majority = 0;
  for (const DevNode& node : cluster->nodes) {
    const bool runs = SignalNode(node, SIGCONT);
    if (node.controller) controller_majority += runs ? 1 : -1;
  }
  // Without a quorum it would wait in vain. The next start recovers its logs.
  if (controller_majority <= 0) std::ranges::for_each(cluster->nodes, KillNode);
  RETURN_IF_ERROR(EndNodes(session, cluster, /*controllers=*/false));
  return EndNodes(session, cluster, /*controllers=*/true);
}

absl::Status RunInDirectory(Session& session, const RunFlags& flags,
                            const RunDirectory& directory) {
  ASSIGN_OR_RETURN(DevCluster cluster,
                   PlanRun(session, flags, directory.path()));
  NodeLogs logs(cluster, /*with_ids=*/true);
  PortBlock ports;
  RETURN_IF_ERROR(ports.ExcludeCopies(session.world().environment, cluster));
  absl::Status status = MakeReady(session, flags, &ports, &cluster);
  // The explanation of a failed call must not read the user's contexts.
  session.UseClientOptions(AdminOptionsOf(cluster));
  if (session.interrupt().Raised() || IsSilent(status)) {
    status = SilentExit(
        flags.command.empty() ? 0 : 128 + session.interrupt().signal());
  } else if (status.ok()) {
    status = flags.command.empty()
                 ? WatchUntilStopped(session, flags.until_stdin_closes, &logs,
                                     &cluster)
                 : WatchCommand(session, flags.command, directory, &cluster);
    // Temporary data needs no clean stop.
    if (!flags.start.data.empty())
      status.Update(StopCleanly(session, &cluster));
    if (flags.command.empty()) RelayLogs(session, cluster, &logs);
  }
  std::ranges::for_each(cluster.nodes, KillNode);
  return status;
}

absl::Status RunInForeground(Session& session, const RunFlags& given) {
  const DevEnvironment& environment = session.world().environment;
  ASSIGN_OR_RETURN(const RunFlags flags, ApplyDevVariables(given, environment));
  // Wrong flags are refused before anything is created.
  const std::string pattern =
      RunDirectory::PatternOf(environment, flags.start.data);
  RETURN_IF_ERROR(PlanRun(session, flags, pattern).status());
  if (session.dry_run()) {
    session.PrintDone("would run a cluster in " + pattern);
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(PrepareProcess(session));
  ASSIGN_OR_RETURN(const auto directory,
                   RunDirectory::Open(session, flags.start.data));
  absl::Status status = RunInDirectory(session, flags, *directory);
  status.Update(directory->Clean());
  return status;
}

}  // namespace

Command DevRun() {
  auto flags = std::make_shared<RunFlags>();
  Command command{
      .name = "run",
      .summary = "Run a cluster in the foreground, for a test or a container"};
  command.details =
      "The cluster uses free ports and no context, and ends with this "
      "process.\n"
      "A command gets BARNABAS_BOOTSTRAP, KAFKA_BOOTSTRAP_SERVERS,\n"
      "SCHEMA_REGISTRY_URL and BARNABAS_DEV_DATA, and its exit code is\n"
      "returned. Without a command, one line of JSON gives the addresses when\n"
      "the cluster is ready.\n"
      "Example: barnabas dev run --topic orders:6 -- go test ./...";
  command.writes = Writes{.dry_run = true};
  command.flags = RunFlagTable(flags.get());
  command.arguments = {
      {.name = "-- COMMAND",
       .help = "A program with its arguments; the cluster stops when it ends.",
       .min = 0,
       .max = -1,
       .set = AddText(&flags->command),
       .completes = CompletionKind::kFile,
       .may_be_empty = true}};
  command.run = [flags](Session& session) {
    return RunInForeground(session, *flags);
  };
  return command;
}

}  // namespace barnabas::cli
