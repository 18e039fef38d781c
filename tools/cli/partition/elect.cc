// `partition elect` and `partition transfer-leader`.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/outcomes.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/partition/commands.h"
#include "tools/cli/partition/partition_names.h"

namespace barnabas::cli {
namespace {

struct ElectFlags {
  std::vector<std::string> names;
  bool all = false;
  bool preferred = false;
  bool unclean = false;
};

struct TransferFlags {
  std::string name;
  std::optional<int32_t> to;
};

absl::StatusOr<v1::ElectLeadersRequest> ElectionRequestOf(
    Session& session, const ElectFlags& flags) {
  if (flags.all != flags.names.empty()) {
    return UsageError(flags.all ? "--all and partitions exclude each other"
                                : "TOPIC:PARTITION is missing",
                      "barnabas partition elect orders:0, or --all");
  }
  v1::ElectLeadersRequest request;
  request.set_validate_only(!session.flags().writes.dry_run.empty());
  request.set_request_id(session.RequestId());
  request.set_unclean(flags.unclean);
  for (const std::string& name : flags.names) {
    ASSIGN_OR_RETURN(const NamedPartition named, ParsePartition(name));
    v1::TopicPartitions* topic = request.add_topics();
    topic->mutable_topic()->set_name(named.topic);
    if (named.partition >= 0) topic->add_partitions(named.partition);
  }
  return request;
}

std::string ElectionMessageOf(const v1::ElectionResult& result) {
  if (result.gives_up_damage()) {
    return absl::StrCat("broker ", result.leader(),
                        " gives up its damaged records, unless a running "
                        "follower has them, and keeps all others");
  }
  if (result.has_previous() && result.previous() == result.leader()) {
    if (result.unclean()) {
      return absl::StrCat(
          "broker ", result.leader(),
          " cannot open its log and gives up the damaged records; if it "
          "cannot find the others, all records are given up");
    }
    return absl::StrCat("led by broker ", result.leader(), " already");
  }
  return absl::StrCat("led by broker ", result.leader(), " now, previously by ",
                      result.has_previous()
                          ? absl::StrCat("broker ", result.previous())
                          : std::string("none"),
                      result.unclean() ? "; records may be lost" : "");
}

absl::Status RunElection(Session& session, const ElectFlags& flags) {
  ASSIGN_OR_RETURN(const v1::ElectLeadersRequest request,
                   ElectionRequestOf(session, flags));
  if (flags.unclean) {
    RETURN_IF_ERROR(session.Confirm(
        "elect replicas that may lack acknowledged records, which are then "
        "lost"));
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  ASSIGN_OR_RETURN(const v1::ElectLeadersResponse reply,
                   admin->cluster().ElectLeaders(request));
  const bool dry = request.validate_only();
  std::vector<Outcome> outcomes;
  for (const v1::ElectionResult& result : reply.results()) {
    Outcome outcome{absl::StrCat(result.partition().topic(), ":",
                                 result.partition().partition())};
    if (result.has_error()) {
      outcome.status = FromProto(result.error());
    } else {
      outcome.message =
          absl::StrCat(ElectionMessageOf(result), dry ? " (dry run)" : "");
    }
    outcomes.push_back(std::move(outcome));
  }
  session.PrintLine(absl::StrCat(reply.elected(), " elected, ",
                                 reply.unchanged(),
                                 " led by the preferred replica already, ",
                                 reply.failed(), " not possible now"));
  const absl::Status told = PrintOutcomes(session, "partition", "elected",
                                          outcomes, TreeOf(reply), "results");
  if (!told.ok() || reply.failed() == 0) return told;
  // More partitions failed than the response contains.
  return SilentExit(static_cast<int>(ExitCode::kRefused));
}

absl::Status RunLeaderTransfer(Session& session, const TransferFlags& flags) {
  ASSIGN_OR_RETURN(const NamedPartition named, ParsePartition(flags.name));
  if (named.partition < 0 || !flags.to.has_value()) {
    return UsageError("a partition number and --to are needed",
                      "barnabas partition transfer-leader orders:0 --to 101");
  }
  v1::TransferLeadersRequest request;
  request.set_validate_only(!session.flags().writes.dry_run.empty());
  request.set_request_id(session.RequestId());
  v1::LeaderTransfer* transfer = request.add_transfers();
  transfer->mutable_topic()->set_name(named.topic);
  transfer->set_partition(named.partition);
  transfer->set_broker_id(*flags.to);
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  ASSIGN_OR_RETURN(const v1::TransferLeadersResponse reply,
                   admin->cluster().TransferLeaders(request));
  std::vector<Outcome> outcomes;
  for (const v1::ElectionResult& result : reply.results()) {
    Outcome outcome{absl::StrCat(result.partition().topic(), ":",
                                 result.partition().partition())};
    if (result.has_error()) {
      outcome.status = FromProto(result.error());
    } else {
      outcome.message = absl::StrCat(
          "broker ", result.leader(),
          result.has_previous() && result.previous() == result.leader()
              ? " is the leader already"
              : " becomes the leader",
          request.validate_only() ? " (dry run)" : "");
    }
    outcomes.push_back(std::move(outcome));
  }
  return PrintOutcomes(session, "partition", "transferred", outcomes,
                       TreeOf(reply), "results");
}

}  // namespace

Command PartitionTransferLeader() {
  auto flags = std::make_shared<TransferFlags>();
  Command command{.name = "transfer-leader",
                  .summary = "Make another in-sync replica the leader"};
  command.details =
      "No record is lost. The leadership changes within a second.\n"
      "Example: barnabas partition transfer-leader orders:0 --to 101";
  command.writes = Writes{.dry_run = true, .columns = OutcomeColumns()};
  command.flags = {{.names = "--to",
                    .value = "ID",
                    .help = "The new leader.",
                    .set = SetInteger(&flags->to, 1, 1000000),
                    .completes = CompletionKind::kBroker}};
  command.arguments = {{.name = "TOPIC:PARTITION",
                        .help = "The partition.",
                        .set = SetText(&flags->name),
                        .completes = CompletionKind::kTopic}};
  command.run = [flags](Session& session) {
    return RunLeaderTransfer(session, *flags);
  };
  return command;
}

Command PartitionElect() {
  auto flags = std::make_shared<ElectFlags>();
  Command command{.name = "elect",
                  .summary = "Make the preferred replicas leaders"};
  command.details =
      "The preferred replica of a partition is the first in its list. If it is "
      "down,\n"
      "draining or not in sync, this is reported and the leader does not "
      "change.\n"
      "Example: barnabas partition elect --all";
  command.writes = Writes{.dry_run = true, .columns = OutcomeColumns()};
  command.flags = {
      {.names = "--all",
       .help = "All partitions of all topics.",
       .set = SetSwitch(&flags->all)},
      {.names = "--preferred",
       .help = "Elect the preferred replica (default).",
       .set = SetSwitch(&flags->preferred)},
      {.names = "--unclean",
       .help = "Any live replica, for partitions without a leader; "
               "acknowledged records may be lost. The only in-sync replica "
               "gives up its damaged records.",
       .set = SetSwitch(&flags->unclean)},
  };
  command.arguments = {
      {.name = "TOPIC[:PARTITION]",
       .help = "Partitions; without a number, all partitions of the topic.",
       .min = 0,
       .max = -1,
       .set = AddText(&flags->names),
       .completes = CompletionKind::kTopic}};
  command.run = [flags](Session& session) {
    return RunElection(session, *flags);
  };
  return command;
}

}  // namespace barnabas::cli
