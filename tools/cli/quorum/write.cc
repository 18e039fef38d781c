// `quorum add`, `quorum replace`, `quorum remove` and `quorum transfer-leader`.
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "metadata/config/address.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/outcomes.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/node_file/node_settings.h"
#include "tools/cli/quorum/begin_plan.h"
#include "tools/cli/quorum/commands.h"

namespace barnabas::cli {
namespace {

// If the new controller does not catch up in this time, it does not become a
// voter.
constexpr absl::Duration kAddPatience = absl::Seconds(28);
constexpr absl::Duration kTransferPatience = absl::Seconds(10);
constexpr absl::Duration kLook = absl::Milliseconds(50);

bool DryRun(const Session& session) {
  return !session.flags().writes.dry_run.empty();
}

absl::Status PrintResult(Session& session, int64_t id, const std::string& verb,
                         const std::string& message) {
  Tree item = Tree::Object();
  item.Add("id", Tree::Number(id)).Add("message", Tree::Text(message));
  Tree list = Tree::List();
  list.items.push_back(std::move(item));
  Tree tree = Tree::Object();
  tree.Add("results", std::move(list));
  return PrintOutcomes(
      session, "controller", verb,
      {{absl::StrCat(id), absl::OkStatus(),
        absl::StrCat(message, DryRun(session) ? " (dry run)" : "")}},
      std::move(tree), "results");
}

// Returns an error unless `joiner` may become a voter of `quorum`.
absl::Status CheckJoiner(const v1::DescribeQuorumResponse& joiner,
                         const config::ControllerAddress& address,
                         const v1::DescribeQuorumResponse& quorum) {
  RETURN_IF_ERROR(CheckAnswerIsFrom(joiner, address, quorum.cluster_id()));
  if (joiner.first_start_id().empty() || quorum.first_start_id().empty() ||
      joiner.first_start_id() == quorum.first_start_id()) {
    return absl::OkStatus();
  }
  // Raft would take its entries for those of this cluster where the terms are
  // equal.
  return MakeError(
      ErrorCode::kInconsistentClusterId,
      absl::StrCat("controller ", joiner.node_id(),
                   " has the metadata of first start ", joiner.first_start_id(),
                   ", the quorum that of ", quorum.first_start_id()),
      "give it an empty data directory");
}

absl::Status AddVoter(Session& session, client::Admin& admin,
                      const config::ControllerAddress& address,
                      const v1::DescribeQuorumResponse& joiner) {
  v1::AddVoterRequest request;
  request.set_id(joiner.node_id());
  request.set_directory_id(joiner.directory_id());
  request.set_host(address.address.host);
  request.set_port(address.address.port);
  request.set_request_id(session.RequestId());
  return admin.quorum().AddVoter(request).status();
}

absl::Status RunAdd(Session& session, const std::string& text) {
  const std::optional<config::ControllerAddress> address =
      config::ParseControllerAddress(text);
  if (!address.has_value()) {
    return UsageError(
        absl::StrCat("\"", text, "\" is not of the form ID@HOST:PORT"),
        "barnabas quorum add 4@localhost:9333");
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeClient> node,
                   ConnectNode(session, address->address.ToString()));
  ASSIGN_OR_RETURN(const v1::DescribeQuorumResponse joiner,
                   node->DescribeQuorum());
  RETURN_IF_ERROR(CheckAnswerIsFrom(joiner, *address, joiner.cluster_id()));
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   ConnectWithRetries(session, kAddPatience));
  ASSIGN_OR_RETURN(const v1::DescribeQuorumResponse quorum,
                   admin->quorum().DescribeQuorum({}));
  RETURN_IF_ERROR(CheckJoiner(joiner, *address, quorum));
  if (!DryRun(session)) {
    RETURN_IF_ERROR(AddVoter(session, *admin, *address, joiner));
  }
  return PrintResult(session, joiner.node_id(), "added",
                     absl::StrCat("is now a voter: ", text));
}

struct ReplaceFlags {
  int64_t id = 0;
  std::string config;
};

const v1::QuorumReplica* FindVoter(const v1::DescribeQuorumResponse& quorum,
                                   int64_t id) {
  for (const v1::QuorumReplica& replica : quorum.replicas()) {
    if (replica.voter() && replica.id() == id) return &replica;
  }
  return nullptr;
}

// Returns the address of the voter. After an interrupted replacement there is
// no voter, and only a node file has the address.
absl::StatusOr<config::ControllerAddress> AddressToReplace(
    int64_t id, const v1::QuorumReplica* voter,
    const ControllerAccess& access) {
  if (voter != nullptr) {
    return config::ControllerAddress{NodeId(voter->id()),
                                     {voter->host(), voter->port()}};
  }
  for (const config::ControllerAddress& each : access.controllers) {
    if (each.id.value() == id) return each;
  }
  return MakeError(
      ErrorCode::kInvalidRequest,
      absl::StrCat("controller ", id,
                   " is not a voter, so there is nothing to replace"),
      absl::StrCat("barnabas quorum add ", id, "@HOST:PORT"));
}

absl::Status RemoveLostVoter(Session& session, client::Admin& admin,
                             const v1::QuorumReplica& voter) {
  RETURN_IF_ERROR(session.Confirm(
      absl::StrCat("Take the vote of controller ", voter.id(),
                   " from its lost directory ", voter.directory_id(), "?")));
  v1::RemoveVoterRequest request;
  request.set_id(voter.id());
  // A concurrent run may have added the new voter already.
  request.set_directory_id(voter.directory_id());
  return admin.quorum().RemoveVoter(request).status();
}

absl::Status RunReplace(Session& session, const ReplaceFlags& flags) {
  ControllerAccess access;
  if (flags.config.empty()) {
    ASSIGN_OR_RETURN(access.options, ClientOptionsFor(session));
  } else {
    ASSIGN_OR_RETURN(access, LoadControllerAccess(session, flags.config));
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session, access.options));
  ASSIGN_OR_RETURN(const v1::DescribeQuorumResponse quorum,
                   admin->quorum().DescribeQuorum({}));
  const v1::QuorumReplica* const voter = FindVoter(quorum, flags.id);
  ASSIGN_OR_RETURN(const config::ControllerAddress address,
                   AddressToReplace(flags.id, voter, access));
  const std::string endpoint = address.address.ToString();
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeClient> node,
                   session.world().dialing.node(access.options, endpoint));
  const absl::StatusOr<v1::DescribeQuorumResponse> joiner =
      node->DescribeQuorum();
  if (client::IsAccessRefusal(joiner.status())) {
    return WithHint(
        WithPrefix(joiner.status(), "nothing was changed: " + endpoint),
        "run the command as a node, with --config FILE");
  }
  if (!joiner.ok()) {
    return MakeError(
        ErrorCode::kControllerNotAvailable,
        absl::StrCat("nothing was changed, because controller ", flags.id,
                     " at ", endpoint,
                     " does not answer: ", joiner.status().message()),
        "format its new directory (barnabas storage format --config FILE) and "
        "start it");
  }
  RETURN_IF_ERROR(CheckJoiner(*joiner, address, quorum));
  if (voter != nullptr && voter->directory_id() == joiner->directory_id()) {
    return PrintResult(session, flags.id, "replaced",
                       "is already a voter with its present directory");
  }
  if (!DryRun(session)) {
    if (voter != nullptr) {
      RETURN_IF_ERROR(RemoveLostVoter(session, *admin, *voter));
    }
    RETURN_IF_ERROR(
        WithPrefix(AddVoter(session, *admin, address, *joiner),
                   absl::StrCat("the old voter is removed, but adding the new "
                                "one failed (barnabas quorum add ",
                                flags.id, "@", endpoint, ")")));
  }
  return PrintResult(session, flags.id, "replaced",
                     "is a voter again, with its new directory");
}

// The check of a dry run. The controllers have no such request.
absl::Status CheckIsVoter(client::Admin& admin, int64_t id) {
  ASSIGN_OR_RETURN(const v1::DescribeQuorumResponse quorum,
                   admin.quorum().DescribeQuorum({}));
  if (FindVoter(quorum, id) != nullptr) return absl::OkStatus();
  return MakeError(ErrorCode::kInvalidRequest,
                   absl::StrCat("controller ", id, " is not a voter"),
                   "barnabas quorum describe");
}

absl::Status RunRemove(Session& session, int64_t id) {
  RETURN_IF_ERROR(session.Confirm(
      absl::StrCat("Remove controller ", id, " from the quorum?")));
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  v1::RemoveVoterRequest request;
  request.set_id(static_cast<int32_t>(id));
  request.set_request_id(session.RequestId());
  RETURN_IF_ERROR(DryRun(session)
                      ? CheckIsVoter(*admin, id)
                      : admin->quorum().RemoveVoter(request).status());
  return PrintResult(session, id, "removed",
                     "is no longer a voter; it can be stopped");
}

absl::Status RunTransfer(Session& session, int64_t id) {
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  v1::TransferLeadershipRequest request;
  request.set_id(static_cast<int32_t>(id));
  request.set_request_id(session.RequestId());
  if (DryRun(session)) {
    RETURN_IF_ERROR(CheckIsVoter(*admin, id));
    return PrintResult(session, id, "made leader", "would lead");
  }
  RETURN_IF_ERROR(admin->quorum().TransferLeadership(request).status());
  const absl::Duration until = session.clock().Monotonic() + kTransferPatience;
  while (session.clock().Monotonic() < until) {
    const absl::StatusOr<v1::DescribeQuorumResponse> quorum =
        admin->quorum().DescribeQuorum({});
    if (quorum.ok() && quorum->leader_id() == id) {
      return PrintResult(session, id, "made leader",
                         absl::StrCat("leads term ", quorum->term()));
    }
    if (session.interrupt().WaitFor(kLook)) {
      return SilentExit(static_cast<int>(ExitCode::kInterrupted));
    }
  }
  return WithExitCode(
      MakeError(ErrorCode::kRequestTimedOut,
                absl::StrCat("controller ", id, " does not lead after ",
                             absl::FormatDuration(kTransferPatience)),
                "barnabas quorum status"),
      static_cast<int>(ExitCode::kConditionNotMet));
}

}  // namespace

Command QuorumAdd() {
  auto address = std::make_shared<std::string>();
  Command command{.name = "add",
                  .summary = "Make a running controller a voter"};
  command.details =
      "Its directory must have been formatted for this cluster with --config "
      "or\n"
      "--join. It becomes a voter when it has caught up.\n"
      "Example: barnabas dev add controller; barnabas quorum add "
      "4@localhost:9333";
  command.writes = Writes{.dry_run = true, .columns = OutcomeColumns()};
  command.arguments = {{.name = "ID@HOST:PORT",
                        .help = "The controller and its peer listener.",
                        .set = SetText(address.get())}};
  command.run = [address](Session& session) {
    return RunAdd(session, *address);
  };
  return command;
}

Command QuorumReplace() {
  auto flags = std::make_shared<ReplaceFlags>();
  Command command{
      .name = "replace",
      .summary = "Make a controller a voter again after a lost disk"};
  command.details =
      "The controller must run at its earlier address with a new directory. "
      "The old\n"
      "voter is removed, then the new one is added. This needs an active "
      "controller,\n"
      "so a majority of the voters must still have their disks.\n"
      "Example: barnabas quorum replace 2";
  command.writes = Writes{.dry_run = true, .columns = OutcomeColumns()};
  command.flags = {ConfigFlag(
      &flags->config,
      "Connect with the controllers and the TLS folder of this node file.")};
  command.arguments = {{.name = "ID",
                        .help = "The controller's id.",
                        .set = SetInteger(&flags->id, 0, INT32_MAX)}};
  command.run = [flags](Session& session) {
    return RunReplace(session, WithNodeFile(session, *flags));
  };
  return command;
}

Command QuorumRemove() {
  auto id = std::make_shared<int64_t>(0);
  Command command{.name = "remove",
                  .summary = "Remove a controller from the quorum"};
  command.details = "A leader that is removed transfers its leadership.";
  command.writes = Writes{.dry_run = true, .columns = OutcomeColumns()};
  command.arguments = {{.name = "ID",
                        .help = "The controller's id.",
                        .set = SetInteger(id.get(), 0, INT32_MAX)}};
  command.run = [id](Session& session) { return RunRemove(session, *id); };
  return command;
}

Command QuorumTransferLeader() {
  auto id = std::make_shared<int64_t>(0);
  Command command{.name = "transfer-leader",
                  .summary = "Transfer the leadership to another controller"};
  command.writes = Writes{.dry_run = true, .columns = OutcomeColumns()};
  command.arguments = {{.name = "ID",
                        .help = "The new leader.",
                        .set = SetInteger(id.get(), 0, INT32_MAX)}};
  command.run = [id](Session& session) { return RunTransfer(session, *id); };
  return command;
}

}  // namespace barnabas::cli
