#include <algorithm>
#include <csignal>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/data/access_hint.h"
#include "tools/cli/data/commands.h"
#include "tools/cli/data/consume_plan.h"
#include "tools/cli/data/corrupt_batch.h"
#include "tools/cli/data/group_member.h"
#include "tools/cli/data/record_printer.h"
#include "tools/cli/data/record_schemas.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/diagnosis.h"
#include "tools/cli/frame/error_text.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/json_reader.h"
#include "tools/cli/records/record_filter.h"

namespace barnabas::cli {
namespace {

// The longest time until a signal is noticed.
constexpr absl::Duration kPollTime = absl::Milliseconds(200);
// Time until an unreachable leader is first reported, and the interval after
// that.
constexpr absl::Duration kDelayReported = absl::Seconds(5);
constexpr absl::Duration kDelayReportGap = absl::Seconds(30);

struct Flags {
  ConsumeSelection wish;
  // As entered. They are parsed when the present time is known.
  std::vector<std::string> offsets;
  bool from_beginning = false;
  bool read_committed = false;
  int64_t count = 0;
  std::string format;
  bool meta_only = false;
  std::string rack;
  MemberFlags member;
  std::optional<RecordFilter> filter;
  DecodeFlags decode;
};

// Whether to read partitions that are added to the topics later: if neither
// partitions nor an end were given.
bool FollowsTopics(const ConsumeSelection& wish) {
  return wish.partitions.empty() && !wish.until_end &&
         !wish.offsets.until.has_value();
}

// One run: polls, prints records, and detects the end.
class Run {
 public:
  Run(Session* session, const Flags* flags, RecordPrinter printer,
      ConsumeDecoder* decoder, client::Consumer* consumer)
      : session_(*session),
        flags_(*flags),
        printer_(std::move(printer)),
        decoder_(*decoder),
        consumer_(*consumer) {}

  absl::Status Assign(const std::vector<PlannedPartition>& planned) {
    std::vector<client::ConsumerPartition> partitions;
    for (const PlannedPartition& one : planned) {
      until_[one.partition] = one.until;
      if (one.until.has_value() && *one.until == 0) {
        until_.erase(one.partition);
        continue;
      }
      partitions.push_back(one.partition);
      if (one.from.kind == client::StartAt::Kind::kOffset) {
        unconfirmed_.insert(one.partition);
      }
    }
    if (partitions.empty()) return absl::OkStatus();
    RETURN_IF_ERROR(consumer_.Assign(partitions, planned.front().from));
    for (const PlannedPartition& one : planned) {
      const client::StartAt& first = planned.front().from;
      if (!until_.contains(one.partition) ||
          (one.from.kind == first.kind && one.from.value == first.value)) {
        continue;
      }
      RETURN_IF_ERROR(consumer_.Seek(one.partition, one.from));
    }
    RETURN_IF_ERROR(TakeFirstAnswer());
    return DropFinished();
  }

  absl::Status Loop() {
    while (!until_.empty() && !Enough() && !session_.interrupt().Raised()) {
      const int64_t left = flags_.count > 0 && !flags_.filter.has_value()
                               ? flags_.count - printed_
                               : 0;
      ASSIGN_OR_RETURN(const client::PollOutcome outcome,
                       consumer_.Poll(kPollTime, left));
      RETURN_IF_ERROR(Take(outcome));
      RETURN_IF_ERROR(HandleDelays(outcome.delays));
    }
    RETURN_IF_ERROR(session_.out().Flush());
    if (session_.interrupt().signal() == SIGTERM) {
      return SilentExit(static_cast<int>(ExitCode::kTerminated));
    }
    return corrupt_;
  }

 private:
  using Partition = client::ConsumerPartition;

  // A user types a decoded key that is a string without its quotes.
  bool Matches(const record::RecordView& stored,
               const record::RecordView& shown) {
    if (filter_.Matches(shown)) return true;
    if (shown.key == stored.key) return false;
    const std::string key = PlainJson(*shown.key);
    record::RecordView plain;
    plain.key = key;
    return filter_.Matches(plain);
  }

  bool Enough() const { return flags_.count > 0 && printed_ >= flags_.count; }

  // Fails if there is none because no broker can be reached. The consumer
  // itself would keep trying.
  absl::Status TakeFirstAnswer() {
    ASSIGN_OR_RETURN(const client::PollOutcome first,
                     consumer_.Poll(kDiagnosisDelay, flags_.count));
    if (!first.Empty() || !first.at_end.empty()) return Take(first);
    ASSIGN_OR_RETURN(const auto options, ClientOptionsFor(session_));
    RETURN_IF_ERROR(CheckAdvertisedAddresses(options));
    return HandleDelays(first.delays);
  }

  // Removes partitions that begin at or after their stop offset.
  absl::Status DropFinished() {
    for (auto at = until_.begin(); at != until_.end();) {
      if (!at->second.has_value()) {
        ++at;
        continue;
      }
      ASSIGN_OR_RETURN(const int64_t position, consumer_.Position(at->first));
      at = position >= *at->second ? Finish(at) : std::next(at);
    }
    return absl::OkStatus();
  }

  std::map<Partition, std::optional<int64_t>>::iterator Finish(
      std::map<Partition, std::optional<int64_t>>::iterator at) {
    consumer_.Pause(at->first).IgnoreError();
    return until_.erase(at);
  }

  absl::Status Take(const client::PollOutcome& outcome) {
    std::string text;
    for (const auto& batch : outcome.batches) {
      const Partition partition{batch->topic(), batch->partition()};
      auto at = until_.find(partition);
      if (at == until_.end()) {
        if (!FollowsTopics(flags_.wish)) continue;
        at = until_.emplace(partition, std::nullopt).first;
      }
      unconfirmed_.erase(at->first);
      RETURN_IF_ERROR(decoder_.Prepare(*batch));
      bool done = false;
      for (const record::RecordView& record : batch->records()) {
        const int64_t offset = record.offset.value();
        if (at->second.has_value() && offset >= *at->second) {
          done = true;
          break;
        }
        if (Enough()) break;
        const record::RecordView shown = decoder_.Decode(*batch, record);
        if (Matches(record, shown)) {
          printer_.Print(*batch, shown, &text);
          ++printed_;
        }
        done = at->second.has_value() && offset + 1 >= *at->second;
      }
      if (done) Finish(at);
    }
    session_.out().WriteVerbatim(text);
    RETURN_IF_ERROR(session_.out().Flush());
    for (const Partition& partition : outcome.at_end) {
      // A log may end with records that are never returned.
      const auto at = until_.find(partition);
      if (at != until_.end() && at->second.has_value()) {
        ASSIGN_OR_RETURN(const int64_t position, consumer_.Position(partition));
        if (position >= *at->second) Finish(at);
      }
    }
    for (const client::PartitionTrouble& trouble : outcome.troubles) {
      RETURN_IF_ERROR(HandleTrouble(trouble));
    }
    return absl::OkStatus();
  }

  // Waits for unreachable leaders, at most for --timeout.
  absl::Status HandleDelays(const std::vector<client::PartitionDelay>& delays) {
    for (const client::PartitionDelay& delay : delays) {
      if (!until_.contains(delay.partition)) continue;
      const absl::Status status = WithPrefix(
          delay.status, absl::StrCat(delay.partition.topic, "[",
                                     delay.partition.partition, "]"));
      const std::optional<absl::Duration> patience = session_.flags().timeout;
      if (patience.has_value() && delay.lasted >= *patience) return status;
      const absl::Duration now = session_.clock().Monotonic();
      if (delay.lasted < kDelayReported || now < report_delays_at_) continue;
      report_delays_at_ = now + kDelayReportGap;
      session_.PrintLine(
          absl::StrCat(ErrorText(status, "", false),
                       "still waiting; --timeout limits the time"));
    }
    return absl::OkStatus();
  }

  // Reports and skips malformed records, and records that were deleted before
  // they were read. Goes back if records were replaced after they were read.
  // Any other error ends the run.
  absl::Status HandleTrouble(const client::PartitionTrouble& trouble) {
    absl::Status status = WithPrefix(
        trouble.status, absl::StrCat(trouble.partition.topic, "[",
                                     trouble.partition.partition, "]"));
    const std::optional<OffsetRange> range = OffsetRangeOf(status);
    if (CodeOf(status) == ErrorCode::kOffsetOutOfRange && range.has_value() &&
        !unconfirmed_.contains(trouble.partition)) {
      return ContinueAt(trouble.partition, range->begin.value(), status);
    }
    const std::optional<DivergenceDetail> divergence = DivergenceOf(status);
    if (CodeOf(status) == ErrorCode::kLogTruncated && divergence.has_value()) {
      session_.PrintLine(absl::StrCat(ErrorText(status, "", false),
                                      "reading continues at ",
                                      divergence->offset.value()));
      return consumer_.Seek(trouble.partition, client::StartAt::Offset(
                                                   divergence->offset.value()));
    }
    if (CodeOf(status) != ErrorCode::kCorruptRecord) return status;
    RETURN_IF_ERROR(
        AnnounceSkip(session_, trouble, status, flags_.wish.skip_damaged));
    corrupt_ = SilentExit(static_cast<int>(ExitCode::kRefused));
    return consumer_.SkipCorrupt(trouble.partition);
  }

  // Retention or trimming has moved the log start to `start`.
  absl::Status ContinueAt(const Partition& partition, int64_t start,
                          const absl::Status& status) {
    ASSIGN_OR_RETURN(const int64_t position, consumer_.Position(partition));
    if (position >= start) return status;
    session_.PrintLine(absl::StrCat(
        partition.topic, "[", partition.partition, "]: records ", position,
        " to ", start - 1,
        " were deleted before they were read; reading continues at ", start));
    const auto at = until_.find(partition);
    if (at != until_.end() && at->second.has_value() && *at->second <= start) {
      Finish(at);
      return absl::OkStatus();
    }
    return consumer_.Seek(partition, client::StartAt::Offset(start));
  }

  Session& session_;
  const Flags& flags_;
  const RecordPrinter printer_;
  ConsumeDecoder& decoder_;
  client::Consumer& consumer_;
  RecordFilter filter_ = flags_.filter.value_or(RecordFilter());

  // The partitions that are still being read, with their stop offsets.
  std::map<Partition, std::optional<int64_t>> until_;
  // Partitions that begin at an offset given by the user and have returned
  // nothing yet.
  std::set<Partition> unconfirmed_;
  int64_t printed_ = 0;
  absl::Duration report_delays_at_ = -absl::InfiniteDuration();
  absl::Status corrupt_;
};

absl::Status Consume(Session& session, Flags flags) {
  for (const std::string& text : flags.offsets) {
    if (text == "stored" && !flags.member.group.empty()) continue;
    RETURN_IF_ERROR(
        AddOffsetSpec(text, session.clock().Wall(), &flags.wish.offsets));
  }
  if (flags.from_beginning) {
    flags.wish.offsets.from = OffsetPoint{OffsetPoint::Kind::kStart};
  }
  ASSIGN_OR_RETURN(RecordPrinter printer,
                   RecordPrinter::Make(flags.format, flags.meta_only,
                                       session.world().terminal.out_is_tty));
  client::ConsumerOptions options;
  ASSIGN_OR_RETURN(options.client, ClientOptionsFor(session));
  options.follow_topics = FollowsTopics(flags.wish);
  options.rack = flags.rack;
  options.report_truncation = true;
  if (flags.read_committed && flags.wish.read_uncommitted)
    return UsageError(
        "--read-committed and --read-uncommitted exclude each other");
  options.read_uncommitted = flags.wish.read_uncommitted;
  ConsumeDecoder decoder(&session, options.client);
  RETURN_IF_ERROR(decoder.Configure(flags.decode, !flags.member.group.empty()));
  if (!flags.member.group.empty()) {
    if (flags.filter.has_value())
      return UsageError(
          "a member of a group cannot search, because it would commit records "
          "that it has not printed",
          "leave out -g");
    RETURN_IF_ERROR(ConsumeAsMember(session, flags.member, flags.wish, options,
                                    printer, &decoder, flags.count));
    return decoder.Verdict();
  }
  if (flags.member != MemberFlags()) {
    return UsageError(
        "--instance-id, --assignor, --session-timeout and --out-of-range are "
        "for members of a group",
        "add -g GROUP");
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  ASSIGN_OR_RETURN(const std::vector<PlannedPartition> planned,
                   PlanConsume(*admin, flags.wish));
  ASSIGN_OR_RETURN(const std::unique_ptr<client::Consumer> consumer,
                   client::Consumer::Create(options));
  if (flags.wish.until_end && flags.offsets.empty() && !flags.from_beginning) {
    session.PrintLine(
        "began at the end of the topic, so -e has nothing to read; "
        "--from-beginning reads the stored records");
  }
  session.interrupt().Arm();
  Run run(&session, &flags, std::move(printer), &decoder, consumer.get());
  RETURN_IF_ERROR(run.Assign(planned));
  const absl::Status status = run.Loop();
  consumer->Close().IgnoreError();
  return status.ok() ? decoder.Verdict() : status;
}

void AddLaterFlags(std::vector<Flag>* table) {
  const auto later = [&](const char* names, const char* value,
                         const char* instead) {
    table->push_back({.names = names, .value = value, .refused = instead});
  };
  later("--filter", "EXPR",
        "use --grep or barnabas sql, or pipe -f json into jq, or -f "
        "'%k\\t%v\\n' into awk");
}

void AddSearchFlags(Flags* flags, std::vector<Flag>* table) {
  const auto add = [&](const char* name, const char* value,
                       RecordFilter::Kind kind, const char* help) {
    const auto set = [flags, kind](const std::string& text) {
      if (flags->filter.has_value())
        return UsageError("only one search can be given",
                          "use --grep-regex 'A|B', or barnabas sql");
      ASSIGN_OR_RETURN(flags->filter, RecordFilter::Make(kind, text));
      return absl::OkStatus();
    };
    table->push_back({.names = name, .value = value, .help = help, .set = set});
  };
  add("--grep", "TEXT", RecordFilter::Kind::kText,
      "Only records with this text in key, value or a header (NAME=VALUE).");
  add("--grep-regex", "RE2", RecordFilter::Kind::kPattern,
      "The same with a regular expression.");
  add("--grep-key", "KEY", RecordFilter::Kind::kKey,
      "Only records with exactly this key.");
}

void AddFlags(Flags* flags, std::vector<Flag>* table) {
  table->push_back({.names = "-o,--offset",
                    .value = "WHERE",
                    .help = "start, end (default), N, -N, +N, @TIME, s@MS, "
                            "e@MS, N:M: barnabas help formats.",
                    .set = AddText(&flags->offsets)});
  table->push_back({.names = "--from-beginning",
                    .help = "Same as -o start.",
                    .set = SetSwitch(&flags->from_beginning)});
  table->push_back({.names = "-p,--partitions",
                    .value = "0,1,4-7",
                    .help = "Only these partitions.",
                    .set = AddIntegers(&flags->wish.partitions)});
  table->push_back({.names = "-n,--num",
                    .value = "N",
                    .help = "Stop after N records.",
                    .set = SetInteger(&flags->count, 1, INT64_MAX),
                    .hidden_names = "-c,--max-messages"});
  table->push_back({.names = "-e,--exit-at-end",
                    .help = "Stop at the present end of the topic.",
                    .set = SetSwitch(&flags->wish.until_end)});
  table->push_back({.names = "-f,--format",
                    .value = "FORMAT",
                    .help = "json, raw, or a pattern: barnabas help formats; "
                            "default '%v\\n'.",
                    .set = SetText(&flags->format),
                    .may_be_empty = true});
  table->push_back({.names = "--meta-only",
                    .help = "Do not print keys, values and headers.",
                    .set = SetSwitch(&flags->meta_only)});
  table->push_back({.names = "--rack",
                    .value = "RACK",
                    .help = "Read from in-sync replicas in this rack, if there "
                            "are any.",
                    .set = SetText(&flags->rack)});
  table->push_back({.names = "--skip-damaged",
                    .help = "Continue after damaged records that no replica "
                            "has; default: stop.",
                    .set = SetSwitch(&flags->wish.skip_damaged)});
  AddDecodeFlags(&flags->decode, table);
  AddSearchFlags(flags, table);
  AddMemberFlags(&flags->member, table);
  AddLaterFlags(table);
  table->push_back({.names = "--read-committed",
                    .help = "Stop before open transactions, and leave out "
                            "aborted ones (the default).",
                    .set = SetSwitch(&flags->read_committed)});
  table->push_back(
      {.names = "--read-uncommitted",
       .help = "Also read the records of open and of aborted transactions.",
       .set = SetSwitch(&flags->wish.read_uncommitted)});
}

}  // namespace

Command ConsumeCommand() {
  auto flags = std::make_shared<Flags>();
  Command command{.name = "consume",
                  .aliases = {"sub"},
                  .summary = "Print the records of topics as they arrive"};
  command.details =
      "Example: barnabas consume orders --from-beginning -n 2 "
      "-f '%p/%o %k => %v\\n'\n"
      "For this command, -o is the offset, and -f the output format.\n"
      "Partitions that are added to a topic later are read from their first "
      "record, unless\n"
      "-p or an end is given.\n\n"
      "Example: barnabas consume orders -g billing\n"
      "Example: barnabas consume -r 'orders-.*' -g billing -o end\n"
      "Members of a group share the partitions and commit what they print.\n"
      "With -g, -o applies where nothing is committed; its default is start.\n"
      "-r subscribes to patterns, and -e waits for the whole group.";
  AddFlags(flags.get(), &command.flags);
  command.arguments = {{.name = "TOPIC",
                        .help = "The topics.",
                        .min = 1,
                        .max = -1,
                        .set = AddText(&flags->wish.topics),
                        .completes = CompletionKind::kTopic}};
  command.writes =
      Writes{.regex = true,
             .repeat = true,
             .applies = [flags] { return !flags->member.group.empty(); },
             .instead_of_dry_run =
                 "a member always commits; omit -g to read without committing"};
  command.run = [flags](Session& session) {
    // An ACL cannot express a pattern.
    return WithConsumerHint(Consume(session, *flags),
                            session.flags().regex
                                ? std::vector<std::string>{"NAME"}
                                : flags->wish.topics,
                            flags->member.group);
  };
  return command;
}

}  // namespace barnabas::cli
