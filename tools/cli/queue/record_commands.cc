// `queue receive`, `settle`, `dead` and `redrive`.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/admin/queue_admin.h"
#include "client/queue/lease_table.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "proto/types/units.h"
#include "tools/cli/formats/field_text.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/outcomes.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/units.h"
#include "tools/cli/queue/commands.h"
#include "tools/cli/queue/dead_letters.h"
#include "tools/cli/queue/job_decoder.h"
#include "tools/cli/queue/job_variables.h"
#include "tools/cli/queue/redrive.h"

namespace barnabas::cli {
namespace {

// Tables show the beginning of a key or value.
constexpr size_t kContentCellBytesMax = 60;
// `queue dead` holds its result in memory.
constexpr int64_t kListedLettersMax = 100'000;
constexpr int64_t kListedLetterBytesMax = 256 * kMiB;
// How long a redrive waits for the next finished record without --timeout.
constexpr absl::Duration kRoomTimeout = absl::Minutes(1);

struct RecordContent {
  std::optional<std::string> key;
  std::optional<std::string> value;
  HeaderList headers;

  // Adds the fields as `consume -f json` prints them.
  void AddTo(Tree* tree) const {
    tree->Add("key", BytesTree(key))
        .Add("value", BytesTree(value))
        .Add("headers", HeadersTree(headers));
  }
};

std::string ContentCell(const std::optional<std::string>& bytes) {
  if (!bytes.has_value()) return "";
  if (bytes->size() <= kContentCellBytesMax) return *bytes;
  return bytes->substr(0, kContentCellBytesMax) + "...";
}

Tree LongTree(int64_t number) { return Tree::Text(absl::StrCat(number)); }

struct ReceiveFlags {
  std::string queue;
  int64_t count = 1;
  absl::Duration wait = absl::Seconds(5);
  std::optional<absl::Duration> lease;
  bool decode = false;
};

Table EmptyDeliveryTable() {
  return {{{"TOKEN"},
           {"TOPIC"},
           {"PARTITION", true},
           {"OFFSET", true},
           {"DELIVERIES", true},
           {"KEY"},
           {"VALUE"}},
          {}};
}

// Gives all deliveries back uncounted, and returns `cause` with the outcome.
absl::Status ReturnDeliveries(client::QueueAdmin& queues,
                              const std::string& queue,
                              const v1::ReceiveResponse& received,
                              const absl::Status& cause) {
  v1::SettleRequest request;
  request.set_queue(queue);
  for (const v1::Delivery& one : received.deliveries()) {
    v1::Settlement& settlement = *request.add_settlements();
    settlement.set_token(one.token());
    settlement.set_action(v1::SETTLE_ACTION_RETURN);
  }
  const auto reply = queues.Settle(request);
  absl::Status returned = reply.status();
  for (int i = 0; reply.ok() && i < reply->results_size(); ++i)
    returned.Update(FromProto(reply->results(i).error()));
  return WithPrefix(
      cause, returned.ok()
                 ? "the records are back in the queue"
                 : absl::StrCat("the records come back when their leases "
                                "expire, because returning them failed (",
                                returned.message(), ")"));
}

// Returns an element for each delivery.
absl::StatusOr<std::vector<JobDecoder::Decoded>> DecodeDeliveries(
    const client::ClientOptions& options, const v1::ReceiveResponse& received) {
  JobDecoder decoder(options);
  std::vector<JobDecoder::Decoded> all;
  for (const v1::Delivery& one : received.deliveries()) {
    ASSIGN_OR_RETURN(auto decoded, decoder.Decode(one.topic(), one.record()));
    all.push_back(std::move(decoded));
  }
  return all;
}

absl::Status ReceiveRecords(Session& session, const ReceiveFlags& flags) {
  if (flags.wait > absl::Minutes(1)) {
    return UsageError("--wait is at most 60s",
                      "pass --wait 60s; `queue work` waits without a limit");
  }
  ASSIGN_OR_RETURN(auto options, ClientOptionsFor(session));
  options.request_timeout += flags.wait;
  v1::ReceiveRequest request;
  request.set_queue(flags.queue);
  request.set_records_max(static_cast<int32_t>(flags.count));
  request.set_wait_ms(MillisecondsOf(flags.wait));
  request.set_lease_ms(MillisecondsOf(flags.lease));
  request.set_worker_name("barnabas queue receive");
  client::QueueAdmin queues(options);
  ASSIGN_OR_RETURN(const auto reply, queues.Receive(request));
  const absl::StatusOr<std::vector<JobDecoder::Decoded>> decoded =
      flags.decode ? DecodeDeliveries(options, reply)
                   : std::vector<JobDecoder::Decoded>(reply.deliveries_size());
  if (!decoded.ok())
    return ReturnDeliveries(queues, flags.queue, reply, decoded.status());
  Table table = EmptyDeliveryTable();
  Tree items = Tree::List();
  absl::Status first_fault;
  for (const v1::Delivery& one : reply.deliveries()) {
    const v1::Record& record = one.record();
    const JobDecoder::Decoded& json = (*decoded)[items.items.size()];
    RecordContent content;
    if (record.has_key()) content.key = json.key.value_or(record.key());
    if (record.has_value()) content.value = json.value.value_or(record.value());
    content.headers = HeaderListOf(record);
    table.rows.push_back(
        {one.token(), one.topic(), absl::StrCat(one.partition()),
         absl::StrCat(record.offset()), absl::StrCat(one.delivery_count()),
         ContentCell(content.key), ContentCell(content.value)});
    Tree& item = items.items.emplace_back(Tree::Object());
    item.Add("token", Tree::Text(one.token()))
        .Add("topic", Tree::Text(one.topic()))
        .Add("partition", Tree::Number(one.partition()))
        .Add("offset", LongTree(record.offset()))
        .Add("timestampMs", LongTree(record.timestamp_ms()))
        .Add("deliveryCount", Tree::Number(one.delivery_count()))
        .Add("lastDelivery", Tree::Bool(one.last_delivery()))
        .Add("leaseMs", Tree::Number(one.lease_ms()));
    content.AddTo(&item);
    if (json.fault.ok()) continue;
    item.Add("decodeError", Tree::Text(ToUtf8(AsStd(json.fault.message()))));
    const absl::Status fault = WithPrefix(
        json.fault,
        absl::StrCat(PartitionLabel({one.topic(), one.partition()}), " offset ",
                     record.offset(), " is leased, but cannot be decoded"));
    if (!first_fault.ok())
      session.WarnDespiteQuiet(std::string(fault.message()));
    first_fault.Update(fault);
  }
  RETURN_IF_ERROR(
      session.Print({Tree::Object().Add("deliveries", std::move(items)),
                     "deliveries",
                     {{"", std::move(table)}}}));
  for (const v1::QueuePartitionError& one : reply.errors()) {
    const absl::Status error = WithPrefix(
        FromProto(one.error()), PartitionLabel({one.topic(), one.partition()}));
    // Otherwise a script would conclude that the queue is empty.
    if (reply.deliveries().empty()) return error;
    session.WarnOnce(std::string(error.message()));
  }
  if (first_fault.ok()) return first_fault;
  // The exit code of an unknown schema would mean that the queue is missing.
  return MakeError(ErrorCode::kInvalidRecord, AsStd(first_fault.message()),
                   HintOf(first_fault));
}

struct SettleFlags {
  std::string queue;
  std::string action;
  std::vector<std::string> tokens;
  std::optional<absl::Duration> delay;
  std::optional<absl::Duration> lease;
  std::string reason;
};

absl::Status SettleRecords(Session& session, const SettleFlags& flags) {
  const std::string& action = flags.action;
  v1::SettleAction parsed = v1::SETTLE_ACTION_UNSPECIFIED;
  if (action != absl::AsciiStrToLower(action) ||
      !v1::SettleAction_Parse("SETTLE_ACTION_" + absl::AsciiStrToUpper(action),
                              &parsed) ||
      parsed == v1::SETTLE_ACTION_UNSPECIFIED) {
    return UsageError(absl::StrCat("unknown action \"", action, "\""),
                      "accept, release, reject, extend or return");
  }
  if (flags.delay.has_value() && action != "release")
    return UsageError("--delay is only for release");
  if (flags.lease.has_value() && action != "extend")
    return UsageError("--lease is only for extend");
  if (!flags.reason.empty() && action != "release" && action != "reject")
    return UsageError("--reason is only for release and reject");
  v1::Settlement settlement;
  settlement.set_action(parsed);
  if (flags.delay.has_value())
    settlement.set_delay_ms(MillisecondsOf(flags.delay));
  settlement.set_lease_ms(MillisecondsOf(flags.lease));
  settlement.set_reason(ToUtf8(flags.reason));
  v1::SettleRequest request;
  request.set_queue(flags.queue);
  for (const std::string& token : flags.tokens) {
    settlement.set_token(ToUtf8(token));
    *request.add_settlements() = settlement;
  }
  ASSIGN_OR_RETURN(const auto queues, ConnectQueues(session));
  ASSIGN_OR_RETURN(const auto reply, queues->Settle(request));
  const std::string done = action + (action == "release" ? "d" : "ed");
  std::vector<Outcome> outcomes;
  for (const v1::SettlementResult& result : reply.results()) {
    outcomes.push_back({flags.tokens[outcomes.size()],
                        FromProto(result.error()),
                        result.already_finished() ? "already finished" : done});
  }
  return PrintOutcomes(session, "token", done, outcomes, TreeOf(reply),
                       "results");
}

struct DeadFlags {
  std::string queue;
  int64_t count = 100;
  bool all = false;
};

// The result of `queue dead`.
class LetterListing {
 public:
  explicit LetterListing(int64_t letters_max) : letters_max_(letters_max) {}

  // Returns false if the listing is full.
  bool TryAdd(const client::ConsumerPartition& place,
              const DeadLetter& letter) {
    if (std::ssize(table_.rows) == letters_max_ ||
        bytes_ > kListedLetterBytesMax) {
      return false;
    }
    const record::RecordView& record = letter.content;
    bytes_ += ReadChunk{place, {&record, 1}}.bytes();
    RecordContent content;
    content.key = record.key;
    content.value = record.value;
    for (const record::HeaderView& header : record.headers)
      content.headers.emplace_back(header.name, header.value);
    table_.rows.push_back(
        {TimeText(record.timestamp_ms), std::string(letter.topic),
         absl::StrCat(letter.partition), absl::StrCat(letter.offset),
         absl::StrCat(letter.delivery_count), std::string(letter.cause),
         std::string(letter.message), ContentCell(content.key),
         ContentCell(content.value), std::string(letter.omitted.value_or(""))});
    Tree& item = items_.items.emplace_back(Tree::Object());
    item.Add("topic", Tree::Text(ToUtf8(letter.topic)))
        .Add("partition", Tree::Number(letter.partition))
        .Add("offset", LongTree(letter.offset))
        .Add("deliveryCount", Tree::Number(letter.delivery_count))
        .Add("cause", Tree::Text(ToUtf8(letter.cause)))
        .Add("reason", Tree::Text(ToUtf8(letter.message)))
        .Add("omitted", letter.omitted.has_value()
                            ? Tree::Text(ToUtf8(*letter.omitted))
                            : Tree())
        .Add("letterPartition", Tree::Number(place.partition))
        .Add("letterOffset", LongTree(record.offset.value()))
        .Add("letterTimestampMs", LongTree(record.timestamp_ms));
    content.AddTo(&item);
    return true;
  }

  Document TakeDocument(const std::string& topic) {
    Tree tree = Tree::Object();
    tree.Add("deadLetterTopic", Tree::Text(topic))
        .Add("letters", std::move(items_));
    return {std::move(tree), "letters", {{"", std::move(table_)}}};
  }

 private:
  const int64_t letters_max_;

  Table table_{{{"TIME"},
                {"TOPIC"},
                {"PARTITION", true},
                {"OFFSET", true},
                {"DELIVERIES", true},
                {"CAUSE"},
                {"REASON"},
                {"KEY", false, true},
                {"VALUE", false, true},
                {"OMITTED", false, true}},
               {}};
  Tree items_ = Tree::List();
  int64_t bytes_ = 0;
};

// Returns false if the listing is full.
bool TryListChunk(const Session& session, const std::string& queue,
                  const ReadChunk& chunk, LetterListing* listing) {
  for (const record::RecordView& record : chunk.records) {
    const auto parsed = ParseDeadLetter(record, queue);
    if (!chunk.malformed.empty() || !parsed.ok()) {
      session.WarnOnce(absl::StrCat(
          PartitionLabel(chunk.partition), " has a malformed dead letter: ",
          chunk.malformed, parsed.status().message()));
      continue;
    }
    const std::optional<DeadLetter>& letter = *parsed;
    if (!letter.has_value()) continue;
    if (!listing->TryAdd(chunk.partition, *letter)) return false;
    if (letter->omitted.has_value() && letter->cause != "removed") {
      session.WarnOnce(
          "some dead letters have no copy of their record; -o wide says why");
    }
  }
  return true;
}

absl::Status ListDeadLetters(Session& session, const DeadFlags& flags) {
  ASSIGN_OR_RETURN(const auto options, ClientOptionsFor(session));
  ASSIGN_OR_RETURN(const auto source, FindDeadLetters(options, flags.queue));
  for (const auto& [partition, warning] : source.removed)
    session.WarnOnce(warning);
  absl::Status incomplete = source.extent.CheckComplete();
  LetterListing listing(flags.count);
  RangeReader reader(
      {.client = options, .on_deleted = [&session](const std::string& message) {
         session.WarnOnce(message);
       }});
  RETURN_IF_ERROR(
      reader.Begin(flags.all ? source.extent.ranges : source.waiting));
  bool full = false;
  while (!reader.done() && !full) {
    ASSIGN_OR_RETURN(const auto polled, reader.Poll(absl::Seconds(1)));
    for (const ReadChunk& chunk : polled.chunks)
      full = full || !TryListChunk(session, flags.queue, chunk, &listing);
    for (const client::PartitionTrouble& failure : polled.failures)
      incomplete.Update(failure.status);
  }
  RETURN_IF_ERROR(session.Print(listing.TakeDocument(source.topic)));
  if (full) {
    session.WarnOnce(
        absl::StrCat("there are more dead letters; raise -n, or read them all "
                     "with: barnabas consume ",
                     source.topic, " -o start -e -f json"));
  }
  return incomplete;
}

Table RedriveTable(const std::string& queue, const RedriveResult& result) {
  return {{{"QUEUE"},
           {"REQUEUED", true},
           {"ALREADY-UNFINISHED", true},
           {"REPUBLISHED", true},
           {"SKIPPED", true}},
          {{queue, absl::StrCat(result.requeued),
            absl::StrCat(result.already_unfinished),
            absl::StrCat(result.republished), absl::StrCat(result.skipped)}}};
}

absl::Status RedriveQueue(Session& session, RedriveOptions options) {
  ASSIGN_OR_RETURN(const auto client, ClientOptionsFor(session));
  options.dry_run = session.dry_run();
  options.on_skipped = [&session](const std::string& why) {
    session.PrintDone("skipped " + Visible(why));
  };
  options.on_removed = [&session](const std::string& warning) {
    session.WarnDespiteQuiet(warning);
  };
  options.on_wait = options.on_removed;
  options.room_timeout = session.flags().timeout.value_or(kRoomTimeout);
  options.cancelled = [&session] { return session.interrupt().Raised(); };
  session.interrupt().Arm();
  ASSIGN_OR_RETURN(const RedriveResult result, Redrive(client, options));
  Tree tree = Tree::Object();
  tree.Add("queue", Tree::Text(options.queue))
      .Add("deadLetterTopic", Tree::Text(result.dead_letter_topic))
      .Add("requeued", LongTree(result.requeued))
      .Add("alreadyUnfinished", LongTree(result.already_unfinished))
      .Add("republished", LongTree(result.republished))
      .Add("skipped", LongTree(result.skipped))
      .Add("complete", Tree::Bool(result.stopped.ok() && !result.cancelled));
  RETURN_IF_ERROR(session.Print(
      {std::move(tree), "", {{"", RedriveTable(options.queue, result)}}}));
  if (session.dry_run()) session.PrintLine("dry run: nothing was changed");
  if (!result.cancelled || CodeOf(result.stopped) != ErrorCode::kOverloaded)
    RETURN_IF_ERROR(result.stopped);
  if (!result.cancelled) return absl::OkStatus();
  session.PrintLine("interrupted; the next redrive continues here");
  return SilentExit(128 + session.interrupt().signal());
}

}  // namespace

Command QueueReceive() {
  auto flags = std::make_shared<ReceiveFlags>();
  Command command{.name = "receive",
                  .summary = "Lease records and print them with their tokens"};
  command.writes = Writes{
      .columns = ColumnNames(EmptyDeliveryTable()),
      .instead_of_dry_run = "barnabas queue describe QUEUE --records 10"};
  command.details =
      "The command makes one call, which returns records from at most one\n"
      "partition. Acknowledge them by giving their tokens to `queue settle`.\n"
      "Otherwise, they are delivered again when their leases expire.\n"
      "-o json prints the whole records, and -o name prints only the tokens.\n"
      "With --decode, a record that cannot be decoded is printed as stored, "
      "with\n"
      "\"decodeError\" in JSON, and the exit code is 1. If the registry does "
      "not\n"
      "answer, the records are returned without counting the delivery.\n"
      "Example: barnabas queue receive emails -n 10 --lease 5m -o jsonl";
  command.flags = {
      {.names = "-n,--count",
       .value = "N",
       .help = "At most N records; default 1.",
       .set = SetInteger(&flags->count, 1, client::kQueueRecordsPerCallMax)},
      {.names = "--wait",
       .value = "TIME",
       .help = "How long to wait for a record; default 5s, at most 60s.",
       .set = SetDuration(&flags->wait)},
      {.names = "--lease",
       .value = "TIME",
       .help = "Length of the leases; default: the setting of the queue.",
       .set = SetQueueTime(&flags->lease, client::kQueueLeaseMin)},
      {.names = "--decode",
       .help = "Print keys and values that have a schema as JSON.",
       .set = SetSwitch(&flags->decode)}};
  command.arguments = {QueueArgument(&flags->queue)};
  command.run = [flags](Session& session) {
    return ReceiveRecords(session, *flags);
  };
  return command;
}

Command QueueSettle() {
  auto flags = std::make_shared<SettleFlags>();
  Command command{
      .name = "settle",
      .summary = "Acknowledge received records, or extend their leases"};
  command.writes = Writes{.columns = OutcomeColumns()};
  command.details =
      "  accept    the work is done\n"
      "  release   the work has failed; the record is retried\n"
      "  reject    the work can never succeed; write a dead letter\n"
      "  extend    the work continues; the lease is renewed\n"
      "  return    the work has not begun; the delivery does not count\n"
      "Example: barnabas queue settle emails release TOKEN --delay 1m";
  command.flags = {
      {.names = "--delay",
       .value = "TIME",
       .help = "For release: the delay; default: the back-off of the queue.",
       .set = SetQueueTime(&flags->delay, absl::ZeroDuration())},
      {.names = "--reason",
       .value = "TEXT",
       .help = "For release and reject: the message of the dead letter.",
       .set = SetText(&flags->reason),
       .may_be_empty = true},
      {.names = "--lease",
       .value = "TIME",
       .help = "For extend: the new length; default: the queue's lease.",
       .set = SetQueueTime(&flags->lease, client::kQueueLeaseMin)}};
  command.arguments = {QueueArgument(&flags->queue),
                       {.name = "ACTION",
                        .help = "accept|release|reject|extend|return",
                        .set = SetText(&flags->action)},
                       {.name = "TOKEN",
                        .help = "Tokens from `queue receive`.",
                        .max = client::kQueueRecordsPerCallMax,
                        .set = AddText(&flags->tokens)}};
  command.run = [flags](Session& session) {
    return SettleRecords(session, *flags);
  };
  return command;
}

Command QueueDead() {
  auto flags = std::make_shared<DeadFlags>();
  Command command{
      .name = "dead",
      .summary = "List the dead letters of a queue and their causes"};
  command.details =
      "Lists the dead letters that the next redrive would handle. TOPIC,\n"
      "PARTITION and OFFSET refer to the original record. -o wide and -o json\n"
      "also show its content.\n"
      "Example: barnabas queue dead emails --filter CAUSE=rejected";
  command.flags = {
      {.names = "-n,--count",
       .value = "N",
       .help = "Read at most N dead letters, oldest first; default 100.",
       .set = SetInteger(&flags->count, 1, kListedLettersMax)},
      {.names = "-a,--all",
       .help = "Also list the dead letters that a redrive has already handled.",
       .set = SetSwitch(&flags->all)}};
  command.arguments = {QueueArgument(&flags->queue)};
  command.run = [flags](Session& session) {
    return ListDeadLetters(session, *flags);
  };
  return command;
}

Command QueueRedrive() {
  auto options = std::make_shared<RedriveOptions>();
  Command command{.name = "redrive",
                  .summary = "Retry the records that became dead letters"};
  command.writes =
      Writes{.dry_run = true, .columns = ColumnNames(RedriveTable("", {}))};
  command.details =
      "The queue delivers the original records again, and resets their\n"
      "delivery counts. Other readers of the topics see nothing new.\n"
      "The group QUEUE.redrive stores the progress, so the next redrive\n"
      "continues where this one ended. By default, a redrive stops at a dead\n"
      "letter whose original record is no longer in its topic.\n"
      "At the limit of unfinished records, it waits for the workers. It gives\n"
      "up if they make no room for a minute, or for --timeout.\n"
      "Example: barnabas queue redrive emails --dry-run";
  command.flags = {
      {.names = "--republish",
       .help = "If the original record was deleted, append the copy from its "
               "dead letter to the topic, where all readers get it.",
       .set = SetSwitch(&options->republish)},
      {.names = "--skip",
       .help =
           "Skip the dead letters that are neither requeued nor republished.",
       .set = SetSwitch(&options->skip)}};
  command.arguments = {QueueArgument(&options->queue)};
  command.run = [options](Session& session) {
    return WithReadRightHint(RedriveQueue(session, *options));
  };
  return command;
}

}  // namespace barnabas::cli
