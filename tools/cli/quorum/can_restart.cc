// `quorum can-restart`.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/host_port.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/node_file/node_settings.h"
#include "tools/cli/node_file/restart_wait.h"
#include "tools/cli/quorum/commands.h"
#include "tools/cli/quorum/restart_plan.h"

namespace barnabas::cli {
namespace {

constexpr absl::Duration kVoterCallTimeout = absl::Seconds(2);

struct VoterRestartFlags {
  std::optional<int32_t> id;
  std::string config;
  RestartWait wait;
};

// The controller in question, and the way to call all controllers.
struct VoterQuestion {
  int32_t id = 0;
  std::string endpoint;
  // The number of controllers that the cluster is meant to have.
  size_t controllers = 0;
  client::ClientOptions options;
};

absl::StatusOr<VoterQuestion> VoterQuestionOf(Session& session,
                                              const VoterRestartFlags& flags) {
  if (flags.id.has_value() != flags.config.empty() ||
      (flags.wait.stop_hook && flags.config.empty())) {
    return UsageError("name the controller either by its ID or with --config",
                      "barnabas quorum can-restart 2, or --config FILE");
  }
  if (!flags.config.empty()) {
    ASSIGN_OR_RETURN(const config::NodeFile file, LoadNodeFile(flags.config));
    const auto node = config::ParseControllerNode(file);
    if (!node.ok()) return NodeFileError(node.status());
    ASSIGN_OR_RETURN(const ControllerAccess access,
                     LoadControllerAccess(session, flags.config));
    return VoterQuestion{node->node().id(),
                         node->listeners().peer().advertised(),
                         access.controllers.size(), access.options};
  }
  ASSIGN_OR_RETURN(const client::ClientOptions options,
                   ClientOptionsFor(session));
  ASSIGN_OR_RETURN(const auto admin, Connect(session));
  ASSIGN_OR_RETURN(const auto quorum, admin->quorum().DescribeQuorum({}));
  for (const v1::QuorumReplica& replica : quorum.replicas()) {
    if (replica.id() != flags.id) continue;
    return VoterQuestion{replica.id(),
                         JoinHostPort(replica.host(), replica.port()),
                         static_cast<size_t>(quorum.replicas_size()), options};
  }
  return WithExitCode(
      UsageError(absl::StrCat("the quorum has no controller ", *flags.id),
                 "barnabas quorum status"),
      static_cast<int>(ExitCode::kNotFound));
}

// Each controller is asked itself, because the leader notices late that one has
// stopped.
absl::StatusOr<std::string> AskVoters(const Session& session,
                                      const VoterQuestion& question) {
  const auto ask = [&](const std::string& endpoint)
      -> absl::StatusOr<v1::DescribeQuorumResponse> {
    ASSIGN_OR_RETURN(const auto node,
                     session.world().dialing.node(question.options, endpoint));
    return node->DescribeQuorum();
  };
  ASSIGN_OR_RETURN(const v1::DescribeQuorumResponse own,
                   ask(question.endpoint));
  std::vector<v1::DescribeQuorumResponse> others;
  for (const v1::QuorumReplica& replica : own.replicas()) {
    if (!replica.voter() || replica.id() == question.id) continue;
    auto answer = ask(JoinHostPort(replica.host(), replica.port()));
    if (answer.ok()) others.push_back(*std::move(answer));
  }
  return RestartObstacle(own, others);
}

absl::Status RunVoterCanRestart(Session& session,
                                const VoterRestartFlags& flags) {
  ASSIGN_OR_RETURN(VoterQuestion question, VoterQuestionOf(session, flags));
  question.options.request_timeout =
      std::min(question.options.request_timeout, kVoterCallTimeout);
  absl::StatusOr<std::string> obstacle;
  RETURN_IF_ERROR(flags.wait.Run(session, question.endpoint, [&] {
    using Answer = RestartWait::Answer;
    obstacle = AskVoters(session, question);
    // The error is returned below.
    if (!flags.wait.stop_hook && client::IsAccessRefusal(obstacle.status()))
      return Answer::kYes;
    if (obstacle.ok() && obstacle->empty()) return Answer::kYes;
    return question.controllers < 3 ? Answer::kNever : Answer::kNotYet;
  }));
  if (absl::IsUnauthenticated(obstacle.status()) && flags.config.empty()) {
    return WithHint(obstacle.status(),
                    "this command calls the controllers, which take only "
                    "certificates; use one, or --node-file FILE");
  }
  RETURN_IF_ERROR(obstacle.status());
  const std::string message = obstacle->empty()
                                  ? "can be restarted"
                                  : "should not be restarted now: " + *obstacle;
  Tree tree = Tree::Object();
  tree.Add("id", Tree::Number(question.id))
      .Add("canRestart", Tree::Bool(obstacle->empty()))
      .Add("obstacle", Tree::Text(*obstacle));
  const Table table{{{"ID", true}, {"MESSAGE"}},
                    {{absl::StrCat(question.id), message}}};
  RETURN_IF_ERROR(session.Print({std::move(tree), "", {{"", table}}}));
  return obstacle->empty()
             ? absl::OkStatus()
             : SilentExit(static_cast<int>(ExitCode::kConditionNotMet));
}

}  // namespace

Command QuorumCanRestart() {
  auto flags = std::make_shared<VoterRestartFlags>();
  Command command{.name = "can-restart",
                  .summary = "Check whether a controller can be restarted now"};
  command.details =
      "Do not restart a controller unless the other voters are a majority that "
      "runs\n"
      "and has caught up. Exit codes: 0 it can be restarted, 7 it should not.\n"
      "Example: barnabas quorum can-restart 2 --wait";
  command.flags = {
      ConfigFlag(&flags->config, "Instead of ID: the controller's node file.")};
  flags->wait.AddFlags(&command.flags);
  command.arguments = {{.name = "ID",
                        .help = "The controller, unless --config is given.",
                        .min = 0,
                        .set = SetInteger(&flags->id, 1, 1000000)}};
  command.run = [flags](Session& session) {
    return RunVoterCanRestart(session, flags->id.has_value()
                                           ? *flags
                                           : WithNodeFile(session, *flags));
  };
  return command;
}

}  // namespace barnabas::cli
