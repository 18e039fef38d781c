// Figures: the results of a run, in all output formats.
//
// These are a line as printed by Kafka's producer-perf-test, a table, a tree
// for -o json, a row of a CSV file, and the latency distribution in
// HdrHistogram's text format. MB are 10^6 bytes. Columns for latencies are left
// out if there are none.
#ifndef BARNABAS_TOOLS_CLI_BENCH_FIGURES_H_
#define BARNABAS_TOOLS_CLI_BENCH_FIGURES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "storage/env/histogram.h"
#include "tools/cli/bench/group_verifier.h"
#include "tools/cli/bench/pause_meter.h"
#include "tools/cli/bench/record_verifier.h"
#include "tools/cli/output/document.h"

namespace barnabas::cli {

// The result of a run or ceiling.
struct Figures {
  // "produce", "consume", "e2e", "queue", "ceiling produce"; "commit", whose
  // records are offsets; or "txn", whose records are transactions.
  std::string work = {};
  int64_t records = 0;
  int64_t failed = 0;
  int64_t bytes = 0;
  absl::Duration elapsed = {};
  // Empty if latencies were not measured.
  env::HistogramSnapshot latency_ns = {};
  // For a consumer, the time to the first record.
  std::optional<absl::Duration> first = {};
  // For a paced ceiling, the processor time of its servers for each second.
  std::optional<double> server_cores = {};

  double RecordsPerSecond() const;
  double MegabytesPerSecond() const;
};

// The result of a run and the one to compare it with.
struct BenchResult {
  Figures run = {};
  std::vector<Figures> ceilings = {};
  // run / ceiling in records per second. Absent without a ceiling.
  std::optional<double> ratio = {};
  // Smallest and largest ratio of all rounds, and the number of rounds.
  std::optional<std::pair<double, double>> ratio_range = {};
  int64_t rounds = 1;
  std::optional<Verdict> verdict = {};
  std::optional<GroupVerdict> group_verdict = {};
  // For a verified run of producers: its pauses, and the first error of a
  // record.
  std::optional<PauseReport> pauses = {};
  absl::Status first_error = {};
};

// For example "5000000 records sent, 812000.3 records/sec (81.20 MB/sec), ...".
std::string LineOf(const Figures& figures);
Document DocumentOf(const BenchResult& result);

std::string CsvHeader();
std::string CsvLineOf(const Figures& figures);

// Returns the percentile distribution in milliseconds, in HdrHistogram's
// format.
std::string DistributionOf(const env::HistogramSnapshot& latency_ns);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_BENCH_FIGURES_H_
