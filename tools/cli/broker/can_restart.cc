// `broker can-restart`.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/broker/commands.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/node_file/node_settings.h"
#include "tools/cli/node_file/restart_wait.h"

namespace barnabas::cli {
namespace {

constexpr absl::Duration kRetriedCallTimeout = absl::Seconds(5);

struct CanRestartFlags {
  std::optional<int32_t> broker;
  RestartWait wait;
  bool local = false;
  std::string config;
};

absl::Status ShowRestartCheck(Session& session,
                              const v1::CheckRestartResponse& answer,
                              int32_t broker) {
  Table table{{{"SUBJECT"}, {"MESSAGE"}, {"TRY", false, true}}, {}};
  for (const v1::HealthFinding& obstacle : answer.obstacles()) {
    table.rows.push_back(
        {obstacle.subject(), obstacle.message(), obstacle.hint()});
  }
  RETURN_IF_ERROR(
      session.Print({TreeOf(answer), "obstacles", {{"", std::move(table)}}}));
  session.PrintLine(absl::StrCat("broker ", broker,
                                 answer.can_restart()
                                     ? " can be restarted"
                                     : " should not be restarted now"));
  return absl::OkStatus();
}

// The broker in question, and the nodes that are asked about it.
struct RestartQuestion {
  int32_t broker = 0;
  client::ClientOptions options;
  // The peer address, if a node file was given.
  std::string advertised = {};
};

// The controllers are asked, because the node's certificate is certainly valid
// for them, whereas the client listener may have another CA.
absl::StatusOr<RestartQuestion> QuestionOfNodeFile(const Session& session,
                                                   const std::string& path) {
  ASSIGN_OR_RETURN(const config::NodeFile file, LoadNodeFile(path));
  const auto broker = config::ParseBrokerNode(file);
  if (!broker.ok()) return NodeFileError(broker.status());
  ASSIGN_OR_RETURN(const ControllerAccess access,
                   LoadControllerAccess(session, path));
  return RestartQuestion{broker->node().id(), access.options,
                         broker->listeners().peer().advertised()};
}

absl::StatusOr<RestartQuestion> QuestionOf(Session& session,
                                           const CanRestartFlags& flags) {
  if (flags.local == flags.broker.has_value() ||
      (!flags.local && !flags.config.empty()) ||
      (flags.wait.stop_hook && flags.config.empty())) {
    return UsageError(
        "name the broker either by its ID or with --local",
        "barnabas broker can-restart 101, or --local [--config FILE]");
  }
  if (!flags.config.empty()) return QuestionOfNodeFile(session, flags.config);
  ASSIGN_OR_RETURN(const client::ClientOptions options,
                   ClientOptionsFor(session));
  if (!flags.local) return RestartQuestion{*flags.broker, options};
  constexpr char kHint[] =
      "give the address of one broker with -b, or its node file with --config";
  if (options.bootstrap.size() != 1) {
    return UsageError("--local is ambiguous with several bootstrap addresses",
                      kHint);
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  ASSIGN_OR_RETURN(const v1::GetServerInfoResponse node,
                   admin->GetServerInfo());
  if (node.role() != v1::ROLE_BROKER) {
    return UsageError(
        absl::StrCat(options.bootstrap.front(), " is not a broker"), kHint);
  }
  return RestartQuestion{node.node_id(), options};
}

absl::StatusOr<v1::CheckRestartResponse> AskOnce(client::Admin& admin,
                                                 int32_t broker, bool local) {
  v1::CheckRestartRequest request;
  request.set_broker_id(broker);
  absl::StatusOr<v1::CheckRestartResponse> answer =
      admin.cluster().CheckRestart(request);
  // The id is not mistyped, so the broker has not joined and holds no replica.
  if (local && CodeOf(answer.status()) == ErrorCode::kBrokerNotRegistered) {
    answer.emplace().set_can_restart(true);
  }
  return answer;
}

absl::Status RunCanRestart(Session& session, const CanRestartFlags& flags) {
  ASSIGN_OR_RETURN(RestartQuestion question, QuestionOf(session, flags));
  // A stop hook must outlast an election, and must end close to its timeout.
  const bool retries = flags.wait.waits() && flags.local;
  if (retries) {
    question.options.request_timeout =
        std::min(question.options.request_timeout, kRetriedCallTimeout);
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session, question.options));
  absl::StatusOr<v1::CheckRestartResponse> answer;
  RETURN_IF_ERROR(flags.wait.Run(session, question.advertised, [&] {
    using Answer = RestartWait::Answer;
    answer = AskOnce(*admin, question.broker, flags.local);
    // The error is returned below.
    if (!flags.wait.stop_hook && client::IsAccessRefusal(answer.status()))
      return Answer::kYes;
    if (!answer.ok()) return retries ? Answer::kNotYet : Answer::kYes;
    if (answer->can_restart()) return Answer::kYes;
    return answer->permanent() ? Answer::kNever : Answer::kNotYet;
  }));
  RETURN_IF_ERROR(answer.status());
  RETURN_IF_ERROR(ShowRestartCheck(session, *answer, question.broker));
  return answer->can_restart()
             ? absl::OkStatus()
             : SilentExit(static_cast<int>(ExitCode::kConditionNotMet));
}

}  // namespace

Command BrokerCanRestart() {
  auto flags = std::make_shared<CanRestartFlags>();
  Command command{.name = "can-restart",
                  .summary = "Check whether a broker can be restarted now"};
  command.details =
      "Do not restart a broker if a partition would then have no leader, or "
      "fewer\n"
      "in-sync replicas than min.insync.replicas. Exit codes: 0 it can be\n"
      "restarted, 7 it should not.\n"
      "Example: barnabas broker can-restart 101 --wait";
  command.flags = {
      {.names = "--local",
       .help = "Instead of ID: the broker of --config, or the one at the "
               "bootstrap address.",
       .set = SetSwitch(&flags->local)},
      ConfigFlag(&flags->config,
                 "With --local: the node file with the id, the controllers and "
                 "the TLS folder.")};
  flags->wait.AddFlags(&command.flags);
  command.arguments = {{.name = "ID",
                        .help = "The broker, unless --local is given.",
                        .min = 0,
                        .set = SetInteger(&flags->broker, 1, 1000000),
                        .completes = CompletionKind::kBroker}};
  command.run = [flags](Session& session) {
    return RunCanRestart(session,
                         flags->local ? WithNodeFile(session, *flags) : *flags);
  };
  return command;
}

}  // namespace barnabas::cli
