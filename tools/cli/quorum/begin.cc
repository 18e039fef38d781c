// `quorum begin`.
#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "barnabas/v1/quorum_admin.grpc.pb.h"
#include "barnabas/v1/security.grpc.pb.h"
#include "client/channels.h"
#include "client/rpc/unary_call.h"
#include "metadata/access/principal.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/posix_file.h"
#include "storage/log/identity.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/diagnosis.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/node_file/node_settings.h"
#include "tools/cli/quorum/begin_plan.h"
#include "tools/cli/quorum/commands.h"
#include "tools/cli/quorum/metadata_survey.h"

namespace barnabas::cli {
namespace {

// Timeouts of the command without --timeout: with and without --wait.
constexpr absl::Duration kBeginWaitTimeout = absl::Minutes(10);
constexpr absl::Duration kBeginTimeout = absl::Seconds(30);
constexpr absl::Duration kBeginCallTimeout = absl::Seconds(5);
constexpr absl::Duration kBeginInterval = absl::Milliseconds(200);

using Answers = std::vector<ControllerAnswer>;

struct BeginFlags {
  std::string config;
  std::vector<std::string> controllers;
  std::vector<std::string> administrators;
  bool wait = false;
  bool if_unformatted = false;
};

absl::StatusOr<ControllerAccess> AccessOf(Session& session,
                                          const BeginFlags& flags) {
  constexpr char kHint[] =
      "barnabas quorum begin 1@host1:9293 2@host2:9293 3@host3:9293";
  if (flags.config.empty() == flags.controllers.empty()) {
    return UsageError(
        "name the controllers either with --config FILE or as arguments",
        kHint);
  }
  if (!flags.config.empty()) return LoadControllerAccess(session, flags.config);
  ControllerAccess access;
  ASSIGN_OR_RETURN(access.options, ClientOptionsFor(session));
  std::set<NodeId> ids;
  for (const std::string& text : flags.controllers) {
    const auto controller = config::ParseControllerAddress(text);
    if (!controller.has_value()) {
      return UsageError(
          absl::StrCat("\"", text, "\" is not of the form ID@HOST:PORT"),
          kHint);
    }
    if (!ids.insert(controller->id).second) {
      return UsageError(absl::StrCat("controller ", controller->id.value(),
                                     " is named twice"),
                        kHint);
    }
    access.controllers.push_back(*controller);
  }
  return access;
}

// Returns the state of a controller, and what to do about it. `newest` is the
// answer with the most committed entries.
std::pair<std::string, std::string> StateOf(
    const ControllerAnswer& answer, const v1::DescribeQuorumResponse& newest) {
  if (!answer.quorum.ok()) return {"UNREACHABLE", "start it"};
  if (newest.replicas().empty()) return {"EMPTY", ""};
  const int32_t id = answer.controller.id.value();
  const std::string state =
      answer.quorum->log_end() == 0 ? "EMPTY" : "NOT_A_VOTER";
  for (const v1::QuorumReplica& replica : newest.replicas()) {
    if (replica.id() != id || !replica.voter()) continue;
    if (replica.directory_id() == answer.quorum->directory_id()) {
      return {"VOTER", ""};
    }
    return {state, absl::StrCat("barnabas quorum replace ", id)};
  }
  return {state, absl::StrCat("barnabas quorum add ", id, "@",
                              answer.controller.address.ToString())};
}

// One run of the command.
class FirstStart {
 public:
  FirstStart(Session* session, ControllerAccess access,
             std::shared_ptr<rpc::ChannelPool> channels,
             std::vector<std::string> administrators)
      : session_(*session),
        access_(std::move(access)),
        channels_(std::move(channels)),
        administrators_(std::move(administrators)) {}

  absl::Status Run(bool wait);

 private:
  absl::Duration CallTimeout() const {
    return std::min(access_.options.request_timeout, kBeginCallTimeout);
  }

  Answers AskAll();
  // Returns an error only if another attempt cannot succeed.
  absl::Status Begin(const Answers& answers);
  absl::Status CheckAdministratorsSupported() const;
  // Returns why the controller does not answer.
  absl::Status Explain(const ControllerAnswer& answer) const;
  absl::Status Print(const Answers& answers);

  Session& session_;
  // Its controllers are ordered by id.
  const ControllerAccess access_;
  const std::shared_ptr<rpc::ChannelPool> channels_;
  const std::vector<std::string> administrators_;

  // Whether a controller has accepted this run's request to begin.
  bool began_ = false;
};

// The order matters. The first controller is asked first and begins only with
// the directory of that answer. If an earlier directory of it has begun a
// cluster, that was before the others are asked, so they report it.
Answers FirstStart::AskAll() {
  Answers answers;
  for (const config::ControllerAddress& controller : access_.controllers) {
    answers.push_back(
        {controller,
         DescribeLocalQuorum(*channels_, controller.id,
                             controller.address.ToString(), CallTimeout())});
  }
  return answers;
}

// An older controller would ignore them, and begin without authorization.
absl::Status FirstStart::CheckAdministratorsSupported() const {
  if (administrators_.empty()) return absl::OkStatus();
  for (const auto& [id, address] : access_.controllers) {
    v1::Security::Stub stub(channels_->Get(address.ToString()));
    const auto answer = rpc::CallAndWait<v1::WhoAmIResponse>(
        {.timeout = CallTimeout()}, v1::WhoAmIRequest(),
        [&](auto... arguments) { return stub.WhoAmI(arguments...); });
    if (!absl::IsUnimplemented(answer.status())) continue;
    return MakeError(ErrorCode::kUnsupportedFeature,
                     absl::StrCat("controller ", id.value(),
                                  " runs a version without access rules"),
                     "upgrade it, or leave out --admin");
  }
  return absl::OkStatus();
}

absl::Status FirstStart::Begin(const Answers& answers) {
  v1::BeginQuorumRequest request;
  request.mutable_administrators()->Assign(administrators_.begin(),
                                           administrators_.end());
  for (const auto& [controller, quorum] : answers) {
    v1::FirstVoter* const voter = request.add_voters();
    voter->set_id(controller.id.value());
    voter->set_directory_id(quorum->directory_id());
    voter->set_host(controller.address.host);
    voter->set_port(controller.address.port);
  }
  const config::ControllerAddress& first = answers.front().controller;
  const std::string endpoint = first.address.ToString();
  v1::QuorumAdmin::Stub stub(channels_->Get(endpoint));
  const absl::Status status =
      rpc::CallAndWait<v1::BeginQuorumResponse>(
          {.timeout = CallTimeout(), .header = channels_->HeaderFor(endpoint)},
          request,
          [&](auto... arguments) { return stub.BeginQuorum(arguments...); })
          .status();
  began_ = began_ || status.ok();
  if (absl::IsUnimplemented(status)) {
    return MakeError(ErrorCode::kUnsupportedFeature,
                     absl::StrCat("controller ", first.id.value(),
                                  " runs a version without quorum begin"),
                     "upgrade it");
  }
  // Another run was faster, or the result is unknown. The next answers show
  // what has happened.
  const bool ask_again = CodeOf(status) == ErrorCode::kNothingToChange ||
                         CodeOf(status) == ErrorCode::kWrongIdentity ||
                         absl::IsUnavailable(status) ||
                         absl::IsDeadlineExceeded(status);
  return ask_again ? absl::OkStatus() : status;
}

absl::Status FirstStart::Explain(const ControllerAnswer& answer) const {
  client::ClientOptions options = access_.options;
  options.bootstrap = {answer.controller.address.ToString()};
  session_.UseClientOptions(options);
  const absl::Status cause =
      ExplainConnectionFailure(options, answer.quorum.status());
  const std::string what = absl::StrCat(
      "a cluster begins only when all controllers answer, and controller ",
      answer.controller.id.value(), " at ", options.bootstrap.front(),
      " does not");
  if (ExitCodeOf(cause) == static_cast<int>(ExitCode::kNotAllowed)) {
    return WithPrefix(cause, what);
  }
  return MakeError(
      ErrorCode::kControllerNotAvailable,
      absl::StrCat(what, ": ", cause.message()),
      "start it, then run barnabas quorum begin again, or use --wait");
}

Table FirstStartTable() {
  return {{{"ID", true}, {"ENDPOINT"}, {"STATE"}, {"TRY"}}, {}};
}

absl::Status FirstStart::Print(const Answers& answers) {
  v1::DescribeQuorumResponse newest;
  for (const ControllerAnswer& answer : answers) {
    if (answer.quorum.ok() &&
        answer.quorum->committed_end() >= newest.committed_end()) {
      newest = *answer.quorum;
    }
  }
  Table table = FirstStartTable();
  Tree list = Tree::List();
  for (const ControllerAnswer& answer : answers) {
    const auto [state, hint] = StateOf(answer, newest);
    const auto& [id, address] = answer.controller;
    table.rows.push_back({id.ToString(), address.ToString(), state, hint});
    Tree item = Tree::Object();
    item.Add("id", Tree::Number(id.value()))
        .Add("endpoint", Tree::Text(address.ToString()))
        .Add("state", Tree::Text(state))
        .Add("hint", Tree::Text(hint));
    list.items.push_back(std::move(item));
  }
  Tree tree = Tree::Object();
  tree.Add("clusterId", Tree::Text(newest.cluster_id()))
      .Add("began", Tree::Bool(began_))
      .Add("controllers", std::move(list));
  RETURN_IF_ERROR(session_.Print(
      {std::move(tree), "controllers", {{"", std::move(table)}}}));
  const char* result = began_ ? " has begun" : " exists; nothing was changed";
  if (newest.committed_end() == 0) result = " would begin (dry run)";
  session_.PrintLine(absl::StrCat("cluster ", newest.cluster_id(), result));
  if (!administrators_.empty() && newest.committed_end() > 0) {
    session_.PrintLine(began_
                           ? "authorization is on; administrators: " +
                                 absl::StrJoin(administrators_, " ")
                           : "--admin applies only to a new cluster; barnabas "
                             "security status shows the administrators");
  }
  return absl::OkStatus();
}

absl::Status FirstStart::Run(bool wait) {
  const absl::Duration until = session_.clock().Monotonic() +
                               session_.flags().timeout.value_or(
                                   wait ? kBeginWaitTimeout : kBeginTimeout);
  // The last controller and error that were printed while waiting.
  std::pair<NodeId, absl::Status> reported;
  do {
    const Answers answers = AskAll();
    const bool late = session_.clock().Monotonic() >= until;
    ASSIGN_OR_RETURN(const BeginStep step,
                     PlanBegin(answers, access_.cluster_id));
    switch (step) {
      case BeginStep::kExists:
        return Print(answers);
      case BeginStep::kUnreachable: {
        const ControllerAnswer& missing = *std::find_if(
            answers.begin(), answers.end(),
            [](const ControllerAnswer& each) { return !each.quorum.ok(); });
        // A majority is enough for the election.
        if (began_) break;
        if (!wait || late || client::IsAccessRefusal(missing.quorum.status()))
          return Explain(missing);
        const std::pair now(missing.controller.id, missing.quorum.status());
        if (std::exchange(reported, now) == now) break;
        session_.PrintLine(
            absl::StrCat("waiting: ", Explain(missing).message()));
        break;
      }
      case BeginStep::kElecting:
        break;
      case BeginStep::kBegin:
        RETURN_IF_ERROR(CheckAdministratorsSupported());
        if (!session_.flags().writes.dry_run.empty()) return Print(answers);
        RETURN_IF_ERROR(Begin(answers));
        break;
    }
    if (late) {
      return MakeError(
          ErrorCode::kRequestTimedOut,
          "the controllers have not elected their first leader in time",
          "check in their logs that they reach each other at these addresses, "
          "then run barnabas quorum begin again");
    }
  } while (!session_.interrupt().WaitFor(kBeginInterval));
  return SilentExit(static_cast<int>(ExitCode::kInterrupted));
}

// Whether the data directory of the broker with this node file is formatted.
absl::StatusOr<bool> IsBrokerFormatted(const std::string& path) {
  if (path.empty()) {
    return UsageError("--if-unformatted needs the node file of a broker",
                      "add --config FILE");
  }
  ASSIGN_OR_RETURN(const config::NodeFile file, LoadNodeFile(path));
  const auto broker = config::ParseBrokerNode(file);
  if (!broker.ok()) return NodeFileError(broker.status());
  env::PosixFileSystem files;
  const absl::Status found =
      log::ReadIdentity(&files, broker->node().data_dirs(0)).status();
  return CodeOf(found) != ErrorCode::kNotFormatted;
}

absl::Status RunBegin(Session& session, const BeginFlags& flags) {
  if (flags.if_unformatted) {
    ASSIGN_OR_RETURN(const bool formatted, IsBrokerFormatted(flags.config));
    if (formatted) {
      session.PrintLine("this broker is formatted; nothing was changed");
      return absl::OkStatus();
    }
  }
  ASSIGN_OR_RETURN(ControllerAccess access, AccessOf(session, flags));
  std::sort(access.controllers.begin(), access.controllers.end(),
            [](const auto& a, const auto& b) { return a.id < b.id; });
  ASSIGN_OR_RETURN(std::shared_ptr<rpc::ChannelPool> channels,
                   client::OpenChannels(access.options));
  return FirstStart(&session, std::move(access), std::move(channels),
                    flags.administrators)
      .Run(flags.wait);
}

}  // namespace

Command QuorumBegin() {
  auto flags = std::make_shared<BeginFlags>();
  Command command{.name = "begin",
                  .summary = "Start a new cluster with empty controllers"};
  command.details =
      "The controllers become the first voters, but only if all of them answer "
      "and\n"
      "all are empty. On an existing cluster nothing changes, so the command "
      "can be\n"
      "repeated. Exit codes: 0 the cluster has begun or exists, 3 a controller "
      "does\n"
      "not answer.\n"
      "Example: barnabas quorum begin --config /etc/barnabas/controller.yaml "
      "--wait";
  command.writes =
      Writes{.dry_run = true, .columns = ColumnNames(FirstStartTable())};
  command.flags = {
      ConfigFlag(&flags->config,
                 "A node file with the cluster id, the controllers and the TLS "
                 "folder."),
      {.names = "--admin",
       .value = "PRINCIPAL",
       .help = "Begin with authorization on and this administrator, such as "
               "User:CN=ops. Can be repeated.",
       .set =
           [flags](const std::string& principal) {
             const absl::Status valid = access::CheckRoleMember(principal);
             if (!valid.ok())
               return UsageError(std::string(valid.message()), HintOf(valid));
             flags->administrators.push_back(principal);
             return absl::OkStatus();
           }},
      {.names = "--wait",
       .help = "Wait until all controllers answer, up to --timeout (10m).",
       .set = SetSwitch(&flags->wait)},
      {.names = "--if-unformatted",
       .help = "With the node file of a broker: do nothing if its data "
               "directory is formatted, because its cluster has begun before.",
       .set = SetSwitch(&flags->if_unformatted)}};
  command.arguments = {{.name = "ID@HOST:PORT",
                        .help = "Instead of --config: all controllers, with "
                                "the addresses at which they reach each other.",
                        .min = 0,
                        .max = -1,
                        .set = AddText(&flags->controllers)}};
  command.run = [flags](Session& session) {
    return RunBegin(session, WithNodeFile(session, *flags));
  };
  return command;
}

}  // namespace barnabas::cli
