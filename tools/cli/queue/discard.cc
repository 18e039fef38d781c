// `queue reset` and `queue delete`, which discard progress.
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/queue_admin.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "tools/cli/formats/offset_spec.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/outcomes.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/queue/commands.h"
#include "tools/cli/records/range_reader.h"

namespace barnabas::cli {
namespace {

constexpr char kResetTargets[] = "--to start, end, N, @TIME or -1h";

struct ResetFlags {
  std::string queue;
  std::string to;
  std::string topic;
  std::vector<int32_t> partitions;
};

absl::StatusOr<v1::Position> ParseResetTarget(const std::string& to,
                                              absl::Time now) {
  if (to.empty()) return UsageError("--to is missing", kResetTargets);
  const bool duration = to.starts_with('-') && absl::ascii_isalpha(to.back());
  const auto point = ParseOffsetPoint(duration ? "@" + to : to, now);
  if (!point.ok()) {
    return to.starts_with('@') ? point.status()
                               : WithHint(point.status(), kResetTargets);
  }
  v1::Position position;
  switch (point->kind) {
    case OffsetPoint::Kind::kStart:
      position.set_start(true);
      break;
    case OffsetPoint::Kind::kEnd:
      position.set_end(true);
      break;
    case OffsetPoint::Kind::kOffset:
      position.set_offset(point->value);
      break;
    case OffsetPoint::Kind::kTime:
      position.set_timestamp_ms(point->value);
      break;
    case OffsetPoint::Kind::kBeforeEnd:
    case OffsetPoint::Kind::kAfterStart:
      return UsageError("a queue has no single offset to shift", kResetTargets);
  }
  return position;
}

Table ResetTable(const v1::ResetQueueResponse& reply) {
  Table table{
      {{"TOPIC"}, {"PARTITION", true}, {"OLD", true}, {"NEW", true}, {"ERROR"}},
      {}};
  for (const v1::QueueReset& one : reply.partitions()) {
    table.rows.push_back(
        {one.topic(), absl::StrCat(one.partition()),
         one.has_error() ? "?" : absl::StrCat(one.old_offset()),
         one.has_error() ? "?" : absl::StrCat(one.new_offset()),
         one.error().message()});
  }
  return table;
}

absl::Status FirstResetError(const v1::ResetQueueResponse& reply) {
  for (const v1::QueueReset& one : reply.partitions()) {
    if (one.has_error()) {
      return WithPrefix(FromProto(one.error()),
                        PartitionLabel({one.topic(), one.partition()}));
    }
  }
  return absl::OkStatus();
}

absl::Status ResetQueue(Session& session, const ResetFlags& flags) {
  if (!flags.partitions.empty() && flags.topic.empty())
    return UsageError("--partitions needs --topic");
  v1::ResetQueueRequest request;
  request.set_queue(flags.queue);
  request.set_topic(flags.topic);
  for (const int32_t index : flags.partitions) request.add_partitions(index);
  ASSIGN_OR_RETURN(*request.mutable_position(),
                   ParseResetTarget(flags.to, session.clock().Wall()));
  ASSIGN_OR_RETURN(const auto queues, ConnectQueues(session));
  request.set_dry_run(true);
  ASSIGN_OR_RETURN(auto reply, queues->ResetQueue(request));
  if (!session.dry_run()) {
    if (const absl::Status error = FirstResetError(reply); !error.ok())
      return WithPrefix(error, "nothing was changed");
    if (!session.flags().writes.yes && session.world().terminal.err_is_tty) {
      session.PrintLine(
          Render(ResetTable(reply), /*headers=*/true, /*colour=*/false));
    }
    RETURN_IF_ERROR(session.Confirm(absl::StrCat(
        "reset ", reply.partitions_size(),
        reply.partitions_size() == 1 ? " partition" : " partitions",
        " of queue \"", Visible(flags.queue), "\"")));
    request.set_dry_run(false);
    ASSIGN_OR_RETURN(reply, queues->ResetQueue(request));
  }
  RETURN_IF_ERROR(
      session.Print({TreeOf(reply), "partitions", {{"", ResetTable(reply)}}}));
  if (session.dry_run()) session.PrintLine("dry run: nothing was changed");
  return FirstResetError(reply);
}

absl::Status DeleteOneQueue(client::QueueAdmin& queues, const std::string& name,
                            bool dry_run) {
  if (!dry_run) {
    v1::DeleteQueueRequest request;
    request.set_queue(name);
    return queues.DeleteQueue(request).status();
  }
  ASSIGN_OR_RETURN(const auto present, LookUpQueue(queues, name));
  if (present.members().empty()) return absl::OkStatus();
  return MakeError(ErrorCode::kGroupNotEmpty, "the queue has members",
                   "stop them; barnabas queue describe QUEUE shows them");
}

absl::Status DeleteQueues(Session& session,
                          const std::vector<std::string>& names) {
  RETURN_IF_ERROR(session.Confirm(absl::StrCat(
      "delete ", names.size(), names.size() == 1 ? " queue (" : " queues (",
      Visible(absl::StrJoin(names, " ")), ") with progress and settings")));
  ASSIGN_OR_RETURN(const auto queues, ConnectQueues(session));
  std::vector<Outcome> outcomes;
  Tree results = Tree::List();
  for (const std::string& name : names) {
    Outcome outcome{name, DeleteOneQueue(*queues, name, session.dry_run()),
                    session.dry_run() ? "deleted (dry run)" : "deleted"};
    ApplyExistsFlags(session, &outcome);
    Tree& result = results.items.emplace_back(Tree::Object());
    result.Add("name", Tree::Text(name));
    if (outcome.status.ok()) {
      result.Add("message", Tree::Text(outcome.message));
    } else {
      result.Add("error", TreeOf(ToProto(outcome.status)));
    }
    outcomes.push_back(std::move(outcome));
  }
  return PrintOutcomes(session, "queue", "deleted", outcomes,
                       Tree::Object().Add("results", std::move(results)),
                       "results");
}

}  // namespace

Command QueueReset() {
  auto flags = std::make_shared<ResetFlags>();
  Command command{.name = "reset", .summary = "Set where a queue continues"};
  command.writes =
      Writes{.dry_run = true, .columns = ColumnNames(ResetTable({}))};
  command.details =
      "Records before the new position count as finished, and the others are\n"
      "delivered again. A reset ends all leases. --to takes one of these:\n"
      "  start        the oldest record\n"
      "  end          after the newest record, which empties the queue\n"
      "  N            this offset\n"
      "  @TIME, -1h   the first record at or after this time (UTC)\n"
      "Example: barnabas queue reset emails --to end --dry-run";
  command.flags = {{.names = "--to",
                    .value = "WHERE",
                    .help = "The new position.",
                    .set = SetText(&flags->to)},
                   {.names = "-t,--topic",
                    .value = "TOPIC",
                    .help = "Only this topic.",
                    .set = SetName(&flags->topic),
                    .completes = CompletionKind::kTopic},
                   {.names = "-p,--partitions",
                    .value = "0,4-7",
                    .help = "Only these partitions of the topic.",
                    .set = AddIntegers(&flags->partitions)}};
  command.arguments = {QueueArgument(&flags->queue)};
  command.run = [flags](Session& session) {
    return ResetQueue(session, *flags);
  };
  return command;
}

Command QueueDelete() {
  auto names = std::make_shared<std::vector<std::string>>();
  Command command{.name = "delete",
                  .aliases = {"rm"},
                  .summary = "Delete queues with their progress and settings"};
  command.writes =
      Writes{.dry_run = true, .if_exists = true, .columns = OutcomeColumns()};
  command.details =
      "Their topics and dead letters remain. Kafka's share consumers must "
      "have\n"
      "left.\n"
      "Example: barnabas queue delete emails --yes";
  command.arguments = {{.name = "QUEUE",
                        .help = "The queues.",
                        .max = -1,
                        .set =
                            [names](const std::string& text) {
                              return SetName(&names->emplace_back())(text);
                            },
                        .completes = CompletionKind::kGroup}};
  command.run = [names](Session& session) {
    return DeleteQueues(session, *names);
  };
  return command;
}

}  // namespace barnabas::cli
