#include <algorithm>
#include <atomic>
#include <csignal>
#include <deque>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "barnabas/v1/discovery.pb.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/record/compression.h"
#include "tools/cli/data/access_hint.h"
#include "tools/cli/data/commands.h"
#include "tools/cli/data/delivery_report.h"
#include "tools/cli/data/file_check.h"
#include "tools/cli/data/input_source.h"
#include "tools/cli/data/record_printer.h"
#include "tools/cli/data/record_schemas.h"
#include "tools/cli/data/topic_check.h"
#include "tools/cli/data/topic_rules.h"
#include "tools/cli/formats/record_input.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/diagnosis.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

constexpr absl::Duration kClosePatience = absl::Seconds(30);

// What is printed on stdout.
struct Echo {
  std::string format;
  bool tee = false;
};

struct ProduceFlags {
  std::string topic;
  std::vector<std::string> files;
  std::optional<std::string> key;
  std::string key_delimiter;
  // If absent, the input is text with one record per line.
  std::optional<std::string> delimiter;
  std::vector<std::pair<std::string, std::string>> headers;
  std::optional<int32_t> partition;
  std::string codec = "none";
  std::string format;
  CsvOptions csv;
  std::optional<TextEncoding> encoding;
  std::string partitioner;
  bool skip_invalid = false;
  Echo echo;
  bool null_empty = false;
  bool no_create = false;
  std::string acks = "all";
  std::string idempotent = "true";
  double rate = 0;
  std::string transactional_id;
  std::optional<absl::Duration> transaction_timeout;
  EncodeFlags encode;
  // It is loaded when the command runs.
  RecordEncoder encoder;
};

absl::StatusOr<client::ProducerOptions> OptionsOf(const Session& session,
                                                  const ProduceFlags& flags) {
  client::ProducerOptions options;
  ASSIGN_OR_RETURN(options.client, ClientOptionsFor(session));
  options.acks = flags.acks == "none"     ? client::Acks::kNone
                 : flags.acks == "leader" ? client::Acks::kLeader
                                          : client::Acks::kAll;
  options.idempotence =
      flags.idempotent == "true" && options.acks == client::Acks::kAll;
  options.compression =
      record::CodecOf(flags.codec).value_or(record::Codec::kNone);
  options.max_request_bytes = kBatchBytesMax;
  if (flags.partitioner == "crc32" || flags.partitioner == "consistent_random")
    options.key_hash = client::KeyHash::kCrc32;
  if (!flags.partitioner.empty() && flags.partition.has_value())
    return UsageError("-p and --partitioner exclude each other",
                      "omit one of them");
  if (flags.skip_invalid && !flags.transactional_id.empty())
    return UsageError("a transaction stores all of the input or nothing",
                      "omit --skip-invalid or --transactional-id");
  options.transactional_id = flags.transactional_id;
  if (!flags.transactional_id.empty() && !options.idempotence)
    return UsageError(
        "--transactional-id needs --acks all and --idempotent true",
        "omit these two flags");
  if (flags.transaction_timeout.has_value()) {
    if (flags.transactional_id.empty())
      return UsageError("--transaction-timeout is for transactions",
                        "add --transactional-id ID");
    if (*flags.transaction_timeout <= absl::ZeroDuration())
      return UsageError("--transaction-timeout must be above 0",
                        "pass a time such as 1m");
    if (*flags.transaction_timeout > absl::Milliseconds(INT32_MAX))
      return UsageError(
          "--transaction-timeout is above the limit of any cluster",
          "pass at most transaction.max.timeout.ms, by default 1h");
    options.transaction_timeout = *flags.transaction_timeout;
  }
  if (session.flags().timeout.has_value()) {
    options.delivery_timeout = *session.flags().timeout;
    options.max_block = *session.flags().timeout;
  }
  return options;
}

absl::StatusOr<InputShape> ShapeOf(const ProduceFlags& flags) {
  InputShape shape;
  if (flags.delimiter.has_value()) {
    ASSIGN_OR_RETURN(shape.delimiter, Unescape(*flags.delimiter));
    if (shape.delimiter->empty()) return UsageError("-D is empty");
  }
  ASSIGN_OR_RETURN(shape.key_delimiter, Unescape(flags.key_delimiter));
  shape.null_empty = flags.null_empty;
  shape.encoding = flags.encoding;
  if (flags.format == "csv") {
    if (flags.delimiter.has_value() || !flags.key_delimiter.empty()) {
      return UsageError("-D and -K are not for CSV",
                        "--separator CHAR, --key-column NAME");
    }
    shape.csv = flags.csv;
    shape.csv->trims_padding =
        !flags.encode.schema.empty() || !flags.encode.key_schema.empty();
    return shape;
  }
  shape.documents = flags.format == "documents";
  if (shape.documents) shape.key_field = flags.csv.key_column;
  if (flags.csv != CsvOptions{.key_column = shape.key_field}) {
    return UsageError(
        "--key-column, --separator, --header-line, --names and --typed are for "
        "CSV",
        "add -f csv; --key-column also works with -f documents");
  }
  if (shape.documents) {
    if (!flags.delimiter.has_value() && flags.key_delimiter.empty())
      return shape;
    return UsageError("-D and -K are not for documents", "--key-column NAME");
  }
  if (flags.format.empty()) return shape;
  if (!flags.key_delimiter.empty()) {
    return UsageError("-f and -K exclude each other",
                      "include the key in the format: -f '%k:%v'");
  }
  shape.json = flags.format == "json";
  if (shape.json) return shape;
  ASSIGN_OR_RETURN(RecordFormat format, RecordFormat::Compile(flags.format));
  RETURN_IF_ERROR(
      format.PrepareForParsing(shape.delimiter.value_or("\n"),
                               /*text_lines=*/!shape.delimiter.has_value()));
  shape.format = std::move(format);
  return shape;
}

// Whether an error of Producer::Send concerns only this record, so that the
// next one may be accepted.
bool ConcernsRecord(const absl::Status& status) {
  const ErrorCode code = CodeOf(status);
  const ErrorScope scope = AttributesOf(code).scope;
  return scope == ErrorScope::kRecord || code == ErrorCode::kInvalidRecord ||
         code == ErrorCode::kBatchTooLarge ||
         code == ErrorCode::kInvalidTimestamp ||
         code == ErrorCode::kUnknownPartition;
}

// Adds what the flags say to `record`. The result refers to both.
absl::StatusOr<client::ProducerRecord> CompleteRecord(const ProduceFlags& flags,
                                                      FormatRecord* record) {
  if (flags.key.has_value() && !record->key.has_value()) {
    record->key = flags.key;
  }
  if (flags.partition.has_value()) record->partition = flags.partition;
  for (const auto& [name, value] : flags.headers) {
    record->headers.emplace_back(name, value);
  }
  RETURN_IF_ERROR(flags.encoder.Encode(record));
  client::ProducerRecord out;
  out.topic = flags.topic;
  out.key = record->key;
  out.value = record->value;
  out.partition = record->partition;
  out.timestamp_ms = record->timestamp_ms;
  for (const auto& [name, value] : record->headers) {
    out.headers.push_back({name, value});
  }
  return out;
}

// One run: reads the input, sends the records, and reports the results.
class InputProducer {
 public:
  // Records that break the `rules` are not sent, because the broker would
  // refuse their whole batch. `rules` may be null.
  InputProducer(Session* session, const ProduceFlags* flags, TopicRules* rules,
                client::Producer* producer,
                std::optional<RecordPrinter> printed)
      : session_(*session),
        flags_(*flags),
        rules_(rules),
        producer_(*producer),
        printed_(std::move(printed)),
        begin_(session->clock().Monotonic()),
        report_(flags->topic, [session](std::string_view line) {
          session->PrintLine(line);
        }) {}

  // Sends the records of `source` until its end or a signal.
  absl::Status Feed(InputSource* source) {
    RecordInput* const input = &source->input();
    first_place_ = next_place_;
    report_.AddSource(first_place_, input->in_lines() ? "line" : "record",
                      source->name());
    for (bool more = true; more;) {
      RETURN_IF_ERROR(WithContext(Send(source), source->name()));
      ASSIGN_OR_RETURN(more, source->Read());
    }
    RETURN_IF_ERROR(Send(source));
    source->Close();
    return absl::OkStatus();
  }

  // Waits for the results and reports them.
  absl::Status Finish(absl::Status so_far) {
    if (!unreachable_.ok()) {
      // The waiting records fail, and their errors would hide the cause.
      abandoned_ = true;
      producer_.Close(absl::ZeroDuration()).IgnoreError();
      return unreachable_;
    }
    if (!flags_.transactional_id.empty()) return EndTransaction(so_far);
    const absl::Status closed = producer_.Close(
        session_.flags().timeout.value_or(absl::Minutes(2)) + kClosePatience);
    session_.PrintLine(report_.Line(session_.clock().Monotonic() - begin_,
                                    flags_.acks != "none"));
    RETURN_IF_ERROR(report_.Verdict());
    RETURN_IF_ERROR(so_far);
    RETURN_IF_ERROR(closed);
    const int signal = session_.interrupt().signal();
    return signal == 0 ? absl::OkStatus() : SilentExit(128 + signal);
  }

 private:
  // Only this producer can learn an unknown outcome, by repeating the call.
  absl::Status Commit() {
    const absl::Duration until =
        session_.clock().Monotonic() +
        session_.flags().timeout.value_or(absl::Seconds(30));
    while (true) {
      absl::Status status = producer_.Commit(/*await_visible=*/true);
      if (CodeOf(status) != ErrorCode::kRequestTimedOut) return status;
      if (session_.clock().Monotonic() >= until ||
          session_.interrupt().WaitFor(absl::Milliseconds(200)))
        return WithHint(status,
                        "the transaction may still commit; check with barnabas "
                        "txn describe before you send the records again");
    }
  }

  // Commits only if the whole input was read and stored.
  absl::Status EndTransaction(absl::Status so_far) {
    // The report has the errors of the records.
    producer_.Flush(absl::InfiniteDuration()).IgnoreError();
    so_far.Update(report_.Verdict());
    const int signal = session_.interrupt().signal();
    if (so_far.ok() && signal == 0) {
      RETURN_IF_ERROR(Commit());
      absl::MutexLock lock(&print_);
      session_.out().WriteVerbatim(uncommitted_output_);
      session_.PrintLine(absl::StrCat(
          report_.Line(session_.clock().Monotonic() - begin_, true),
          "; committed"));
      return absl::OkStatus();
    }
    const absl::Status aborted = producer_.Abort();
    if (CodeOf(aborted) == ErrorCode::kProducerFenced)
      return WithContext(aborted, "nothing is committed");
    session_.PrintLine(
        aborted.ok() || CodeOf(aborted) == ErrorCode::kUnknownTransaction
            ? "the transaction is aborted; nothing is committed"
            : absl::StrCat("nothing is committed, but readers wait "
                           "for the timeout of the transaction: ",
                           aborted.message()));
    return so_far.ok() ? SilentExit(128 + signal) : so_far;
  }

  // Sends all complete records. A record that cannot be read or sent is
  // reported, and the others are sent.
  absl::Status Send(InputSource* source) {
    RecordInput* const input = &source->input();
    while (!session_.interrupt().Raised()) {
      absl::StatusOr<std::optional<FormatRecord>> record = input->Next();
      const int64_t place = first_place_ + input->place() - 1;
      next_place_ = place + 1;
      absl::Status status = record.status();
      if (record.ok()) {
        if (!record->has_value()) break;
        // All further records would be refused too.
        if (report_.unauthorized()) return report_.Verdict();
        status = SendOne(&**record, place);
        if (!status.ok() && !ConcernsRecord(status)) return status;
      }
      if (!status.ok()) report_.Take(status, place);
      if (flags_.rate > 0) RETURN_IF_ERROR(CheckFirstRecords());
    }
    source->PrintNotices();
    return CheckFirstRecords();
  }

  // Fails if the first records wait because no broker can be reached. The
  // producer itself would retry for minutes.
  absl::Status CheckFirstRecords() {
    if (sent_ == 0 || std::exchange(checked_, true)) return absl::OkStatus();
    if (producer_.Flush(kDiagnosisDelay).ok() || report_.delivered() > 0 ||
        report_.unauthorized()) {
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(const auto options, ClientOptionsFor(session_));
    const absl::Status cause = CheckAdvertisedAddresses(options);
    if (report_.delivered() == 0) unreachable_ = cause;
    return unreachable_;
  }

  absl::Status SendOne(FormatRecord* taken, int64_t place) {
    FormatRecord& record = *taken;
    if (flags_.encoder.Skips(record)) return absl::OkStatus();
    if (flags_.rate > 0) {
      const absl::Duration due =
          begin_ + absl::Seconds(static_cast<double>(sent_) / flags_.rate);
      session_.interrupt().WaitFor(due - session_.clock().Monotonic());
    }
    ++sent_;
    if (flags_.echo.tee) {
      RETURN_IF_ERROR(Echo(absl::StrCat(record.value.value_or(""), "\n")));
    }
    ASSIGN_OR_RETURN(const client::ProducerRecord out,
                     CompleteRecord(flags_, &record));
    if (rules_ != nullptr) RETURN_IF_ERROR(rules_->Check(out));
    if (!printed_.has_value()) {
      return producer_.Send(
          out, [this, place](const absl::StatusOr<client::Delivery>& delivery) {
            if (!abandoned_) report_.Take(delivery, place);
          });
    }
    auto kept = std::make_shared<FormatRecord>(record);
    return producer_.Send(
        out,
        [this, kept, place](const absl::StatusOr<client::Delivery>& delivery) {
          if (!abandoned_) report_.Take(delivery, place);
          if (delivery.ok()) PrintDelivered(kept.get(), *delivery);
        });
  }

  absl::Status Echo(std::string_view line) {
    if (flags_.transactional_id.empty()) {
      session_.out().Write(line);
      return absl::OkStatus();
    }
    if (session_.world().terminal.out_is_tty) {
      session_.out().Write(line);
      return session_.out().Flush();
    }
    // At a closed pipe, Write would end the process with its transaction open.
    while (!line.empty() && !session_.interrupt().Raised()) {
      ASSIGN_OR_RETURN(const size_t written, session_.out().WriteSome(line));
      line.remove_prefix(written);
    }
    return absl::OkStatus();
  }

  void PrintDelivered(FormatRecord* record, const client::Delivery& delivery) {
    record->topic = flags_.topic;
    record->partition = delivery.partition;
    record->offset = delivery.offset;
    record->leader_epoch = delivery.leader_epoch;
    if (delivery.append_time_ms >= 0) {
      record->timestamp_ms = delivery.append_time_ms;
    }
    std::string text;
    printed_->Print(*record, &text);
    absl::MutexLock lock(&print_);
    if (flags_.transactional_id.empty()) {
      session_.out().WriteVerbatim(text);
    } else {
      uncommitted_output_ += text;
    }
  }

  Session& session_;
  const ProduceFlags& flags_;
  TopicRules* const rules_;
  client::Producer& producer_;
  const std::optional<RecordPrinter> printed_;
  const absl::Duration begin_;
  DeliveryReport report_;
  int64_t sent_ = 0;
  // Whether CheckFirstRecords has run, and its result.
  bool checked_ = false;
  absl::Status unreachable_;
  // Set if the results of records are no longer reported.
  std::atomic<bool> abandoned_ = false;
  // Positions (delivery_report.h) in the present input: of its first record,
  // and after its last one so far.
  int64_t first_place_ = 1;
  int64_t next_place_ = 1;
  absl::Mutex print_;
  // The records of a transaction are printed after its commit.
  std::string uncommitted_output_ ABSL_GUARDED_BY(print_);
};

absl::Status FeedAll(std::deque<InputSource>* sources, InputProducer* run) {
  for (InputSource& source : *sources) RETURN_IF_ERROR(run->Feed(&source));
  return absl::OkStatus();
}

// Checks the regular files against the rules of the topic, and returns these.
absl::StatusOr<TopicRules> CheckAgainstTopic(Session& session,
                                             const ProduceFlags& flags,
                                             record::Codec codec,
                                             std::deque<InputSource>* sources) {
  ASSIGN_OR_RETURN(TopicRules rules,
                   TopicRules::Load(session, flags.topic, codec));
  if (flags.skip_invalid && !session.dry_run()) return rules;
  const absl::Status status =
      CheckInputFiles(session, sources, [&](FormatRecord* record) {
        if (flags.encoder.Skips(*record)) return absl::OkStatus();
        ASSIGN_OR_RETURN(const auto complete, CompleteRecord(flags, record));
        return rules.Check(complete);
      });
  if (status.ok()) return rules;
  if (!flags.transactional_id.empty()) return status;
  const std::string hint = HintOf(status);
  return WithHint(status,
                  absl::StrCat(hint, hint.empty() ? "" : "; ",
                               "--skip-invalid sends only the valid records"));
}

// Creates a missing topic, unless a file is invalid. Returns the rules of the
// topic if the input needs them.
absl::StatusOr<std::optional<TopicRules>> PrepareTargetTopic(
    Session& session, const ProduceFlags& flags, record::Codec codec,
    std::deque<InputSource>* sources) {
  const RequiredTopic topic{.topic = flags.topic,
                            .create = !flags.no_create,
                            .partition = flags.partition};
  const bool checks =
      flags.skip_invalid ||
      std::any_of(sources->begin(), sources->end(),
                  [](const InputSource& source) { return source.is_file(); });
  const bool may_create = topic.create && topic.partition.value_or(0) == 0;
  if (!checks || !may_create) RETURN_IF_ERROR(CheckTopic(session, topic));
  if (!checks) return std::nullopt;
  ASSIGN_OR_RETURN(TopicRules rules,
                   CheckAgainstTopic(session, flags, codec, sources));
  if (may_create) RETURN_IF_ERROR(CheckTopic(session, topic));
  if (!rules.known() && !session.dry_run()) {
    ASSIGN_OR_RETURN(rules, CheckAgainstTopic(session, flags, codec, sources));
  }
  return rules;
}

absl::Status Produce(Session& session, ProduceFlags flags) {
  ASSIGN_OR_RETURN(InputShape shape, ShapeOf(flags));
  std::optional<RecordPrinter> printed;
  if (!flags.echo.format.empty()) {
    ASSIGN_OR_RETURN(printed,
                     RecordPrinter::Make(flags.echo.format, /*meta_only=*/false,
                                         session.world().terminal.out_is_tty));
  }
  ASSIGN_OR_RETURN(const client::ProducerOptions options,
                   OptionsOf(session, flags));
  std::deque<InputSource> sources;
  for (const std::string& path :
       flags.files.empty() ? std::vector<std::string>{"-"} : flags.files) {
    RETURN_IF_ERROR(sources.emplace_back(path, &shape, &session).Check());
  }
  RETURN_IF_ERROR(flags.encoder.Load(session, flags.topic, flags.encode,
                                     shape.csv.has_value()));
  if (shape.csv.has_value() && shape.csv->typed) {
    ASSIGN_OR_RETURN(shape.csv->text_columns, FindTextColumns(&sources));
  }
  ASSIGN_OR_RETURN(
      std::optional<TopicRules> rules,
      PrepareTargetTopic(session, flags, options.compression, &sources));
  if (session.dry_run()) {
    for (InputSource& source : sources) source.PrintNotices();
    session.PrintLine(
        absl::StrCat(sources.front().is_file() ? "files, " : "",
                     "topic and flags are valid; nothing was sent (dry run)"));
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<client::Producer> producer,
                   client::Producer::Create(options));
  session.interrupt().Arm();
  // Otherwise readers wait for the timeout of the transaction.
  if (!flags.transactional_id.empty()) {
    session.interrupt().ArmForHangup();
    std::signal(SIGPIPE, SIG_IGN);
  }
  InputProducer run(&session, &flags, rules.has_value() ? &*rules : nullptr,
                    producer.get(), std::move(printed));
  return run.Finish(FeedAll(&sources, &run));
}

void AddRecordFlags(ProduceFlags* flags, std::vector<Flag>* table) {
  table->push_back({.names = "-k,--fixed-key",
                    .value = "KEY",
                    .help = "Key for records without one.",
                    .set = SetText(&flags->key),
                    .may_be_empty = true});
  table->push_back(
      {.names = "-K,--key-delimiter",
       .value = "DELIM",
       .help = "Records are KEY DELIM VALUE; blank lines are skipped.",
       .set = SetText(&flags->key_delimiter),
       .may_be_empty = true});
  table->push_back({.names = "-D,--delimiter",
                    .value = "DELIM",
                    .help = "Text that ends each record; all other bytes are "
                            "kept. Default: records are lines of text.",
                    .set = SetText(&flags->delimiter)});
  table->push_back({.names = "-H,--header",
                    .value = "NAME=VALUE",
                    .help = "A header of every record; may be repeated.",
                    .set = AddKeyValue(&flags->headers)});
  table->push_back(
      {.names = "-f,--format",
       .value = "FORMAT",
       .help = "Format of the input: json, csv, documents, or a pattern "
               "(barnabas help formats).",
       .set = SetText(&flags->format),
       .may_be_empty = true});
  table->push_back({.names = "--encoding",
                    .value = "NAME",
                    .help = "Convert the input to UTF-8 from windows-1252, "
                            "latin-1, utf-16, utf-16le or utf-16be.",
                    .set = [flags](const std::string& name) -> absl::Status {
                      ASSIGN_OR_RETURN(flags->encoding,
                                       ParseTextEncoding(name));
                      return absl::OkStatus();
                    }});
  table->push_back({.names = "--skip-invalid",
                    .help = "Send the valid records of a file that has invalid "
                            "ones; default: send nothing.",
                    .set = SetSwitch(&flags->skip_invalid)});
  table->push_back({.names = "-Z,--null-empty",
                    .help = "Treat empty keys and values as absent.",
                    .set = SetSwitch(&flags->null_empty)});
  table->push_back(
      {.names = "-p,--partition",
       .value = "N",
       .help =
           "Send to this partition; default: selected by the key, or in turn.",
       .set = SetInteger(&flags->partition, 0, INT32_MAX)});
  table->push_back(
      {.names = "--partitioner",
       .value = "NAME",
       .help = "How keys select partitions: murmur2 (default) as in Kafka's "
               "Java client, or crc32 as in librdkafka.",
       .set = SetChoice(
           &flags->partitioner,
           {"murmur2", "crc32", "murmur2_random", "consistent_random"})});
}

Setter SetSeparator(std::optional<char>* target) {
  return [target](const std::string& text) -> absl::Status {
    ASSIGN_OR_RETURN(const std::string bytes,
                     Unescape(text == "tab" ? "\t" : text));
    if (bytes.size() != 1 || bytes.find_first_of("\"\r\n") == 0) {
      return UsageError(absl::StrCat("\"", text, "\" cannot separate cells"),
                        "one character, such as ';', or tab");
    }
    *target = bytes[0];
    return absl::OkStatus();
  };
}

Setter SetColumnNames(std::vector<std::string>* target) {
  return [target](const std::string& text) -> absl::Status {
    const std::vector<CsvRow> rows =
        LeadingCsvRows(text, /*at_end=*/true, CsvSplitter(','), /*rows_max=*/2);
    if (rows.size() != 1 || rows.front().cells.empty()) {
      return UsageError(absl::StrCat("\"", text, "\" is not a list of names"),
                        "--names id,item,price");
    }
    *target = rows.front().cells;
    return absl::OkStatus();
  };
}

void AddCsvFlags(CsvOptions* csv, std::vector<Flag>* table) {
  table->push_back(
      {.names = "--key-column",
       .value = "NAME",
       .help = "With -f csv or documents: the column or field with the keys.",
       .set = SetText(&csv->key_column)});
  table->push_back({.names = "--separator",
                    .value = "CHAR",
                    .help = "With -f csv: the character between cells, or tab; "
                            "default: found in the first 20 rows.",
                    .set = SetSeparator(&csv->separator)});
  table->push_back({.names = "--header-line",
                    .value = "N",
                    .help = "With -f csv: the line with the names of the "
                            "columns; default: the first below a title.",
                    .set = SetInteger(&csv->header_line, 1, 1000)});
  table->push_back(
      {.names = "--names",
       .value = "A,B,C",
       .help =
           "With -f csv: the names of the columns, if the input has no header.",
       .set = SetColumnNames(&csv->names)});
  table->push_back(
      {.names = "--typed",
       .help = "With -f csv: store columns of numbers as JSON numbers, and "
               "their empty cells as null; default: strings.",
       .set = SetSwitch(&csv->typed)});
}

void AddDeliveryFlags(ProduceFlags* flags, std::vector<Flag>* table) {
  table->push_back({.names = "-z,--compression",
                    .value = "CODEC",
                    .help = "none, gzip, snappy, lz4, zstd.",
                    .set = SetChoice(&flags->codec, {"none", "gzip", "snappy",
                                                     "lz4", "zstd"})});
  table->push_back(
      {.names = "--acks",
       .value = "all|leader|none",
       .help = "Which replicas must acknowledge a record; default all.",
       .set = SetChoice(&flags->acks, {"all", "leader", "none"})});
  table->push_back({.names = "--idempotent",
                    .value = "true|false",
                    .help = "Retries cause no duplicates; default true.",
                    .set = SetChoice(&flags->idempotent, {"true", "false"}),
                    .bare = "true"});
  table->push_back({.names = "--rate",
                    .value = "N",
                    .help = "Records per second; default: no limit.",
                    .set = SetRate(&flags->rate)});
  table->push_back({.names = "--no-create",
                    .help = "Fail if the topic does not exist; default: create "
                            "it with the cluster's defaults.",
                    .set = SetSwitch(&flags->no_create)});
  table->push_back({.names = "-T,--tee",
                    .help = "Copy every value to stdout.",
                    .set = SetSwitch(&flags->echo.tee)});
  table->push_back(
      {.names = "--output-format",
       .value = "FORMAT",
       .help =
           "Print each acknowledged record in this format, as consume -f does.",
       .set = SetText(&flags->echo.format),
       .may_be_empty = true});
  table->push_back(
      {.names = "--transactional-id",
       .value = "ID",
       .help = "Commit all of the input or nothing, in one transaction.",
       .set = SetName(&flags->transactional_id, kTransactionalIdBytesMax)});
  table->push_back(
      {.names = "--transaction-timeout",
       .value = "TIME",
       .help = "The transaction is aborted if it takes longer; default 1m.",
       .set = SetDuration(&flags->transaction_timeout)});
}

}  // namespace

Command ProduceCommand() {
  auto flags = std::make_shared<ProduceFlags>();
  Command command{.name = "produce",
                  .aliases = {"pub"},
                  .summary = "Send records from stdin or files to a topic"};
  command.details =
      "A missing topic is created, with a message on stderr.\n"
      "\n"
      "Without -D the input is text: a byte-order mark is removed, UTF-16 is "
      "decoded,\n"
      "and lines may end as on Windows. The end of a file ends its last "
      "record.\n"
      "Files are checked first: if a record is invalid, nothing is sent.\n"
      "From a pipe, invalid records are reported and the others are sent.\n"
      "With --transactional-id, one refused record aborts them all.\n"
      "\n"
      "Examples: printf 'a:1\\nb:2\\n' | barnabas produce orders -K :\n"
      "          barnabas produce customers customers.csv -f csv --key-column "
      "id\n"
      "          barnabas consume a -o start -e -f json | barnabas produce b "
      "-f json";
  command.writes = Writes{.dry_run = true};
  AddRecordFlags(flags.get(), &command.flags);
  AddCsvFlags(&flags->csv, &command.flags);
  AddEncodeFlags(&flags->encode, &command.flags);
  AddDeliveryFlags(flags.get(), &command.flags);
  command.arguments = {
      {.name = "TOPIC",
       .help = "The topic.",
       .set = SetText(&flags->topic),
       .completes = CompletionKind::kTopic},
      {.name = "FILE",
       .help = "Read these files instead of stdin; - is stdin.",
       .min = 0,
       .max = -1,
       .set = AddText(&flags->files),
       .completes = CompletionKind::kFile}};
  command.run = [flags](Session& session) {
    return WithProducerHint(Produce(session, *flags), flags->topic,
                            flags->transactional_id);
  };
  return command;
}

}  // namespace barnabas::cli
