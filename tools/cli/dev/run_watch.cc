#include "tools/cli/dev/run_watch.h"

#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <bit>
#include <cerrno>
#include <climits>
#include <csignal>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/allocator.h"
#include "tools/cli/dev/dev_certificates.h"
#include "tools/cli/dev/dev_listeners.h"
#include "tools/cli/dev/dev_nodes.h"
#include "tools/cli/dev/node_process.h"
#include "tools/cli/dev/user_command.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {
namespace {

// Signals, including SIGCHLD, end a step early.
constexpr absl::Duration kWatchStep = absl::Milliseconds(200);
constexpr int kLinesAfterFailedCommand = 10;

absl::Status ReloadState(DevCluster* cluster) {
  ASSIGN_OR_RETURN(std::optional<DevCluster> saved, LoadCluster(cluster->data));
  if (!saved.has_value()) {
    return MakeError(
        ErrorCode::kDirectoryUnusable,
        "the cluster in " + cluster->data + " was deleted while it ran",
        "choose a directory that nothing else deletes, with --data");
  }
  *cluster = *std::move(saved);
  return absl::OkStatus();
}

absl::Status CheckNodesRun(DevCluster* cluster) {
  RETURN_IF_ERROR(ReloadState(cluster));
  const std::vector<DevNode> nodes = cluster->nodes;
  for (const DevNode& node : nodes) {
    if (node.pid == 0 || node.killed || StateOf(node) != ProcessState::kDead)
      continue;
    // `dev kill` may have marked the node since the state was read.
    RETURN_IF_ERROR(ReloadState(cluster));
    const DevNode* const saved = cluster->Find(node.id);
    if (saved != nullptr && saved->pid == node.pid && !saved->killed)
      return EndedEarly(*cluster, node);
  }
  return absl::OkStatus();
}

Tree ReadyLineOf(const DevCluster& cluster) {
  std::string bootstrap = absl::StrJoin(cluster.Bootstrap(), ",");
  std::string kafka = cluster.KafkaBootstrap();
  Tree brokers = Tree::List();
  Tree controllers = Tree::List();
  for (const DevNode& node : cluster.nodes) {
    (node.controller ? controllers : brokers)
        .items.push_back(Tree::Number(node.id));
    for (const DevListener& each : ListenersOf(cluster, node)) {
      if (each.name == "external") bootstrap = each.advertised.ToString();
      if (each.name == "kafka_external") kafka = each.advertised.ToString();
    }
  }
  Tree variables = Tree::Object();
  for (const auto& [name, value] : ClientVariables(cluster))
    variables.Add(name, Tree::Text(value));
  Tree line = Tree::Object();
  line.Add("bootstrap", Tree::Text(bootstrap))
      .Add("kafkaBootstrap", Tree::Text(kafka))
      .Add("schemaRegistryUrl", Tree::Text(cluster.SchemaRegistryUrl()))
      .Add("data", Tree::Text(cluster.data))
      .Add("brokers", std::move(brokers))
      .Add("controllers", std::move(controllers))
      .Add("environment", std::move(variables));
  if (cluster.tls)
    line.Add("certificates", Tree::Text(CertificateRoot(cluster) + "/user"));
  return line;
}

absl::Status PrintReadyLine(Session& session, const DevCluster& cluster) {
  const Form form = session.flags().form.form;
  if (form == Form::kYaml || form == Form::kTemplate)
    return session.Print({.tree = ReadyLineOf(cluster)});
  session.out().Write(ToJson(ReadyLineOf(cluster), /*pretty=*/false) + "\n");
  return session.out().Flush();
}

}  // namespace

bool AwaitStopRequest(const Session& session, bool until_stdin_closes,
                      absl::Duration time) {
  if (!until_stdin_closes || session.interrupt().Raised())
    return session.interrupt().WaitFor(time);
  pollfd input{STDIN_FILENO, POLLIN, 0};
  if (poll(&input, 1, static_cast<int>(absl::ToInt64Milliseconds(time))) > 0) {
    char discarded[PIPE_BUF];
    const ssize_t size = ::read(STDIN_FILENO, discarded, sizeof(discarded));
    if (size == 0 || (size < 0 && errno != EINTR && errno != EAGAIN))
      return true;
  }
  return session.interrupt().Raised();
}

void RelayLogs(const Session& session, const DevCluster& cluster,
               NodeLogs* logs) {
  if (session.flags().talk.quiet) return;
  logs->ReadNew(cluster, [&](std::string line) {
    // A fixture may never read its pipe. A writable pipe takes PIPE_BUF bytes.
    pollfd output{STDERR_FILENO, POLLOUT, 0};
    if (poll(&output, 1, 0) <= 0 || output.revents != POLLOUT) return false;
    if (session.world().terminal.err_is_tty) line = TerminalSafe(line);
    if (line.size() > PIPE_BUF)
      line.replace(PIPE_BUF - 4, line.size(), "...\n");
    return session.world().err->WriteSome(line).ok();
  });
}

absl::Status WatchUntilStopped(Session& session, bool until_stdin_closes,
                               NodeLogs* logs, DevCluster* cluster) {
  RelayLogs(session, *cluster, logs);
  RETURN_IF_ERROR(PrintReadyLine(session, *cluster));
  env::TrimAllocator();
  while (!AwaitStopRequest(session, until_stdin_closes, kWatchStep)) {
    // Process 1 of a container inherits all orphans.
    while (waitpid(-1, nullptr, WNOHANG) > 0) {
    }
    RelayLogs(session, *cluster, logs);
    RETURN_IF_ERROR(CheckNodesRun(cluster));
  }
  // A service manager sends its signal to the nodes too.
  return session.interrupt().Raised() ? ReloadState(cluster)
                                      : CheckNodesRun(cluster);
}

absl::Status WatchCommand(Session& session,
                          const std::vector<std::string>& words,
                          const RunDirectory& directory, DevCluster* cluster) {
  ASSIGN_OR_RETURN(const auto command, UserCommand::Start(words, *cluster));
  RETURN_IF_ERROR(directory.AddCommand(command->pid()));
  // This signal arrived before the forwarding began.
  if (session.interrupt().Raised())
    kill(command->pid(), session.interrupt().signal());
  env::TrimAllocator();
  while (!command->Poll().has_value()) {
    poll(nullptr, 0, static_cast<int>(absl::ToInt64Milliseconds(kWatchStep)));
    RETURN_IF_ERROR(CheckNodesRun(cluster));
  }
  RETURN_IF_ERROR(CheckNodesRun(cluster));
  const int code = command->Poll().value();
  if (code == 0) return absl::OkStatus();
  if (!UserCommand::WasInterrupted()) {
    const std::string tails = NodeLogs(*cluster, /*with_ids=*/true)
                                  .Tails(*cluster, kLinesAfterFailedCommand);
    session.PrintLine(absl::StrCat(words.front(), " ended with exit code ",
                                   code,
                                   ". The last lines of the nodes' logs:\n",
                                   absl::StripTrailingAsciiWhitespace(tails)));
  }
  return SilentExit(code);
}

}  // namespace barnabas::cli
