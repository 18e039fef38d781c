// ConsumeRun: reads a topic as fast as possible and accesses every record.
//
// Used by `bench consume` and for --verify. The call blocks. An error of a
// partition ends the run. A run without partitions, or of an empty topic,
// returns zeros at once.
#ifndef BARNABAS_TOOLS_CLI_BENCH_CONSUME_RUN_H_
#define BARNABAS_TOOLS_CLI_BENCH_CONSUME_RUN_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/consumer/consumer.h"
#include "storage/env/clock.h"
#include "tools/cli/bench/record_verifier.h"
#include "tools/cli/bench/run_control.h"

namespace barnabas::cli {

struct ConsumeLoad {
  client::ConsumerOptions consumer;
  std::string topic;
  // The partitions and their start positions.
  std::vector<std::pair<int32_t, client::StartAt>> partitions;
  // Number of records; 0 reads to the end of every partition.
  int64_t records = 0;
  // Longest wait for the next record.
  absl::Duration patience = absl::Seconds(30);
  uint64_t run = 1;
  RecordVerifier* ledger = nullptr;
  // Its progress counts the records read.
  RunControl oversight;
};

// Returns partitions 0 to `count` - 1 with the same start position.
std::vector<std::pair<int32_t, client::StartAt>> AllPartitions(
    int32_t count, client::StartAt from);

struct ConsumeReport {
  int64_t records = 0;
  int64_t bytes = 0;
  // Time from the assignment to the last record.
  absl::Duration elapsed;
  // Time to the first record.
  absl::Duration first;
  // Prevents the compiler from removing the access to the records.
  uint64_t touched = 0;

  // Counts and accesses every record of a batch.
  void Add(const client::ConsumedRecords& batch);
};

// Returns the present ends of `count` partitions as start positions.
absl::StatusOr<std::vector<std::pair<int32_t, client::StartAt>>> EndsOf(
    const client::ConsumerOptions& options, const std::string& topic,
    int32_t count);

absl::StatusOr<ConsumeReport> RunConsume(const env::Clock* clock,
                                         const ConsumeLoad& load);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_BENCH_CONSUME_RUN_H_
