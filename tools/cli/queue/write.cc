// `queue create`, `alter`, `reset` and `delete`.
#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "client/admin/group_admin.h"
#include "client/admin/queue_admin.h"
#include "client/queue/lease_table.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "tools/cli/formats/offset_spec.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/outcomes.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/queue/commands.h"
#include "tools/cli/queue/dead_letters.h"
#include "tools/cli/records/range_reader.h"

namespace barnabas::cli {
namespace {

constexpr char kDeadLetterKey[] = "errors.deadletterqueue.topic.name";
constexpr char kCopyKey[] = "errors.deadletterqueue.copy.record.enable";
constexpr char kBackoffKey[] = "queue.backoff.min.ms";
constexpr char kBackoffMaxKey[] = "queue.backoff.max.ms";
constexpr char kResetTargets[] = "--to start, end, N, @TIME or -1h";

// The flags of `create` and `alter`.
struct Definition {
  std::string queue;
  std::vector<std::string> topics;
  // A key without a value is reset to its default.
  std::map<std::string, std::optional<std::string>> settings;

  absl::Status Set(const std::string& key,
                   const std::optional<std::string>& value) {
    if (!IsUtf8(key) || !IsUtf8(value.value_or("")))
      return UsageError("a setting must be text in UTF-8");
    if (settings.emplace(key, value).first->second == value)
      return absl::OkStatus();
    return UsageError(absl::StrCat(key, " is given twice"), "omit one flag");
  }
};

Setter AddTopicNames(std::vector<std::string>* topics) {
  return [topics](const std::string& text) -> absl::Status {
    const std::vector<std::string> names = absl::StrSplit(text, ',');
    for (const std::string& name : names) {
      if (std::count(topics->begin(), topics->end(), name) == 0)
        RETURN_IF_ERROR(SetName(&topics->emplace_back())(name));
    }
    return absl::OkStatus();
  };
}

void AddSettingFlags(Definition* flags, std::vector<Flag>* table) {
  const auto text = [flags](const char* key) -> Setter {
    return [=](const std::string& value) { return flags->Set(key, value); };
  };
  const auto time = [flags](const char* key, absl::Duration min) -> Setter {
    return [=](const std::string& value) -> absl::Status {
      std::optional<absl::Duration> parsed;
      RETURN_IF_ERROR(SetQueueTime(&parsed, min)(value));
      return flags->Set(key, absl::StrCat(MillisecondsOf(parsed)));
    };
  };
  const std::vector<Flag> added = {
      {.names = "--order",
       .value = "none|key",
       .help = "With key, a record waits for all earlier ones with its key.",
       .set = text("queue.order")},
      {.names = "--deliveries",
       .value = "N",
       .help = "How many times a record is delivered before it becomes a dead "
               "letter. The default for a new queue is 5.",
       .set = text("share.delivery.count.limit")},
      {.names = "--lease",
       .value = "TIME",
       .help = "How long a worker may hold a record without acknowledging it "
               "or extending the lease. The default for a new queue is 30s.",
       .set = time("share.record.lock.duration.ms", client::kQueueLeaseMin)},
      {.names = "--backoff",
       .value = "TIME",
       .help = "The delay before the first retry, which doubles with each "
               "further retry. The default for a new queue is 1s.",
       .set = time(kBackoffKey, absl::ZeroDuration())},
      {.names = "--backoff-max",
       .value = "TIME",
       .help = "The longest delay before a retry. The default for a new queue "
               "is 10m.",
       .set = time(kBackoffMaxKey, absl::ZeroDuration())},
      {.names = "--dead-letter-topic",
       .value = "TOPIC",
       .help = "The topic for dead letters, which is created if it does not "
               "exist. The default for a new queue is dlq.QUEUE.",
       .set = text(kDeadLetterKey),
       .completes = CompletionKind::kTopic},
      {.names = "--no-dead-letter-topic",
       .help = "Write no dead letters, and only count the records that the "
               "queue stops retrying.",
       .set =
           [flags](const std::string&) {
             return flags->Set(kDeadLetterKey, "");
           }},
      {.names = "-c,--config",
       .value = "KEY=VALUE",
       .help = "A setting of `config describe group/QUEUE`; can be repeated.",
       .set = [flags](const std::string& pair) -> absl::Status {
         ASSIGN_OR_RETURN(const auto setting, ParseKeyValue(pair));
         return flags->Set(setting.first, setting.second);
       }}};
  table->insert(table->end(), added.begin(), added.end());
}

absl::StatusOr<v1::DescribeQueueResponse> LookUpQueue(
    client::QueueAdmin& queues, const std::string& queue) {
  v1::DescribeQueueRequest request;
  request.set_queue(queue);
  return queues.DescribeQueue(request);
}

v1::CreateQueueRequest CreationOf(const Definition& flags) {
  v1::CreateQueueRequest request;
  request.set_queue(flags.queue);
  for (const std::string& topic : flags.topics) request.add_topics(topic);
  for (const auto& [key, value] : flags.settings) {
    if (value.has_value()) (*request.mutable_settings())[key] = *value;
  }
  return request;
}

absl::Status AlterSettings(Session& session, const Definition& flags,
                           bool validate_only) {
  if (flags.settings.empty()) return absl::OkStatus();
  v1::AlterConfigRequest request;
  request.set_validate_only(validate_only);
  if (!validate_only) request.set_request_id(session.RequestId());
  v1::AlterConfig* change = request.add_changes();
  change->mutable_scope()->set_kind(v1::SCOPE_KIND_GROUP);
  change->mutable_scope()->set_name(flags.queue);
  for (const auto& [key, value] : flags.settings) {
    v1::SettingValue* setting = change->add_settings();
    setting->set_key(key);
    if (value.has_value()) setting->set_value(*value);
  }
  ASSIGN_OR_RETURN(const auto admin, Connect(session));
  ASSIGN_OR_RETURN(const auto reply, admin->AlterConfig(request));
  for (const v1::AlterConfigResult& result : reply.results())
    RETURN_IF_ERROR(FromProto(result.error()));
  return absl::OkStatus();
}

absl::Status PrintQueueOutcome(Session& session, const std::string& queue,
                               const std::string& message, Tree tree) {
  const std::string text = session.dry_run() ? message + " (dry run)" : message;
  tree.Add("name", Tree::Text(queue)).Add("message", Tree::Text(text));
  return PrintOutcomes(session, "queue", "changed",
                       {{.name = queue, .message = text}}, std::move(tree), "");
}

// Returns the first topic or setting of `flags` that the queue lacks.
std::string FirstDifference(const Definition& flags,
                            const v1::DescribeQueueResponse& present) {
  const auto& topics = present.queue().topics();
  for (const std::string& topic : flags.topics) {
    if (std::count(topics.begin(), topics.end(), topic) == 0)
      return absl::StrCat("the topic ", topic);
  }
  for (const auto& [key, value] : flags.settings) {
    const auto found = present.settings().find(key);
    if (found == present.settings().end() || found->second != value)
      return absl::StrCat(key, "=", value.value_or(""));
  }
  return "";
}

// A queue that a share consumer has created has Kafka's defaults, and creating
// it again does not change them.
void WarnOfKafkaDefaults(const Session& session, const Definition& flags,
                         const v1::DescribeQueueResponse& present) {
  std::vector<std::string> effects;
  std::string changes;
  const auto check = [&](const char* key, const char* kafka, const char* effect,
                         const char* change) {
    const auto found = present.settings().find(key);
    if (flags.settings.contains(key) || found == present.settings().end() ||
        found->second != kafka)
      return;
    effects.emplace_back(effect);
    absl::StrAppend(&changes, " ", change);
  };
  check(kDeadLetterKey, "", "has no dead-letter topic that you may see",
        "--dead-letter-topic dlq.QUEUE");
  check(kBackoffKey, "0", "has no back-off", "--backoff 1s");
  check("share.isolation.level", "read_uncommitted", "delivers aborted records",
        "-c share.isolation.level=read_committed");
  check("share.auto.offset.reset", "latest",
        "began at the end of its topics (see `queue reset`)",
        "-c share.auto.offset.reset=earliest");
  if (effects.empty()) return;
  session.WarnDespiteQuiet(absl::StrCat(
      "unlike a new queue, the existing one ", absl::StrJoin(effects, ", "),
      "; to change that: barnabas queue alter QUEUE", changes));
}

// Keeps the redrives of a new queue from the letters of a deleted queue with
// its name. `letters` is the extent of the dead-letter topic.
absl::Status PassOldLetters(Session& session, const std::string& queue,
                            const absl::StatusOr<TopicExtent>& letters) {
  if (CodeOf(letters.status()) == ErrorCode::kUnknownTopic)
    return absl::OkStatus();
  RETURN_IF_ERROR(letters.status());
  std::map<client::ConsumerPartition, int64_t> ends;
  for (const auto& [partition, range] : letters->ranges) {
    if (range.end > 0) ends[partition] = range.end;
  }
  if (!ends.empty()) {
    ASSIGN_OR_RETURN(const auto options, ClientOptionsFor(session));
    ASSIGN_OR_RETURN(const auto groups, client::GroupAdmin::Create(options));
    RETURN_IF_ERROR(StoreRedrivePositions(*groups, queue, letters->id, ends));
  }
  return letters->CheckComplete();
}

absl::StatusOr<v1::CreateQueueResponse> CreateNewQueue(
    Session& session, client::QueueAdmin& queues, const Definition& flags) {
  ASSIGN_OR_RETURN(const auto admin, Connect(session));
  const std::string expected =
      flags.settings.contains(kDeadLetterKey)
          ? flags.settings.at(kDeadLetterKey).value_or("")
          : "dlq." + flags.queue;
  // The end is read first, so that it is before all letters of the new queue.
  absl::StatusOr<TopicExtent> letters = TopicExtent();
  if (!expected.empty()) letters = ExtentOf(*admin, expected);
  ASSIGN_OR_RETURN(auto reply, queues.CreateQueue(CreationOf(flags)));
  const std::string& topic = reply.dead_letter_topic();
  if (topic.empty()) return reply;
  if (topic != expected) letters = ExtentOf(*admin, topic);
  const absl::Status passed = PassOldLetters(session, flags.queue, letters);
  if (!passed.ok()) {
    session.WarnDespiteQuiet(Visible(absl::StrCat(
        "a redrive may take earlier records of ", topic,
        " for dead letters of this queue, because the group ",
        RedriveGroupOf(flags.queue), " was not set to their end: ",
        passed.message(), "; run: barnabas group seek QUEUE.redrive --topics ",
        topic, " --to end")));
  }
  return reply;
}

// The hints of the broker name settings, and this command has flags for them.
absl::Status WithCreationHint(const absl::Status& status) {
  if (ToProto(status).setting().name() == kBackoffKey)
    return WithHint(
        status,
        "give a --backoff up to --backoff-max; without it, a new queue has 1s");
  const std::string hint = HintOf(status);
  if (absl::StartsWith(hint, "barnabas config describe group/"))
    return WithHint(status, "barnabas queue create --help");
  if (absl::EndsWith(hint, kDeadLetterKey)) {
    return WithHint(status,
                    "name another topic with --dead-letter-topic, or add "
                    "--no-dead-letter-topic");
  }
  return WithReadRightHint(status);
}

absl::Status CreateQueue(Session& session, const Definition& flags) {
  if (const std::string suffix = RedriveGroupOf("");
      flags.queue.ends_with(suffix)) {
    return UsageError(
        absl::StrCat("the name of a queue cannot end with ", suffix,
                     ", because the group QUEUE", suffix,
                     " stores the position of a queue's redrives"),
        "choose another name");
  }
  if (flags.topics.empty())
    return UsageError("--topic is missing", "name the topics of the queue");
  v1::CreateQueueRequest request = CreationOf(flags);
  if (session.flags().writes.dry_run == "client")
    return PrintQueueOutcome(session, flags.queue, "not sent", TreeOf(request));
  ASSIGN_OR_RETURN(const auto queues, ConnectQueues(session));
  const auto present = LookUpQueue(*queues, flags.queue);
  if (CodeOf(present.status()) != ErrorCode::kUnknownQueue)
    RETURN_IF_ERROR(present.status());
  // The call would change the queue, which may belong to somebody else.
  const std::string lacks =
      present.ok() ? FirstDifference(flags, *present) : "";
  v1::CreateQueueResponse reply;
  if (!lacks.empty() && !session.flags().writes.if_not_exists) {
    return WithExitCode(
        MakeError(ErrorCode::kInvalidRequest,
                  absl::StrCat("queue \"", flags.queue,
                               "\" already exists, without ", lacks),
                  "barnabas queue alter QUEUE changes it"),
        static_cast<int>(ExitCode::kConflict));
  }
  if (!lacks.empty()) {
    reply.set_dead_letter_topic(present->queue().dead_letter_topic());
  } else if (present.ok() || session.dry_run()) {
    request.set_dry_run(session.dry_run());
    ASSIGN_OR_RETURN(reply, queues->CreateQueue(request));
  } else {
    ASSIGN_OR_RETURN(reply, CreateNewQueue(session, *queues, flags));
  }
  AwaitBrokers(session, /*metadata_version=*/0);
  if (present.ok()) WarnOfKafkaDefaults(session, flags, *present);
  std::string message = reply.created() ? "created" : "already exists";
  if (!reply.dead_letter_topic().empty())
    absl::StrAppend(&message, "; dead letters go to ",
                    reply.dead_letter_topic());
  return PrintQueueOutcome(session, flags.queue, message, TreeOf(reply));
}

absl::Status AlterQueue(Session& session, Definition flags) {
  if (flags.topics.empty() && flags.settings.empty())
    return UsageError("nothing to change", "barnabas queue alter --help");
  if (session.flags().writes.dry_run == "client")
    return PrintQueueOutcome(session, flags.queue, "not sent", Tree::Object());
  ASSIGN_OR_RETURN(const auto queues, ConnectQueues(session));
  ASSIGN_OR_RETURN(const auto present, LookUpQueue(*queues, flags.queue));
  const auto target = flags.settings.find(kDeadLetterKey);
  const bool names_topic =
      target != flags.settings.end() && !target->second.value_or("").empty();
  // The first dead-letter topic gets whole records, as that of a new queue.
  if (names_topic && present.queue().dead_letter_topic().empty())
    flags.settings.emplace(kCopyKey, "true");
  // The change may need two calls, and the second one should not be refused.
  RETURN_IF_ERROR(AlterSettings(session, flags, /*validate_only=*/true));
  if (names_topic || !flags.topics.empty()) {
    v1::CreateQueueRequest request = CreationOf(flags);
    request.set_dry_run(session.dry_run());
    if (flags.topics.empty())
      *request.mutable_topics() = present.queue().topics();
    RETURN_IF_ERROR(queues->CreateQueue(request).status());
    std::erase_if(flags.settings,
                  [](const auto& entry) { return entry.second.has_value(); });
  }
  if (!session.dry_run())
    RETURN_IF_ERROR(AlterSettings(session, flags, /*validate_only=*/false));
  AwaitBrokers(session, /*metadata_version=*/0);
  return PrintQueueOutcome(session, flags.queue, "changed", Tree::Object());
}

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

Command QueueCreate() {
  auto flags = std::make_shared<Definition>();
  Command command{.name = "create",
                  .summary = "Create a queue and its dead-letter topic"};
  command.writes = Writes{
      .dry_run = true, .if_not_exists = true, .columns = OutcomeColumns()};
  command.details =
      "The queue begins with the oldest records of its topics, which must\n"
      "exist. Repeating the command completes an interrupted one. If the "
      "queue\n"
      "exists with other topics or settings, the exit code is 5.\n"
      "Example: barnabas queue create emails --topic signups --deliveries 10";
  command.flags = {{.names = "-t,--topic",
                    .value = "TOPIC",
                    .help = "A topic to read; can be repeated.",
                    .set = AddTopicNames(&flags->topics),
                    .hidden_names = "--topics",
                    .completes = CompletionKind::kTopic}};
  AddSettingFlags(flags.get(), &command.flags);
  command.arguments = {{.name = "QUEUE",
                        .help = "The name of the queue. It must not be the "
                                "name of a group, or end in .redrive.",
                        .set = SetName(&flags->queue)}};
  command.run = [flags](Session& session) {
    return WithCreationHint(CreateQueue(session, *flags));
  };
  return command;
}

Command QueueAlter() {
  auto flags = std::make_shared<Definition>();
  Command command{.name = "alter",
                  .summary = "Change the settings of a queue, or add topics"};
  command.writes = Writes{.dry_run = true, .columns = OutcomeColumns()};
  command.details =
      "Workers may keep running.\n"
      "Example: barnabas queue alter emails --backoff 10s --add-topic invites";
  command.flags = {{.names = "--add-topic",
                    .value = "TOPIC",
                    .help = "A further topic to read; can be repeated.",
                    .set = AddTopicNames(&flags->topics),
                    .completes = CompletionKind::kTopic}};
  AddSettingFlags(flags.get(), &command.flags);
  command.flags.push_back(
      {.names = "--unset",
       .value = "KEY",
       .help = "Reset a setting to Kafka's default; can be repeated.",
       .set = [flags](const std::string& key) {
         return flags->Set(key, std::nullopt);
       }});
  command.arguments = {QueueArgument(&flags->queue)};
  command.run = [flags](Session& session) {
    return AlterQueue(session, *flags);
  };
  return command;
}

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
