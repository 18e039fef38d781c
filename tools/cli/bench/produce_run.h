// ProduceRun: sends records at a given rate or as fast as possible, for `bench
// produce`.
//
// There are one or more producers, each with its own thread. The call blocks.
// Errors: those of Create, Send and Flush. Failed records are counted, and the
// first error is kept. A verified run stops at an error of Send or Flush, and
// reports it in the same way.
#ifndef BARNABAS_TOOLS_CLI_BENCH_PRODUCE_RUN_H_
#define BARNABAS_TOOLS_CLI_BENCH_PRODUCE_RUN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/producer/producer.h"
#include "storage/env/clock.h"
#include "storage/env/histogram.h"
#include "tools/cli/bench/pause_meter.h"
#include "tools/cli/bench/record_verifier.h"
#include "tools/cli/bench/run_control.h"

namespace barnabas::cli {

// How records are distributed over partitions.
enum class Spread {
  // The sender selects all partitions in turn, for several records each.
  kEven,
  // By the hash of a key.
  kKeys,
  // The producer selects them (sticky).
  kSticky,
};

struct ProduceLoad {
  client::ProducerOptions producer;
  std::string topic;
  int32_t partitions = 1;
  Spread spread = Spread::kEven;
  // Number of different keys with Spread::kKeys.
  int64_t keys = 10000;
  // Stops after this number of records or this time, whichever comes first. 0
  // for no limit.
  int64_t records = 0;
  absl::Duration duration = absl::ZeroDuration();
  int64_t record_bytes = 100;
  // Values to send in turn instead of generated ones. Not empty.
  const std::vector<std::string>* values = nullptr;
  // Records per second of all clients; 0 for as fast as possible.
  double rate = 0;
  int32_t clients = 1;
  // Latency is measured for every n-th record. 1 uses a callback for each
  // record.
  int64_t latency_every = 100;
  // Records in one call of the producer. Above 1, it uses SendMany.
  int64_t per_call = 1;
  uint64_t run = 1;
  // Set if the run is verified. latency_every is then 1.
  RecordVerifier* ledger = nullptr;
  // May be set together with `ledger`.
  PauseMeter* pauses = nullptr;
  // Its progress counts acknowledged records.
  RunControl oversight;
};

struct ProduceReport {
  int64_t records = 0;
  int64_t failed = 0;
  // Size of the values of acknowledged records.
  int64_t bytes = 0;
  // Time from the first Send to the last acknowledgement.
  absl::Duration elapsed;
  env::HistogramSnapshot latency_ns;
  // The first error of a record, or OK.
  absl::Status first_failure;
  // The error that ended a verified run early, or OK.
  absl::Status aborted;
};

absl::StatusOr<ProduceReport> RunProduce(const env::Clock* clock,
                                         const ProduceLoad& load);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_BENCH_PRODUCE_RUN_H_
