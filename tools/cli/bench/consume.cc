#include <algorithm>
#include <memory>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "tools/cli/bench/ceiling_run.h"
#include "tools/cli/bench/commands.h"
#include "tools/cli/bench/consume_run.h"
#include "tools/cli/bench/groups.h"
#include "tools/cli/bench/results.h"
#include "tools/cli/bench/rounds.h"
#include "tools/cli/bench/topic_flags.h"
#include "tools/cli/bench/watch.h"
#include "tools/cli/formats/offset_spec.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

struct ConsumeBenchFlags {
  TopicFlags topic;
  ConsumeLoad load;
  GroupLoad group;
  ResultFiles files;
  CeilingRunOptions beside;
  std::string from = "start";
  int64_t clients = 1;
  bool no_crc = false;
  bool ceiling = false;
  int64_t rounds = 1;
};

absl::StatusOr<client::StartAt> PlaceOf(const Session& session,
                                        const std::string& text) {
  ASSIGN_OR_RETURN(const OffsetPoint point,
                   ParseOffsetPoint(text, session.clock().Wall()));
  switch (point.kind) {
    case OffsetPoint::Kind::kStart:
      return client::StartAt::Start();
    case OffsetPoint::Kind::kEnd:
      return client::StartAt::End();
    case OffsetPoint::Kind::kOffset:
      return client::StartAt::Offset(point.value);
    case OffsetPoint::Kind::kTime:
      return client::StartAt::Time(point.value);
    case OffsetPoint::Kind::kBeforeEnd:
      return client::StartAt::Last(point.value);
    case OffsetPoint::Kind::kAfterStart:
      break;
  }
  return UsageError(absl::StrCat("--from ", text, " is not a position"),
                    "start, end, an offset or @TIME");
}

// Each consumer has its own partitions and its share of --records.
absl::StatusOr<ConsumeReport> RunAll(Session& session, const ConsumeLoad& load,
                                     size_t clients) {
  std::vector<ConsumeLoad> loads(clients, load);
  for (size_t i = 0; i < clients; ++i) {
    loads[i].partitions.clear();
    for (size_t p = i; p < load.partitions.size(); p += clients) {
      loads[i].partitions.push_back(load.partitions[p]);
    }
    loads[i].records = load.records / static_cast<int64_t>(clients);
    if (i > 0) loads[i].oversight.progress = nullptr;
  }
  std::vector<absl::StatusOr<ConsumeReport>> reports(clients, ConsumeReport());
  std::vector<std::thread> threads;
  for (size_t i = 0; i < clients; ++i) {
    threads.emplace_back([&reports, &loads, &session, i] {
      reports[i] = RunConsume(&session.clock(), loads[i]);
    });
  }
  for (std::thread& thread : threads) thread.join();
  ConsumeReport all;
  for (const absl::StatusOr<ConsumeReport>& report : reports) {
    RETURN_IF_ERROR(report.status());
    all.records += report->records;
    all.bytes += report->bytes;
    all.elapsed = std::max(all.elapsed, report->elapsed);
    all.first = std::max(all.first, report->first);
  }
  return all;
}

absl::StatusOr<Figures> CeilingOf(const ConsumeBenchFlags& flags,
                                  const ConsumeLoad& load, const Figures& run) {
  RecordShape shape;
  shape.bytes = run.bytes / run.records;
  CeilingRunOptions options = flags.beside;
  options.file_count = static_cast<int64_t>(load.partitions.size());
  options.message_bytes = load.consumer.frame_bytes;
  options.window_bytes =
      std::max(options.window_bytes, 4 * options.message_bytes);
  ASSIGN_OR_RETURN(const auto beside, CeilingRun::Start(options));
  RETURN_IF_ERROR(beside->Produce(run.records, shape).status());
  return beside->Fetch(run.records, shape);
}

absl::StatusOr<Figures> RunWatched(Session& session, ConsumeLoad load,
                                   size_t clients) {
  Watch watch(&session, "consuming", load.records);
  load.oversight = watch.oversight();
  ASSIGN_OR_RETURN(const ConsumeReport report, RunAll(session, load, clients));
  return Figures{.work = "consume",
                 .records = report.records,
                 .bytes = report.bytes,
                 .elapsed = report.elapsed,
                 .latency_ns = {},
                 .first = report.first};
}

absl::Status CheckFlags(const ConsumeBenchFlags& flags) {
  if (!flags.group.group.empty()) {
    if (!flags.ceiling && flags.rounds == 1) return absl::OkStatus();
    return UsageError("a group reads its records only once",
                      "omit --rounds and --ceiling");
  }
  if (flags.group.verify || flags.group.duration.has_value()) {
    return UsageError("--verify and --duration are for groups", "add -g GROUP");
  }
  return flags.topic.topic.empty() ? UsageError("TOPIC is missing")
                                   : absl::OkStatus();
}

absl::Status RunConsumeBench(Session& session, ConsumeBenchFlags flags) {
  RETURN_IF_ERROR(CheckFlags(flags));
  if (flags.topic.topic.empty()) {
    ASSIGN_OR_RETURN(flags.topic.topic,
                     TopicOfGroup(session, flags.group.group));
  }
  RETURN_IF_ERROR(CheckCeilingDirectory(flags.beside.directory));
  RETURN_IF_ERROR(CheckFiles(flags.files));
  ASSIGN_OR_RETURN(const client::StartAt from, PlaceOf(session, flags.from));
  ASSIGN_OR_RETURN(const int32_t partitions,
                   PrepareTopic(session, flags.topic));
  ConsumeLoad load = flags.load;
  load.topic = flags.topic.topic;
  load.partitions = AllPartitions(partitions, from);
  load.consumer.check_crc = !flags.no_crc;
  ASSIGN_OR_RETURN(load.consumer.client, ClientOptionsFor(session));
  const auto clients =
      static_cast<size_t>(std::min<int64_t>(flags.clients, partitions));
  if (!flags.group.group.empty()) {
    ASSIGN_OR_RETURN(const BenchResult result,
                     RunGroup(session, flags.group, load, clients));
    return ShowResult(session, result, flags.files);
  }
  std::vector<Round> rounds;
  for (int64_t i = 0; i < flags.rounds; ++i) {
    if (flags.ceiling) CeilingRun::Settle();
    ASSIGN_OR_RETURN(Figures run, RunWatched(session, load, clients));
    Round round{.run = std::move(run)};
    if (flags.ceiling && round.run.records > 0) {
      ASSIGN_OR_RETURN(round.ceiling, CeilingOf(flags, load, round.run));
    }
    rounds.push_back(std::move(round));
  }
  return ShowResult(session, MiddleOf(std::move(rounds)), flags.files);
}

void AddLoadFlags(ConsumeBenchFlags* flags, std::vector<Flag>* table) {
  ConsumeLoad* load = &flags->load;
  table->push_back(
      {.names = "--records",
       .value = "N",
       .help = "Stop after N records; default: at the end of every partition.",
       .set = SetInteger(&load->records, 1, INT64_MAX)});
  table->push_back({.names = "--from",
                    .value = "PLACE",
                    .help = "start (default), end, an offset or @TIME.",
                    .set = SetText(&flags->from)});
  table->push_back(
      {.names = "--clients",
       .value = "N",
       .help = "Number of consumers, which share the partitions; default 1.",
       .set = SetInteger(&flags->clients, 1, 1000)});
  table->push_back(
      {.names = "--prefetch",
       .value = "SIZE",
       .help = "Limit of prefetched data; default 16MiB.",
       .set = SetSize(&load->consumer.prefetch_bytes, 1, INT64_MAX)});
  table->push_back(
      {.names = "--frame",
       .value = "SIZE",
       .help = "Approximate size of a message; default 1MiB.",
       .set = SetSize(&load->consumer.frame_bytes, 1, kMessageBytesMax)});
  table->push_back({.names = "--no-crc",
                    .help = "Do not check checksums.",
                    .set = SetSwitch(&flags->no_crc)});
  table->push_back(
      {.names = "--patience",
       .value = "TIME",
       .help = "Fail if no record arrives for this time; default 30s.",
       .set = SetDuration(&load->patience)});
}

void AddGroupFlags(GroupLoad* group, std::vector<Flag>* table) {
  table->push_back({.names = "-g,--group",
                    .value = "GROUP",
                    .help = "Read and commit as the members of this group.",
                    .set = SetName(&group->group),
                    .completes = CompletionKind::kGroup});
  table->push_back(
      {.names = "--verify",
       .help = "With -g: check that no commit is lost and no offset skipped.",
       .set = SetSwitch(&group->verify)});
  table->push_back(
      {.names = "--duration",
       .value = "TIME",
       .help = "With -g: read for this time instead of to the end.",
       .set = SetDuration(&group->duration)});
}

}  // namespace

Command BenchConsume() {
  auto flags = std::make_shared<ConsumeBenchFlags>();
  Command command{.name = "consume",
                  .summary = "Measure how fast a topic can be read"};
  command.details =
      "Example: barnabas bench consume speed --ceiling\n"
      "Example: barnabas bench consume speed -g test --verify --duration 1m\n"
      "--verify needs a record at every offset, so no compacted topic.";
  AddTopicFlags(&flags->topic, &command);
  command.arguments.front().min = 0;
  command.arguments.front().help =
      "The topic; with -g, by default that of the group.";
  AddLoadFlags(flags.get(), &command.flags);
  AddGroupFlags(&flags->group, &command.flags);
  command.flags.push_back(
      {.names = "--ceiling",
       .help = "Also measure the limit of gRPC and the page cache.",
       .set = SetSwitch(&flags->ceiling)});
  command.flags.push_back(RoundsFlag(&flags->rounds));
  command.flags.push_back({.names = "--dir",
                           .value = "DIR",
                           .help = "Directory for the files of --ceiling.",
                           .set = SetText(&flags->beside.directory)});
  AddResultFlags(&flags->files, &command.flags);
  command.writes = Writes{.repeat = true};
  command.run = [flags](Session& session) {
    return RunConsumeBench(session, *flags);
  };
  return command;
}

}  // namespace barnabas::cli
