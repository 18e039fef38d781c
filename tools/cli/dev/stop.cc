// `dev stop`, `dev kill`, `dev resume` and `dev purge`.
#include <signal.h>

#include <filesystem>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/context/context_store.h"
#include "tools/cli/dev/commands.h"
#include "tools/cli/dev/dev_certificates.h"
#include "tools/cli/dev/dev_nodes.h"
#include "tools/cli/dev/dev_state.h"
#include "tools/cli/dev/dev_store.h"
#include "tools/cli/dev/node_process.h"
#include "tools/cli/dev/run_directory.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

constexpr char kDevContext[] = "dev";
constexpr absl::Duration kResumePatience = absl::Seconds(60);

absl::StatusOr<DevNode*> FindNode(DevCluster* cluster, int64_t id) {
  DevNode* node = cluster->Find(static_cast<int32_t>(id));
  if (node != nullptr) return node;
  return MakeError(ErrorCode::kBrokerNotRegistered,
                   absl::StrCat("the local cluster has no node ", id),
                   "barnabas dev status");
}

// Restores the context that was selected before `dev start`.
absl::Status RestoreContext(Session& session) {
  const std::string path = ContextsPath(session.world().environment);
  ASSIGN_OR_RETURN(Contexts contexts,
                   LoadContexts(session.world().environment));
  if (contexts.current != kDevContext) return absl::OkStatus();
  contexts.current = std::exchange(contexts.previous, "");
  RETURN_IF_ERROR(SaveContexts(path, contexts));
  session.PrintLine(contexts.SelectionText());
  session.WarnOnce(
      OverrideWarning(session.world().environment, contexts.current));
  return absl::OkStatus();
}

absl::Status RunStop(Session& session) {
  ASSIGN_OR_RETURN(DevCluster cluster,
                   LoadAddressed(session.world().environment));
  RETURN_IF_ERROR(CheckNoRunUses(cluster.data));
  // Brokers notify the controller when they stop, so it stops last.
  RETURN_IF_ERROR(EndNodes(session, &cluster, /*controllers=*/false));
  RETURN_IF_ERROR(EndNodes(session, &cluster, /*controllers=*/true));
  ASSIGN_OR_RETURN(const std::string last,
                   LastStarted(session.world().environment));
  if (last == cluster.data) {
    RETURN_IF_ERROR(RestoreContext(session));
    RETURN_IF_ERROR(SetStopped(session.world().environment, cluster.data));
  }
  session.PrintLine(
      absl::StrCat("stopped; the data is still in ", cluster.data));
  return absl::OkStatus();
}

struct KillFlags {
  int64_t id = 0;
  bool pause = false;
};

constexpr int kPauseLooksMax = 500;

absl::Status RunKill(Session& session, const KillFlags& flags) {
  ASSIGN_OR_RETURN(DevCluster cluster,
                   LoadAddressed(session.world().environment));
  ASSIGN_OR_RETURN(DevNode* const node, FindNode(&cluster, flags.id));
  if (cluster.foreground && !flags.pause &&
      StateOf(*node) != ProcessState::kDead) {
    // `dev run` must find the mark when it notices the end of the process.
    node->killed = true;
    RETURN_IF_ERROR(SaveNode(cluster, *node));
  }
  if (!SignalNode(*node, flags.pause ? SIGSTOP : SIGKILL)) {
    return WithExitCode(
        MakeError(ErrorCode::kBrokerNotAvailable,
                  absl::StrCat(node->Role(), " ", node->id, " is not running"),
                  absl::StrCat("barnabas dev resume ", node->id)),
        static_cast<int>(ExitCode::kConflict));
  }
  // Until the process has ended, `dev resume` would find its ports and its data
  // directory in use. Until it has stopped, it may still answer.
  const auto is_done = [&](int looks) {
    const ProcessState state = StateOf(*node);
    if (!flags.pause) return state == ProcessState::kDead;
    // Under a debugger, it never counts as paused.
    return state != ProcessState::kRunning || looks == kPauseLooksMax;
  };
  for (int looks = 0; !is_done(looks); ++looks) {
    if (session.interrupt().WaitFor(absl::Milliseconds(10))) {
      return SilentExit(static_cast<int>(ExitCode::kInterrupted));
    }
  }
  session.PrintLine(absl::StrCat(
      node->Role(), " ", node->id, flags.pause ? " paused" : " killed",
      "; to continue: barnabas dev resume ", node->id));
  return absl::OkStatus();
}

absl::Status RunResume(Session& session, int64_t id) {
  ASSIGN_OR_RETURN(DevCluster cluster,
                   LoadAddressed(session.world().environment));
  RETURN_IF_ERROR(CheckRunContinues(cluster));
  ASSIGN_OR_RETURN(DevNode* const node, FindNode(&cluster, id));
  RETURN_IF_ERROR(CheckNode(session, cluster, *node));
  RETURN_IF_ERROR(PrepareCertificates(session, cluster));
  const absl::Status started = StartNode(session, cluster, node);
  RETURN_IF_ERROR(cluster.foreground ? SaveNode(cluster, *node)
                                     : SaveCluster(cluster));
  RETURN_IF_ERROR(started);
  RETURN_IF_ERROR(AwaitReady(session, cluster, *node, kResumePatience));
  session.PrintLine(absl::StrCat(node->Role(), " ", node->id, " ready"));
  return absl::OkStatus();
}

// Returns the directory of --data or BARNABAS_DEV_DATA, or that of the cluster
// that was started last.
absl::StatusOr<std::string> PurgedDirectory(const DevEnvironment& environment,
                                            const std::string& data_flag) {
  if (!data_flag.empty()) return DataDirectory(data_flag);
  const std::string addressed = environment(kDevDataVariable).value_or("");
  if (!addressed.empty()) return DataDirectory(addressed);
  ASSIGN_OR_RETURN(std::string last, LastStarted(environment));
  if (!last.empty()) return last;
  const std::string usual = DefaultDevData(environment);
  ASSIGN_OR_RETURN(const std::optional<DevCluster> found, LoadCluster(usual));
  if (!found.has_value()) return usual;
  // Another cluster was purged since this one was used. A repeated `purge -y`
  // must not delete it too.
  return UsageError(
      absl::StrCat("no local cluster was started since the last purge; ", usual,
                   " contains an older one"),
      absl::StrCat("barnabas dev purge --data ", usual));
}

absl::Status RunPurge(Session& session, const std::string& data_flag) {
  const DevEnvironment& environment = session.world().environment;
  ASSIGN_OR_RETURN(const std::string data,
                   PurgedDirectory(environment, data_flag));
  ASSIGN_OR_RETURN(const std::optional<DevCluster> cluster, LoadCluster(data));
  if (!cluster.has_value()) {
    session.PrintLine(absl::StrCat(data, " contains no local cluster"));
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(CheckNoRunUses(data));
  for (const DevNode& node : cluster->nodes) {
    if (StateOf(node) == ProcessState::kDead) continue;
    return WithExitCode(MakeError(ErrorCode::kInvalidRequest,
                                  absl::StrCat(node.Role(), " ", node.id,
                                               " is running from ", data),
                                  "barnabas dev stop"),
                        static_cast<int>(ExitCode::kConflict));
  }
  RETURN_IF_ERROR(session.Confirm(absl::StrCat("Delete the local cluster in ",
                                               data, " with all records?")));
  if (session.dry_run()) {
    session.PrintDone("would delete the cluster in " + data);
    return absl::OkStatus();
  }
  // The cluster may have started while the question waited for its answer.
  for (const DevNode& node : cluster->nodes) {
    RETURN_IF_ERROR(CheckMayDelete(session, *cluster, node));
  }
  for (const DevNode& node : cluster->nodes) {
    RETURN_IF_ERROR(DeleteNode(*cluster, node));
  }
  RETURN_IF_ERROR(DeleteCertificates(*cluster));
  RETURN_IF_ERROR(DeleteStore(*cluster));
  // Last, so that a failed purge can be repeated.
  RETURN_IF_ERROR(DeleteCluster(*cluster));
  ASSIGN_OR_RETURN(const std::string last, LastStarted(environment));
  if (last == data) RETURN_IF_ERROR(ForgetLastStarted(environment));
  std::error_code error;
  session.PrintLine(
      std::filesystem::exists(data, error)
          ? absl::StrCat(
                "the local cluster in ", data,
                " was deleted; other files in this directory were kept")
          : absl::StrCat(data, " deleted"));
  return absl::OkStatus();
}

}  // namespace

Command DevStop() {
  Command command{.name = "stop",
                  .summary = "Stop the local cluster and keep its data"};
  command.writes =
      Writes{.instead_of_dry_run = "barnabas dev status shows the nodes"};
  command.run = RunStop;
  return command;
}

Command DevKill() {
  auto flags = std::make_shared<KillFlags>();
  Command command{.name = "kill",
                  .summary = "Kill a node with SIGKILL, as in a crash"};
  command.details = "Example: barnabas dev kill 100; barnabas dev resume 100";
  command.writes =
      Writes{.instead_of_dry_run = "barnabas dev status shows the nodes"};
  command.flags = {{.names = "--pause",
                    .help = "Pause the process instead (SIGSTOP).",
                    .set = SetSwitch(&flags->pause)}};
  command.arguments = {{.name = "ID",
                        .help = "The node's id.",
                        .set = SetInteger(&flags->id, 0, 1000000)}};
  command.run = [flags](Session& session) { return RunKill(session, *flags); };
  return command;
}

Command DevResume() {
  auto id = std::make_shared<int64_t>(0);
  Command command{.name = "resume",
                  .summary = "Restart a killed node, or continue a paused one"};
  command.writes =
      Writes{.instead_of_dry_run = "barnabas dev status shows the nodes"};
  command.arguments = {{.name = "ID",
                        .help = "The node's id.",
                        .set = SetInteger(id.get(), 0, 1000000)}};
  command.run = [id](Session& session) { return RunResume(session, *id); };
  return command;
}

Command DevPurge() {
  auto data = std::make_shared<std::string>();
  Command command{.name = "purge",
                  .summary = "Delete the data of the local cluster"};
  command.details =
      "It deletes the folder `data` of each node. Elsewhere, files that the\n"
      "cluster did not create are kept.";
  command.writes = Writes{.dry_run = true};
  command.flags = {
      {.names = "--data",
       .value = "DIR",
       .help = "Data directory of the cluster (default: the one started last).",
       .set = SetText(data.get())}};
  command.run = [data](Session& session) { return RunPurge(session, *data); };
  return command;
}

}  // namespace barnabas::cli
