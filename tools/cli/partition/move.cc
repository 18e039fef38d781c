// `partition move`, `partition reassign`, `partition cancel`, `partition unpin`
// and `partition status`.
#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/outcomes.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/units.h"
#include "tools/cli/partition/commands.h"
#include "tools/cli/partition/partition_names.h"

namespace barnabas::cli {
namespace {

struct MoveFlags {
  std::string name;
  std::vector<int32_t> replicas;
  std::vector<int32_t> off;
  std::vector<int32_t> over;
  std::optional<int32_t> min_replicas;
  std::vector<std::string> topics;
};

absl::StatusOr<v1::PartitionReassignment> PartitionOf(const MoveFlags& flags) {
  ASSIGN_OR_RETURN(const NamedPartition named, ParsePartition(flags.name));
  if (named.partition < 0) {
    return UsageError(
        absl::StrCat("\"", flags.name, "\" has no partition number"),
        absl::StrCat(flags.name, ":0"));
  }
  v1::PartitionReassignment moved;
  moved.mutable_topic()->set_name(named.topic);
  moved.set_partition(named.partition);
  return moved;
}

// Sizes of the partitions of a topic, as far as their leaders are known.
absl::StatusOr<std::map<int32_t, int64_t>> SizesOf(client::Admin& admin,
                                                   const std::string& topic) {
  v1::DescribeTopicRequest request;
  request.mutable_topic()->set_name(topic);
  request.set_include_offsets(true);
  ASSIGN_OR_RETURN(const v1::DescribeTopicResponse reply,
                   admin.DescribeTopic(request));
  std::map<int32_t, int64_t> sizes;
  for (const v1::PartitionDetail& detail : reply.partitions()) {
    if (!detail.has_size_bytes()) continue;
    sizes[detail.partition().partition()] = detail.size_bytes();
  }
  return sizes;
}

// Number of replicas that must be copied.
int64_t CopiesOf(const v1::ReassignmentResult& result) {
  const auto& before = result.replicas_before();
  return std::count_if(
      result.replicas().begin(), result.replicas().end(), [&](int32_t id) {
        return std::find(before.begin(), before.end(), id) == before.end();
      });
}

// Prints how much the moves would copy.
absl::Status PrintCost(Session& session, client::Admin& admin,
                       const v1::ReassignPartitionsResponse& reply) {
  std::map<std::string, std::map<int32_t, int64_t>> sizes;
  int64_t bytes = 0;
  int64_t copies = 0;
  int64_t unknown = 0;
  for (const v1::ReassignmentResult& result : reply.results()) {
    const int64_t count = result.has_error() ? 0 : CopiesOf(result);
    if (count == 0) continue;
    const std::string& topic = result.partition().topic();
    if (sizes.count(topic) == 0) {
      ASSIGN_OR_RETURN(sizes[topic], SizesOf(admin, topic));
    }
    copies += count;
    const auto size = sizes[topic].find(result.partition().partition());
    if (size == sizes[topic].end()) {
      unknown += count;
    } else {
      bytes += count * size->second;
    }
  }
  std::string text = absl::StrCat("copies ", ByteText(bytes), " in ", copies,
                                  " replica", copies == 1 ? "" : "s");
  if (unknown > 0) {
    absl::StrAppend(&text, ", and ", unknown, " of unknown size");
  }
  session.PrintLine(text);
  return absl::OkStatus();
}

std::string MessageOf(const v1::ReassignmentResult& result, bool cancels) {
  const std::string now = absl::StrJoin(result.replicas(), ",");
  if (cancels) return absl::StrCat("move cancelled; keeps brokers ", now);
  if (!result.changed()) return absl::StrCat("is on brokers ", now, " already");
  return absl::StrCat("moves to brokers ", now, ", was on ",
                      absl::StrJoin(result.replicas_before(), ","));
}

// A value of min.insync.replicas that is set does not follow the number of
// replicas. Earlier versions set it for each new topic with three replicas.
absl::Status WarnAboutMinInSync(Session& session, client::Admin& admin,
                                const v1::ReassignPartitionsResponse& reply) {
  std::set<std::string> seen;
  for (const v1::ReassignmentResult& result : reply.results()) {
    const std::string& topic = result.partition().topic();
    const int replicas = result.replicas_size();
    if (result.has_error() || replicas == result.replicas_before_size() ||
        IsInternalTopic(topic) || !seen.insert(topic).second) {
      continue;
    }
    v1::DescribeConfigRequest request;
    request.mutable_scope()->set_kind(v1::SCOPE_KIND_TOPIC);
    request.mutable_scope()->set_name(topic);
    request.add_keys("min.insync.replicas");
    ASSIGN_OR_RETURN(const v1::DescribeConfigResponse described,
                     admin.DescribeConfig(request));
    const std::string usual = replicas > 2 ? "2" : "1";
    for (const v1::DescribedSetting& setting : described.settings()) {
      if (setting.origin() != v1::ORIGIN_TOPIC || setting.value() == usual) {
        continue;
      }
      session.PrintLine(absl::StrCat(
          "topic ", topic, " keeps min.insync.replicas=", setting.value(),
          "; for the default, run: barnabas config unset topic/", topic,
          " min.insync.replicas"));
    }
  }
  return absl::OkStatus();
}

absl::Status SendReassignment(Session& session,
                              v1::ReassignPartitionsRequest request,
                              const char* verb) {
  const bool dry = !session.flags().writes.dry_run.empty();
  request.set_validate_only(dry);
  request.set_request_id(session.RequestId());
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  ASSIGN_OR_RETURN(const v1::ReassignPartitionsResponse reply,
                   admin->cluster().ReassignPartitions(request));
  std::vector<Outcome> outcomes;
  const bool cancels =
      !request.partitions().empty() && request.partitions(0).cancel();
  bool moves = false;
  for (const v1::ReassignmentResult& result : reply.results()) {
    Outcome outcome{absl::StrCat(result.partition().topic(), ":",
                                 result.partition().partition())};
    if (result.has_error()) {
      outcome.status = FromProto(result.error());
    } else {
      outcome.message =
          absl::StrCat(MessageOf(result, cancels), dry ? " (dry run)" : "");
      moves = moves || result.changed();
    }
    outcomes.push_back(std::move(outcome));
  }
  if (outcomes.empty()) session.PrintLine("no partition has to move");
  // The moves have begun, so a failure here is not one of the command.
  const absl::Status warned = WarnAboutMinInSync(session, *admin, reply);
  if (!warned.ok()) {
    session.PrintLine(absl::StrCat("min.insync.replicas was not checked: ",
                                   warned.message()));
  }
  if (dry) {
    RETURN_IF_ERROR(PrintCost(session, *admin, reply));
  } else if (moves && !cancels) {
    session.PrintLine("see the progress with: barnabas partition status");
  }
  return PrintOutcomes(session, "partition", verb, outcomes, TreeOf(reply),
                       "results");
}

absl::Status RunMove(Session& session, const MoveFlags& flags) {
  if (flags.replicas.empty()) {
    return UsageError("--replicas is missing", "--replicas 101,102");
  }
  v1::ReassignPartitionsRequest request;
  ASSIGN_OR_RETURN(*request.add_partitions(), PartitionOf(flags));
  for (int32_t id : flags.replicas) {
    request.mutable_partitions(0)->add_replicas(id);
  }
  return SendReassignment(session, std::move(request), "moved");
}

absl::Status RunReassign(Session& session, const MoveFlags& flags) {
  if (!flags.off.empty() + !flags.over.empty() +
          flags.min_replicas.has_value() !=
      1) {
    return UsageError("either --off, --over or --min-replicas is needed",
                      "barnabas partition reassign --off 101");
  }
  v1::ReassignPartitionsRequest request;
  request.set_min_replicas(flags.min_replicas.value_or(0));
  for (int32_t id : flags.off) request.add_off_brokers(id);
  for (int32_t id : flags.over) request.add_over_brokers(id);
  for (const std::string& topic : flags.topics) {
    request.add_topics()->set_name(topic);
  }
  return SendReassignment(session, std::move(request), "moved");
}

absl::Status RunCancel(Session& session, const MoveFlags& flags) {
  v1::ReassignPartitionsRequest request;
  ASSIGN_OR_RETURN(*request.add_partitions(), PartitionOf(flags));
  request.mutable_partitions(0)->set_cancel(true);
  return SendReassignment(session, std::move(request), "restored");
}

absl::Status RunUnpin(Session& session, const MoveFlags& flags) {
  ASSIGN_OR_RETURN(const NamedPartition named, ParsePartition(flags.name));
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  std::vector<int32_t> indexes = {named.partition};
  if (named.partition < 0) {
    ASSIGN_OR_RETURN(const auto listed,
                     DescribePartitions(*admin, {named.topic}));
    indexes.clear();
    for (const ListedPartition& each : listed)
      indexes.push_back(each.info.partition());
  }
  v1::ReassignPartitionsRequest request;
  request.set_validate_only(session.dry_run());
  request.set_request_id(session.RequestId());
  v1::ReassignPartitionsResponse all;
  for (const int32_t index : indexes) {
    v1::PartitionReassignment& item = *request.add_partitions();
    item.mutable_topic()->set_name(named.topic);
    item.set_partition(index);
    item.set_unpin(true);
    if (request.partitions_size() < kItemsPerCallMax && index != indexes.back())
      continue;
    ASSIGN_OR_RETURN(const auto reply,
                     admin->cluster().ReassignPartitions(request));
    all.MergeFrom(reply);
    request.clear_partitions();
  }
  std::vector<Outcome> outcomes;
  for (const v1::ReassignmentResult& result : all.results()) {
    outcomes.push_back(
        {absl::StrCat(named.topic, ":", result.partition().partition()),
         result.has_error() ? FromProto(result.error()) : absl::OkStatus(),
         absl::StrCat(
             result.changed() ? "may move by itself" : "was not pinned",
             session.dry_run() ? " (dry run)" : "")});
  }
  return PrintOutcomes(session, "partition", "unpinned", outcomes, TreeOf(all),
                       "results");
}

absl::Status RunMoveStatus(Session& session, const MoveFlags& flags) {
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  v1::ListReassignmentsRequest request;
  for (const std::string& topic : flags.topics) {
    request.add_topics()->set_name(topic);
  }
  ASSIGN_OR_RETURN(const v1::ListReassignmentsResponse reply,
                   admin->cluster().ListReassignments(request));
  Table table{{{"TOPIC"},
               {"PARTITION", true},
               {"REPLICAS"},
               {"ADDING"},
               {"REMOVING"},
               {"ISR"},
               {"LEADER", true}},
              {}};
  for (const v1::OngoingReassignment& moved : reply.partitions()) {
    table.rows.push_back(
        {moved.partition().topic(), absl::StrCat(moved.partition().partition()),
         absl::StrJoin(moved.replicas(), ","),
         absl::StrJoin(moved.adding(), ","),
         absl::StrJoin(moved.removing(), ","), absl::StrJoin(moved.isr(), ","),
         moved.has_leader() ? absl::StrCat(moved.leader())
                            : std::string("none")});
  }
  RETURN_IF_ERROR(
      session.Print({TreeOf(reply), "partitions", {{"", std::move(table)}}}));
  if (reply.partitions().empty()) {
    session.PrintLine("no partition is being moved");
  } else if (reply.unlisted() > 0) {
    session.PrintLine(absl::StrCat("and ", reply.unlisted(), " more"));
  }
  return absl::OkStatus();
}

Argument PartitionArgument(const std::shared_ptr<MoveFlags>& flags) {
  return {.name = "TOPIC:PARTITION",
          .help = "The partition.",
          .set = SetText(&flags->name),
          .completes = CompletionKind::kTopic};
}

}  // namespace

Command PartitionMove() {
  auto flags = std::make_shared<MoveFlags>();
  Command command{.name = "move", .summary = "Give a partition other replicas"};
  command.details =
      "New replicas are copied first, then the others are removed. The first\n"
      "broker is the preferred leader. --dry-run prints how much is copied.\n"
      "The partition is then pinned: it moves by itself only for a repair.\n"
      "Example: barnabas partition move orders:0 --replicas 101,102";
  command.writes = Writes{.dry_run = true, .columns = OutcomeColumns()};
  command.flags = {{.names = "--replicas",
                    .value = "ID,...",
                    .help = "The brokers of its replicas.",
                    .set = AddIntegers(&flags->replicas),
                    .completes = CompletionKind::kBroker}};
  command.arguments = {PartitionArgument(flags)};
  command.run = [flags](Session& session) { return RunMove(session, *flags); };
  return command;
}

Command PartitionReassign() {
  auto flags = std::make_shared<MoveFlags>();
  Command command{.name = "reassign",
                  .summary = "Move replicas off brokers, or balance them"};
  command.details =
      "--off moves all replicas off brokers, for example to decommission "
      "them.\n"
      "Drain them first, or automatic moves fill them again.\n"
      "--over gives each broker the same share of each topic.\n"
      "Both spread replicas over racks and move as few as possible.\n"
      "Example: barnabas partition reassign --off 101 --dry-run";
  command.writes = Writes{.dry_run = true, .columns = OutcomeColumns()};
  command.flags = {{.names = "--off",
                    .value = "ID,...",
                    .help = "Move all replicas off these brokers.",
                    .set = AddIntegers(&flags->off),
                    .completes = CompletionKind::kBroker},
                   {.names = "--over",
                    .value = "ID,...",
                    .help = "Distribute the replicas over these brokers.",
                    .set = AddIntegers(&flags->over),
                    .completes = CompletionKind::kBroker},
                   {.names = "--min-replicas",
                    .value = "N",
                    .help = "Add replicas to partitions that have fewer.",
                    .set = SetInteger(&flags->min_replicas, 1, INT32_MAX)},
                   {.names = "--topic",
                    .value = "NAME",
                    .help = "Only this topic. Can be repeated.",
                    .set = AddText(&flags->topics),
                    .completes = CompletionKind::kTopic}};
  command.run = [flags](Session& session) {
    return RunReassign(session, *flags);
  };
  return command;
}

Command PartitionCancel() {
  auto flags = std::make_shared<MoveFlags>();
  Command command{.name = "cancel",
                  .summary = "End a move and keep the former replicas"};
  command.writes = Writes{.dry_run = true, .columns = OutcomeColumns()};
  command.arguments = {PartitionArgument(flags)};
  command.run = [flags](Session& session) {
    return RunCancel(session, *flags);
  };
  return command;
}

Command PartitionUnpin() {
  auto flags = std::make_shared<MoveFlags>();
  Command command{
      .name = "unpin",
      .summary = "Let partitions with named replicas move by themselves"};
  command.writes = Writes{.dry_run = true, .columns = OutcomeColumns()};
  command.arguments = {{.name = "TOPIC[:PARTITION]",
                        .help = "One partition, or all of a topic.",
                        .set = SetText(&flags->name),
                        .completes = CompletionKind::kTopic}};
  command.run = [flags](Session& session) { return RunUnpin(session, *flags); };
  return command;
}

Command PartitionStatus() {
  auto flags = std::make_shared<MoveFlags>();
  Command command{.name = "status",
                  .summary = "Show the partitions that are being moved"};
  command.arguments = {{.name = "TOPIC",
                        .help = "Only these topics; default all.",
                        .min = 0,
                        .max = -1,
                        .set = AddText(&flags->topics),
                        .completes = CompletionKind::kTopic}};
  command.run = [flags](Session& session) {
    return RunMoveStatus(session, *flags);
  };
  return command;
}

}  // namespace barnabas::cli
