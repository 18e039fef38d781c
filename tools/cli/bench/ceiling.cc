#include <sys/resource.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/record/compression.h"
#include "tools/cli/bench/ceiling_run.h"
#include "tools/cli/bench/commands.h"
#include "tools/cli/bench/results.h"
#include "tools/cli/ceiling/ceiling_files.h"
#include "tools/cli/ceiling/ceiling_process.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

constexpr int64_t kCeilingRoundTrips = 5000;
constexpr int64_t kCeilingRecords = 5000000;
constexpr double kPacedCeilingSeconds = 10;
constexpr int64_t kCeilingReplicasMax = 9;

struct CeilingBenchFlags {
  CeilingRunOptions beside;
  RecordShape shape;
  ResultFiles files;
  std::string flush = "os";
  std::string work;
  std::optional<int64_t> records;
  double rate = 0;
};

// Returns the processor time of all child processes that have ended.
absl::Duration EndedChildrenTime() {
  rusage usage = {};
  // It fails only for invalid arguments.
  getrusage(RUSAGE_CHILDREN, &usage);
  return absl::DurationFromTimeval(usage.ru_utime) +
         absl::DurationFromTimeval(usage.ru_stime);
}

absl::Status RunPacedCeiling(Session& session, const CeilingBenchFlags& flags,
                             const CeilingRunOptions& options) {
  if (!flags.work.empty() && flags.work != "produce") {
    return UsageError("--rate measures only produce", "omit --work");
  }
  const int64_t records = flags.records.value_or(static_cast<int64_t>(
      std::min<double>(kCeilingRecords, flags.rate * kPacedCeilingSeconds)));
  const absl::Duration earlier = EndedChildrenTime();
  ASSIGN_OR_RETURN(auto servers, CeilingRun::Start(options));
  BenchResult result;
  ASSIGN_OR_RETURN(result.run, servers->ProducePaced(&session.clock(), records,
                                                     flags.rate, flags.shape));
  servers.reset();
  result.run.server_cores =
      absl::FDivDuration(EndedChildrenTime() - earlier, result.run.elapsed);
  return ShowResult(session, result, flags.files);
}

absl::Status RunCeilingBench(Session& session, const CeilingBenchFlags& flags) {
  RETURN_IF_ERROR(CheckCeilingDirectory(flags.beside.directory));
  RETURN_IF_ERROR(CheckFiles(flags.files));
  CeilingRunOptions options = flags.beside;
  options.sync = flags.flush == "disk";
  if (flags.rate > 0) return RunPacedCeiling(session, flags, options);
  const int64_t records = flags.records.value_or(kCeilingRecords);
  ASSIGN_OR_RETURN(const auto beside, CeilingRun::Start(options));
  BenchResult result;
  ASSIGN_OR_RETURN(result.run, beside->Produce(records, flags.shape));
  if (flags.work != "produce") {
    ASSIGN_OR_RETURN(Figures fetch, beside->Fetch(records, flags.shape));
    result.ceilings.push_back(std::move(fetch));
  }
  if (flags.work.empty() || flags.work == "all") {
    ASSIGN_OR_RETURN(Figures there_and_back,
                     beside->RoundTrip(kCeilingRoundTrips, flags.shape.bytes));
    result.ceilings.push_back(std::move(there_and_back));
  }
  return ShowResult(session, result, flags.files);
}

struct ServerFlags {
  std::string directory;
  std::string flush = "os";
  int64_t files = 1;
  std::vector<std::string> followers;
};

}  // namespace

Command BenchCeiling() {
  auto flags = std::make_shared<CeilingBenchFlags>();
  Command command{
      .name = "ceiling",
      .summary = "Measure the limits of gRPC and the disk on this machine"};
  command.details =
      "Sends raw streams to a process that only computes checksums and writes "
      "or reads\n"
      "files. Needs no cluster. Example: barnabas bench ceiling --size 1KiB "
      "--flush disk";
  command.flags = {
      {.names = "--records",
       .value = "N",
       .help = "Transfer as many bytes as N records have; default 5000000, or "
               "at most 10 s with --rate.",
       .set = SetInteger(&flags->records, 1, INT64_MAX / kBatchBytesMax)},
      {.names = "--size",
       .value = "SIZE",
       .help = "Size of a value; default 100.",
       .set = SetSize(&flags->shape.bytes, 1, kBatchBytesMax / 2)},
      {.names = "--rate",
       .value = "N",
       .help = "Produce N records per second, and measure the latency from "
               "when each was due.",
       .set = SetRate(&flags->rate)},
      {.names = "--replicas",
       .value = "N",
       .help = "Number of processes that store each message; default 1.",
       .set = SetInteger(&flags->beside.replicas, 1, kCeilingReplicasMax)},
      {.names = "--message",
       .value = "SIZE",
       .help = "Size of a message; default 1MiB.",
       .set = SetSize(&flags->beside.message_bytes, 64, kBatchBytesMax)},
      {.names = "--window",
       .value = "SIZE",
       .help = "Limit of unacknowledged bytes; default 4MiB.",
       .set = SetSize(&flags->beside.window_bytes, 64, INT64_MAX)},
      {.names = "--flush",
       .value = "os|disk",
       .help = "Acknowledge after the write (os, default) or after the sync "
               "(disk).",
       .set = SetChoice(&flags->flush, {"os", "disk"})},
      {.names = "--files",
       .value = "N",
       .help = "Number of files that are written in turn, like partitions; "
               "default 1.",
       .set =
           SetInteger(&flags->beside.file_count, 1, CeilingFiles::kFilesMax)},
      {.names = "--work",
       .value = "produce|fetch|all",
       .help =
           "Measure produce; produce and fetch; or also round trips (default).",
       .set = SetChoice(&flags->work, {"produce", "fetch", "all"})},
      {.names = "--dir",
       .value = "DIR",
       .help = "Directory for the files; default: on the disk that dev uses.",
       .set = SetText(&flags->beside.directory)},
  };
  AddResultFlags(&flags->files, &command.flags);
  command.writes = Writes{.repeat = true};
  command.run = [flags](Session& session) {
    return RunCeilingBench(session, *flags);
  };
  return command;
}

Command BenchCeilingServer() {
  auto flags = std::make_shared<ServerFlags>();
  // Commands without a summary are not shown in the help.
  Command command{.name = "ceiling-server"};
  command.flags = {
      {.names = "--dir", .value = "DIR", .set = SetText(&flags->directory)},
      {.names = "--follower",
       .value = "HOST:PORT",
       .set = AddText(&flags->followers)},
      {.names = "--files",
       .value = "N",
       .set = SetInteger(&flags->files, 1, CeilingFiles::kFilesMax)},
      {.names = "--flush",
       .value = "os|disk",
       .set = SetChoice(&flags->flush, {"os", "disk"})}};
  command.run = [flags](Session&) {
    if (flags->directory.empty()) return UsageError("--dir is missing");
    return ServeCeiling({.program = {},
                         .directory = flags->directory,
                         .file_count = flags->files,
                         .sync = flags->flush == "disk",
                         .followers = flags->followers});
  };
  return command;
}

}  // namespace barnabas::cli
