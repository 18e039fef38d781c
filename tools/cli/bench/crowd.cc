#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "proto/types/status_macros.h"
#include "tools/cli/bench/commands.h"
#include "tools/cli/bench/crowd_run.h"
#include "tools/cli/bench/topic_flags.h"
#include "tools/cli/bench/watch.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

constexpr int64_t kReadersMax = 1000;
constexpr int64_t kPollsMax = 100000;

struct CrowdBenchFlags {
  TopicFlags topic;
  CrowdLoad load;
};

std::string MembersOf(const CrowdLoad& load) {
  return absl::StrCat(load.idle, " idle readers, ", load.slow,
                      " slow readers, ", load.polls, " long polls");
}

Document CrowdDocumentOf(const CrowdLoad& load, const CrowdReport& report) {
  const std::string seconds =
      absl::StrFormat("%.1f", absl::ToDoubleSeconds(report.elapsed));
  Document document;
  document.tree = Tree::Object();
  document.tree.Add("idle", Tree::Number(load.idle))
      .Add("slow", Tree::Number(load.slow))
      .Add("polls", Tree::Number(load.polls))
      .Add("seconds", Tree::Text(seconds))
      .Add("slowRecords", Tree::Number(report.slow_records))
      .Add("answers", Tree::Number(report.answers));
  document.sections = {
      {"",
       {{{"IDLE", true},
         {"SLOW", true},
         {"POLLS", true},
         {"SECONDS", true},
         {"SLOW-RECORDS", true},
         {"ANSWERS", true}},
        {{absl::StrCat(load.idle), absl::StrCat(load.slow),
          absl::StrCat(load.polls), seconds, absl::StrCat(report.slow_records),
          absl::StrCat(report.answers)}}}}};
  return document;
}

absl::Status RunCrowdBench(Session& session, const CrowdBenchFlags& flags) {
  if (flags.load.idle + flags.load.slow + flags.load.polls == 0) {
    return UsageError("no readers were requested",
                      "--idle N, --slow N or --polls N");
  }
  CrowdLoad load = flags.load;
  load.topic = flags.topic.topic;
  ASSIGN_OR_RETURN(load.partitions, PrepareTopic(session, flags.topic));
  ASSIGN_OR_RETURN(load.consumer.client, ClientOptionsFor(session));
  load.on_gathered = [&session, &load] {
    session.PrintLine(absl::StrCat("gathered: ", MembersOf(load)));
  };
  Watch watch(&session, "holding", 0);
  load.oversight = watch.oversight();
  ASSIGN_OR_RETURN(const CrowdReport report, RunCrowd(&session.clock(), load));
  return session.Print(CrowdDocumentOf(load, report));
}

}  // namespace

Command BenchCrowd() {
  auto flags = std::make_shared<CrowdBenchFlags>();
  Command command{
      .name = "crowd",
      .summary = "Keep many readers open that wait, read slowly or poll"};
  command.details =
      "Measure their effect on other clients at the same time. Example:\n"
      "  barnabas bench crowd quiet --idle 100 --polls 1000 --duration 60s &\n"
      "  barnabas bench e2e speed --rate 10000";
  AddTopicFlags(&flags->topic, &command);
  command.flags.push_back(
      {.names = "--idle",
       .value = "N",
       .help = "Number of consumers that wait for new records.",
       .set = SetInteger(&flags->load.idle, 0, kReadersMax)});
  command.flags.push_back(
      {.names = "--slow",
       .value = "N",
       .help = "Number of consumers that read 500 records per second from the "
               "start.",
       .set = SetInteger(&flags->load.slow, 0, kReadersMax)});
  command.flags.push_back(
      {.names = "--polls",
       .value = "N",
       .help = "Number of long polls for new records, sent to the first node; "
               "each is repeated after its response.",
       .set = SetInteger(&flags->load.polls, 0, kPollsMax)});
  command.flags.push_back(
      {.names = "--duration",
       .value = "TIME",
       .help = "Duration after all readers are connected; default 60s.",
       .set = SetDuration(&flags->load.duration)});
  command.writes = Writes{.repeat = true};
  command.run = [flags](Session& session) {
    return RunCrowdBench(session, *flags);
  };
  return command;
}

}  // namespace barnabas::cli
