// `queue list` and `queue describe`.
#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "client/admin/queue_admin.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/units.h"
#include "tools/cli/queue/commands.h"

namespace barnabas::cli {
namespace {

constexpr int64_t kListedRecordsMax = 1000;

struct QueueSections {
  std::string queue;
  // All but the records if none is set.
  bool summary = false;
  bool partitions = false;
  bool settings = false;
  bool members = false;
  int64_t records = 0;
};

std::string StateOf(const v1::QueueSummary& queue) {
  return queue.paused() ? "PAUSED" : "ACTIVE";
}

absl::Status ListQueues(Session& session) {
  ASSIGN_OR_RETURN(const auto queues, ConnectQueues(session));
  ASSIGN_OR_RETURN(const auto all, queues->ListAllQueues());
  Table table{{{"QUEUE"},
               {"TOPICS"},
               {"DEAD-LETTER-TOPIC"},
               {"MEMBERS", true},
               {"STATE"}},
              {}};
  for (const v1::QueueSummary& one : all.queues()) {
    table.rows.push_back({one.name(), absl::StrJoin(one.topics(), ","),
                          one.dead_letter_topic(), absl::StrCat(one.members()),
                          StateOf(one)});
  }
  RETURN_IF_ERROR(
      session.Print({TreeOf(all), "queues", {{"", std::move(table)}}}));
  if (all.errors().empty()) return absl::OkStatus();
  return WithPrefix(FromProto(all.errors(0)),
                    "the list of queues may be incomplete");
}

Table QueueSummaryTable(const v1::DescribeQueueResponse& queue) {
  const auto total = [&queue](int64_t (v1::QueueProgress::*count)() const) {
    int64_t sum = 0;
    for (const v1::QueueProgress& one : queue.partitions()) {
      if (one.has_error()) return std::string("?");
      sum += (one.*count)();
    }
    return absl::StrCat(sum);
  };
  using Progress = v1::QueueProgress;
  return {
      {{"QUEUE"},
       {"TOPICS"},
       {"BACKLOG", true},
       {"LEASED", true},
       {"DELAYED", true},
       {"ACCEPTED", true},
       {"DEAD-LETTERS", true},
       {"DEAD-LETTER-TOPIC"},
       {"RETRY-FOR", true},
       {"STATE"}},
      {{queue.queue().name(), absl::StrJoin(queue.queue().topics(), ","),
        total(&Progress::backlog), total(&Progress::leased),
        total(&Progress::delayed), total(&Progress::accepted),
        total(&Progress::dead_letters), queue.queue().dead_letter_topic(),
        queue.queue().has_retries() ? RetryText(queue.queue().retries()) : "?",
        StateOf(queue.queue())}}};
}

Table ProgressTable(const v1::DescribeQueueResponse& queue, absl::Time now) {
  Table table{{{"TOPIC"},
               {"PARTITION", true},
               {"BACKLOG", true},
               {"LEASED", true},
               {"DELAYED", true},
               {"DEAD", true},
               {"ACCEPTED", true},
               {"DEAD-LETTERS", true},
               {"REMOVED", true},
               {"START", true, true},
               {"NEXT", true, true},
               {"END", true, true},
               {"LEADER", true, true},
               {"OLDEST", true}},
              {}};
  for (const v1::QueueProgress& one : queue.partitions()) {
    auto& row = table.rows.emplace_back();
    row = {one.topic(), absl::StrCat(one.partition())};
    for (const int64_t number :
         {one.backlog(), one.leased(), one.delayed(), one.dead(),
          one.accepted(), one.dead_letters(), one.removed(), one.start_offset(),
          one.next_offset(), one.end_offset(), int64_t{one.leader_id()}}) {
      row.push_back(one.has_error() ? "?" : absl::StrCat(number));
    }
    const absl::Duration age =
        now - absl::FromUnixMillis(one.oldest_timestamp_ms());
    row.push_back(one.has_oldest_timestamp_ms()
                      ? AgeText(std::max(age, absl::ZeroDuration()))
                      : "");
  }
  return table;
}

Table ObstacleTable(const v1::DescribeQueueResponse& queue) {
  Table table{{{"TOPIC"}, {"PARTITION", true}, {"OBSTACLE"}, {"TRY"}}, {}};
  for (const v1::QueueProgress& one : queue.partitions()) {
    if (!one.has_error() && !one.has_obstacle()) continue;
    const v1::Error& error = one.has_error() ? one.error() : one.obstacle();
    table.rows.push_back({one.topic(), absl::StrCat(one.partition()),
                          error.message(), error.hint()});
  }
  return table;
}

Table QueueSettingTable(const v1::DescribeQueueResponse& queue) {
  Table table{{{"KEY"}, {"VALUE"}}, {}};
  for (const auto& [key, value] : std::map<std::string, std::string>(
           queue.settings().begin(), queue.settings().end())) {
    table.rows.push_back({key, value});
  }
  return table;
}

Table QueueMemberTable(const v1::DescribeQueueResponse& queue) {
  Table table{{{"MEMBER"}, {"CLIENT"}, {"HOST"}, {"TOPICS"}}, {}};
  for (const v1::QueueMember& one : queue.members()) {
    table.rows.push_back({one.id(), one.client_name(), one.host(),
                          absl::StrJoin(one.topics(), ",")});
  }
  return table;
}

Table UnfinishedTable(const v1::DescribeQueueResponse& queue) {
  Table table{{{"TOPIC"},
               {"PARTITION", true},
               {"OFFSET", true},
               {"STATE"},
               {"DELIVERIES", true},
               {"REMAINING", true},
               {"WORKER"},
               {"REASON"}},
              {}};
  for (const v1::QueueProgress& partition : queue.partitions()) {
    for (const v1::UnfinishedRecord& one : partition.records()) {
      table.rows.push_back(
          {partition.topic(), absl::StrCat(partition.partition()),
           absl::StrCat(one.offset()),
           absl::AsciiStrToLower(absl::StripPrefix(
               v1::UnfinishedState_Name(one.state()), "UNFINISHED_STATE_")),
           absl::StrCat(one.delivery_count()),
           one.remaining_ms() > 0
               ? AgeText(absl::Milliseconds(one.remaining_ms()))
               : "",
           one.worker_name(), one.reason()});
    }
  }
  return table;
}

absl::Status DescribeQueue(Session& session, const QueueSections& flags) {
  const bool all = !flags.summary && !flags.partitions && !flags.settings &&
                   !flags.members && flags.records == 0;
  ASSIGN_OR_RETURN(const auto queues, ConnectQueues(session));
  v1::DescribeQueueRequest request;
  request.set_queue(flags.queue);
  request.set_records_max(static_cast<int32_t>(flags.records));
  ASSIGN_OR_RETURN(const auto queue, queues->DescribeQueue(request));
  Document document{TreeOf(queue), "", {}};
  auto& sections = document.sections;
  if (all || flags.summary)
    sections.push_back({"summary", QueueSummaryTable(queue)});
  if (all || flags.partitions) {
    if (sections.empty()) document.list = "partitions";
    sections.push_back(
        {"partitions", ProgressTable(queue, session.clock().Wall())});
  }
  if (flags.records > 0)
    sections.push_back({"records", UnfinishedTable(queue)});
  if (flags.members || (all && !queue.members().empty())) {
    if (sections.empty()) document.list = "members";
    sections.push_back({"members", QueueMemberTable(queue)});
  }
  if (all || flags.settings)
    sections.push_back({"settings", QueueSettingTable(queue)});
  const Table obstacles = ObstacleTable(queue);
  if (all && !obstacles.rows.empty())
    sections.push_back({"obstacles", obstacles});
  RETURN_IF_ERROR(session.Print(document));
  if (queue.queue().topics_hidden()) {
    session.WarnOnce(
        "the numbers leave out topics of the queue on which you lack DESCRIBE");
  }
  for (const std::string& topic : queue.queue().member_topics()) {
    session.PrintLine(absl::StrCat("only Kafka's share consumers read topic ",
                                   topic,
                                   "; `queue alter --add-topic` gives "
                                   "it to all workers"));
  }
  if (all) return absl::OkStatus();
  // Scripts expect only the selected tables.
  for (const auto& row : obstacles.rows)
    session.WarnOnce(Visible(absl::StrCat(row[0], "[", row[1], "]: ", row[2])));
  return absl::OkStatus();
}

}  // namespace

Command QueueList() {
  Command command{
      .name = "list", .aliases = {"ls"}, .summary = "List the queues"};
  command.details =
      "Only Kafka's share consumers count as members.\n"
      "Example: barnabas queue list -o name";
  command.run = ListQueues;
  return command;
}

Command QueueDescribe() {
  auto flags = std::make_shared<QueueSections>();
  Command command{.name = "describe",
                  .aliases = {"info"},
                  .summary = "Show the progress and the settings of a queue"};
  command.details =
      "Without flags, the command shows every section except the records.\n"
      "If a partition cannot deliver records, it always says why.\n"
      "  BACKLOG        records that wait for a worker\n"
      "  DELAYED        released records that wait for their retry\n"
      "  DEAD           records whose dead letter is not written yet\n"
      "  DEAD-LETTERS   all records that the queue has stopped retrying\n"
      "  RETRY-FOR      how long a record that always fails is retried\n"
      "  REMOVED        records that retention deleted before they finished\n"
      "  OLDEST         the age of the first record that is not finished\n"
      "Example: barnabas queue describe emails --records 20 --watch";
  command.flags = {{.names = "-s,--summary",
                    .help = "The totals of all partitions.",
                    .set = SetSwitch(&flags->summary)},
                   {.names = "-p,--partitions",
                    .help = "The progress in each partition.",
                    .set = SetSwitch(&flags->partitions)},
                   {.names = "--records",
                    .value = "N",
                    .help = "Up to N unfinished records of each partition, "
                            "among those that the queue has read.",
                    .set = SetInteger(&flags->records, 1, kListedRecordsMax)},
                   {.names = "-m,--members",
                    .help = "Kafka's share consumers.",
                    .set = SetSwitch(&flags->members)},
                   {.names = "-c,--settings",
                    .help = "The effective settings.",
                    .set = SetSwitch(&flags->settings)}};
  command.arguments = {QueueArgument(&flags->queue)};
  command.run = [flags](Session& session) {
    return DescribeQueue(session, *flags);
  };
  return command;
}

}  // namespace barnabas::cli
