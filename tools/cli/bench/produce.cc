#include <algorithm>
#include <fstream>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/env/random.h"
#include "tools/cli/bench/ceiling_run.h"
#include "tools/cli/bench/commands.h"
#include "tools/cli/bench/consume_run.h"
#include "tools/cli/bench/payload.h"
#include "tools/cli/bench/produce_run.h"
#include "tools/cli/bench/results.h"
#include "tools/cli/bench/rounds.h"
#include "tools/cli/bench/topic_flags.h"
#include "tools/cli/bench/watch.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

constexpr int64_t kRecordsUsual = 1000000;
// A verified run stores one byte per record.
constexpr int64_t kVerifiedMax = int64_t{1} << 30;
constexpr size_t kKeyBytes = 8;

struct ProduceBenchFlags {
  TopicFlags topic;
  ProduceLoad load;
  ResultFiles files;
  CeilingRunOptions beside;
  std::string payload_file;
  std::optional<int64_t> keys;
  std::optional<int64_t> per_call;
  bool sticky = false;
  bool callbacks = false;
  bool verify = false;
  bool ceiling = false;
  int64_t rounds = 1;
};

using Places = std::vector<std::pair<int32_t, client::StartAt>>;

absl::Status CheckProduceFlags(const ProduceBenchFlags& flags) {
  if (flags.verify && !flags.payload_file.empty()) {
    return UsageError("--verify and --payload exclude each other",
                      "omit one of them");
  }
  if (flags.verify &&
      flags.load.record_bytes < static_cast<int64_t>(kPayloadBytesMin)) {
    return UsageError(absl::StrCat("records of ", flags.load.record_bytes,
                                   " bytes are too small to be distinguished"),
                      absl::StrCat("--size ", kPayloadBytesMin, " or more"));
  }
  if (flags.keys.has_value() && flags.sticky) {
    return UsageError("--keys and --sticky exclude each other");
  }
  if (flags.verify && flags.rounds > 1) {
    return UsageError("--verify supports only one round", "omit --rounds");
  }
  RETURN_IF_ERROR(CheckCeilingDirectory(flags.beside.directory));
  return CheckFiles(flags.files);
}

absl::StatusOr<std::vector<std::string>> ReadValues(const std::string& path) {
  std::ifstream file(path);
  std::vector<std::string> values;
  std::string line;
  while (std::getline(file, line)) values.push_back(line);
  if (values.empty()) {
    return UsageError(absl::StrCat("no lines could be read from ", path),
                      "write one value per line");
  }
  return values;
}

// Returns the load according to the flags, with defaults for the others.
ProduceLoad LoadOf(const ProduceBenchFlags& flags, int32_t partitions) {
  ProduceLoad load = flags.load;
  load.topic = flags.topic.topic;
  load.partitions = partitions;
  load.run = env::RandomSeed();
  if (load.records == 0 && load.duration == absl::ZeroDuration()) {
    load.records = kRecordsUsual;
  }
  if (flags.verify && load.records == 0) {
    // With a rate, the run sends about rate x duration records.
    load.records = load.rate > 0 ? static_cast<int64_t>(std::clamp(
                                       2.0 * static_cast<double>(load.rate) *
                                           absl::ToDoubleSeconds(load.duration),
                                       static_cast<double>(kRecordsUsual),
                                       static_cast<double>(kVerifiedMax)))
                                 : kVerifiedMax;
  }
  if (flags.keys.has_value()) {
    load.spread = Spread::kKeys;
    load.keys = *flags.keys;
  } else if (flags.sticky) {
    load.spread = Spread::kSticky;
  }
  // With a given rate, measure every record. Otherwise measure few, so that
  // this does not reduce the throughput.
  load.latency_every = flags.callbacks || load.rate > 0 ? 1 : 100;
  load.per_call = flags.per_call.value_or(load.latency_every == 1 ? 1 : 16);
  if (load.producer.acks == client::Acks::kNone) {
    load.producer.idempotence = false;
  }
  return load;
}

// Reads all records from `begin` on and passes them to the ledger.
absl::Status ReadBack(Session& session, const ProduceLoad& load,
                      const Places& begin, RecordVerifier* ledger,
                      int64_t expected) {
  Watch watch(&session, "reading back", expected);
  ConsumeLoad reading;
  reading.consumer.client = load.producer.client;
  reading.topic = load.topic;
  reading.partitions = begin;
  reading.run = load.run;
  reading.ledger = ledger;
  // A signal must not end the reading: unread records would count as lost.
  reading.oversight.progress = watch.oversight().progress;
  return RunConsume(&session.clock(), reading).status();
}

absl::StatusOr<ProduceReport> ProduceWatched(Session& session,
                                             ProduceLoad* load) {
  const bool timed = load->duration > absl::ZeroDuration();
  Watch watch(&session, "producing", timed ? 0 : load->records);
  load->oversight = watch.oversight();
  return RunProduce(&session.clock(), *load);
}

absl::StatusOr<Figures> ProduceCeilingOf(const env::Clock* clock,
                                         const ProduceBenchFlags& flags,
                                         const ProduceLoad& load,
                                         const Figures& run) {
  RecordShape shape;
  shape.bytes =
      run.records > 0 ? run.bytes / run.records : flags.load.record_bytes;
  shape.codec = flags.load.producer.compression;
  if (flags.keys.has_value()) shape.key_bytes = kKeyBytes;
  CeilingRunOptions options = flags.beside;
  options.sync = flags.topic.flush == "disk";
  options.file_count = load.partitions;
  // Uses messages of the same size as the producer.
  options.message_bytes = flags.load.producer.max_request_bytes;
  options.window_bytes =
      std::max(options.window_bytes, 4 * options.message_bytes);
  ASSIGN_OR_RETURN(const auto beside, CeilingRun::Start(options));
  if (load.rate > 0)
    return beside->ProducePaced(clock, run.records, load.rate, shape);
  return beside->Produce(run.records, shape);
}

Figures FiguresOf(const ProduceReport& report) {
  return {.work = "produce",
          .records = report.records,
          .failed = report.failed,
          .bytes = report.bytes,
          .elapsed = report.elapsed,
          .latency_ns = report.latency_ns};
}

// The results of all rounds.
struct ProduceOutcome {
  BenchResult result;
  // The first failed delivery.
  absl::Status failure;
  absl::Status aborted;
};

absl::StatusOr<ProduceOutcome> RunRounds(Session& session,
                                         const ProduceBenchFlags& flags,
                                         ProduceLoad* load) {
  ProduceOutcome outcome;
  std::vector<Round> rounds;
  for (int64_t i = 0; i < flags.rounds; ++i) {
    if (flags.ceiling) CeilingRun::Settle();
    ASSIGN_OR_RETURN(const ProduceReport report, ProduceWatched(session, load));
    if (outcome.failure.ok()) outcome.failure = report.first_failure;
    outcome.aborted.Update(report.aborted);
    Round round{.run = FiguresOf(report)};
    if (flags.ceiling) {
      ASSIGN_OR_RETURN(round.ceiling, ProduceCeilingOf(&session.clock(), flags,
                                                       *load, round.run));
    }
    rounds.push_back(std::move(round));
  }
  outcome.result = MiddleOf(std::move(rounds));
  return outcome;
}

absl::Status RunProduceBench(Session& session, const ProduceBenchFlags& flags) {
  RETURN_IF_ERROR(CheckProduceFlags(flags));
  ASSIGN_OR_RETURN(const int32_t partitions,
                   PrepareTopic(session, flags.topic));
  ProduceLoad load = LoadOf(flags, partitions);
  ASSIGN_OR_RETURN(load.producer.client, ClientOptionsFor(session));
  std::vector<std::string> values;
  if (!flags.payload_file.empty()) {
    ASSIGN_OR_RETURN(values, ReadValues(flags.payload_file));
    load.values = &values;
  }
  std::unique_ptr<RecordVerifier> ledger;
  Places begin;
  PauseMeter pauses(session.clock().Wall() - session.clock().Monotonic());
  if (flags.verify) {
    client::ConsumerOptions reader;
    reader.client = load.producer.client;
    ASSIGN_OR_RETURN(begin, EndsOf(reader, load.topic, partitions));
    ledger = std::make_unique<RecordVerifier>(load.records, load.clients);
    load.ledger = ledger.get();
    load.pauses = &pauses;
  }
  ASSIGN_OR_RETURN(ProduceOutcome outcome, RunRounds(session, flags, &load));
  if (flags.verify) {
    RETURN_IF_ERROR(ReadBack(session, load, begin, ledger.get(),
                             outcome.result.run.records));
    outcome.result.verdict = ledger->Judge();
    outcome.result.pauses = pauses.Report();
    outcome.result.first_error = outcome.failure;
  }
  if (flags.ceiling && load.rate > 0) {
    session.PrintLine(absl::StrCat(
        "the ceiling has one replica, ",
        flags.topic.flush == "disk" ? "with" : "without",
        " syncs; barnabas bench ceiling takes --replicas and --flush"));
  }
  RETURN_IF_ERROR(ShowResult(session, outcome.result, flags.files));
  // The verdict already includes failed records.
  return flags.verify ? outcome.aborted : outcome.failure;
}

void AddProduceLoadFlags(ProduceBenchFlags* flags, std::vector<Flag>* table) {
  ProduceLoad* load = &flags->load;
  table->push_back(
      {.names = "--records",
       .value = "N",
       .help = "Number of records; default 1000000 without --duration.",
       .set = SetInteger(&load->records, 1, kVerifiedMax * 64)});
  table->push_back(
      {.names = "--size",
       .value = "SIZE",
       .help = "Size of a value; default 100.",
       .set = SetSize(&load->record_bytes, 1, kBatchBytesMax / 2)});
  table->push_back({.names = "--rate",
                    .value = "N",
                    .help = "Records per second; default: no limit. Latency "
                            "counts from when a record was due.",
                    .set = SetRate(&load->rate)});
  table->push_back({.names = "--duration",
                    .value = "TIME",
                    .help = "Stop after this time.",
                    .set = SetDuration(&load->duration)});
  table->push_back({.names = "--payload",
                    .value = "FILE",
                    .help = "Send the lines of this file in turn.",
                    .set = SetText(&flags->payload_file)});
  table->push_back({.names = "--keys",
                    .value = "N",
                    .help = "Number of different keys; default: no keys.",
                    .set = SetInteger(&flags->keys, 1, 1000000000)});
  table->push_back({.names = "--sticky",
                    .help = "Let the producer choose partitions; default: "
                            "each in turn.",
                    .set = SetSwitch(&flags->sticky)});
  table->push_back({.names = "--callbacks",
                    .help = "Use a callback and measure the latency for each "
                            "record; default: every 100th.",
                    .set = SetSwitch(&flags->callbacks)});
  table->push_back({.names = "--per-call",
                    .value = "N",
                    .help = "Records in one call of the client library; "
                            "default 16, or 1 with --rate or --callbacks.",
                    .set = SetInteger(&flags->per_call, 1, 256)});
}

}  // namespace

Command BenchProduce() {
  auto flags = std::make_shared<ProduceBenchFlags>();
  Command command{.name = "produce",
                  .summary = "Measure how fast records can be sent"};
  command.details =
      "SIGINT or SIGTERM ends the sending; --verify then still checks all\n"
      "records. It also reports errors and the longest pause between the\n"
      "acknowledgements of a partition. A later signal ends the command.\n\n"
      "Example: barnabas bench produce speed --create --partitions 6 "
      "--flush os\n  --acks leader --records 10000000 --ceiling";
  command.writes = Writes{};
  AddTopicFlags(&flags->topic, &command);
  AddProduceLoadFlags(flags.get(), &command.flags);
  command.flags.push_back(
      {.names = "--clients",
       .value = "N",
       .help = "Number of producers; default 1.",
       .set = [load = &flags->load](const std::string& text) -> absl::Status {
         ASSIGN_OR_RETURN(const int64_t count, ParseInteger(text, 1, 1000));
         load->clients = static_cast<int32_t>(count);
         return absl::OkStatus();
       }});
  AddSendFlags(&flags->load.producer, &command.flags);
  command.flags.push_back({.names = "--verify",
                           .help = "Read all records and check that each "
                                   "acknowledged one exists once and in order.",
                           .set = SetSwitch(&flags->verify)});
  command.flags.push_back({.names = "--ceiling",
                           .help =
                               "Also measure the limit of gRPC and the disk "
                               "(with syncs if --flush is disk).",
                           .set = SetSwitch(&flags->ceiling)});
  command.flags.push_back(RoundsFlag(&flags->rounds));
  command.flags.push_back({.names = "--dir",
                           .value = "DIR",
                           .help = "Directory for the files of --ceiling.",
                           .set = SetText(&flags->beside.directory)});
  AddResultFlags(&flags->files, &command.flags);
  command.run = [flags](Session& session) {
    return RunProduceBench(session, *flags);
  };
  return command;
}

}  // namespace barnabas::cli
