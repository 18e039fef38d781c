#include "tools/cli/bench/results.h"

#include <fstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

absl::Status CannotWrite(const std::string& path) {
  return UsageError(absl::StrCat("cannot write ", path),
                    "use a file in a writable directory");
}

absl::Status Append(const std::string& path, const std::string& text) {
  std::ofstream file(path, std::ios::app);
  file << text << std::flush;
  return file ? absl::OkStatus() : CannotWrite(path);
}

absl::Status Replace(const std::string& path, const std::string& text) {
  std::ofstream file(path, std::ios::trunc);
  file << text << std::flush;
  return file ? absl::OkStatus() : CannotWrite(path);
}

bool HasContent(const std::string& path) {
  std::ifstream file(path);
  return file && file.peek() != std::ifstream::traits_type::eof();
}

absl::Status WriteFiles(const BenchResult& result, const ResultFiles& files) {
  if (!files.csv.empty()) {
    std::string rows = HasContent(files.csv) ? "" : CsvHeader();
    rows += CsvLineOf(result.run);
    for (const Figures& ceiling : result.ceilings) rows += CsvLineOf(ceiling);
    RETURN_IF_ERROR(Append(files.csv, rows));
  }
  if (!files.histogram.empty()) {
    RETURN_IF_ERROR(
        Replace(files.histogram, DistributionOf(result.run.latency_ns)));
  }
  return absl::OkStatus();
}

// The default format.
std::string Lines(const BenchResult& result) {
  std::string text = absl::StrCat(LineOf(result.run), "\n");
  for (const Figures& ceiling : result.ceilings) {
    absl::StrAppend(&text, ceiling.work, ": ", LineOf(ceiling), "\n");
  }
  // A ceiling has latencies if both runs had the same, fixed rate.
  const int64_t ceiling_median =
      result.ratio.has_value() && !result.ceilings.empty()
          ? result.ceilings[0].latency_ns.Percentile(0.5)
          : 0;
  if (ceiling_median > 0) {
    absl::StrAppendFormat(
        &text, "%.2f times the median latency of the ceiling\n",
        static_cast<double>(result.run.latency_ns.Percentile(0.5)) /
            static_cast<double>(ceiling_median));
  } else if (result.ratio.has_value()) {
    absl::StrAppendFormat(&text, "%.2f of the ceiling", *result.ratio);
    if (result.rounds > 1 && result.ratio_range.has_value()) {
      absl::StrAppendFormat(&text, " (%.2f to %.2f in %d rounds)",
                            result.ratio_range->first,
                            result.ratio_range->second, result.rounds);
    }
    absl::StrAppend(&text, "\n");
  }
  if (result.verdict.has_value()) {
    absl::StrAppend(&text, result.verdict->ToString());
    if (result.pauses.has_value()) {
      const PartitionPause& longest = result.pauses->longest;
      absl::StrAppendFormat(
          &text, ", %d errors, longest pause %d ms (partition %d)",
          result.run.failed, absl::ToInt64Milliseconds(longest.length),
          longest.partition);
    }
    absl::StrAppend(&text, "\n");
  }
  if (result.group_verdict.has_value()) {
    absl::StrAppend(&text, result.group_verdict->ToString(), "\n");
  }
  return text;
}

}  // namespace

void AddResultFlags(ResultFiles* files, std::vector<Flag>* table) {
  table->push_back({.names = "--csv",
                    .value = "FILE",
                    .help = "Add a row with the figures to this file.",
                    .set = SetText(&files->csv)});
  table->push_back({.names = "--histogram",
                    .value = "FILE",
                    .help = "Write the latency distribution to this file, in "
                            "HdrHistogram's format.",
                    .set = SetText(&files->histogram)});
}

Flag RoundsFlag(int64_t* rounds) {
  return {.names = "--rounds",
          .value = "N",
          .help = "Number of rounds, whose medians are shown; default 1.",
          .set = SetInteger(rounds, 1, 100)};
}

absl::Status CheckFiles(const ResultFiles& files) {
  for (const std::string& path : {files.csv, files.histogram}) {
    if (!path.empty()) RETURN_IF_ERROR(Append(path, ""));
  }
  return absl::OkStatus();
}

absl::Status ShowResult(Session& session, const BenchResult& result,
                        const ResultFiles& files) {
  RETURN_IF_ERROR(WriteFiles(result, files));
  if (!result.first_error.ok()) {
    session.PrintLine(
        absl::StrCat("first error: ", result.first_error.message()));
  }
  const bool lines = session.flags().form.form == Form::kTable;
  if (lines) session.out().Write(Lines(result));
  if (!lines || session.world().terminal.out_is_tty) {
    RETURN_IF_ERROR(session.Print(DocumentOf(result)));
  }
  RETURN_IF_ERROR(session.out().Flush());
  const bool holds = result.verdict.value_or(Verdict()).Holds() &&
                     result.group_verdict.value_or(GroupVerdict()).Holds();
  return holds ? absl::OkStatus()
               : SilentExit(static_cast<int>(ExitCode::kRefused));
}

}  // namespace barnabas::cli
