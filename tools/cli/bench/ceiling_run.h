// CeilingRun: measures the ceiling, which is the throughput that gRPC and the
// disk permit, together with a benchmark run.
//
// It starts the ceiling's server in its own process and transfers as many bytes
// as the run, in messages of the same size. The result of the run can then be
// given as a part of the ceiling. All calls block. Errors: those of
// CeilingProcess and of the streams.
#ifndef BARNABAS_TOOLS_CLI_BENCH_CEILING_RUN_H_
#define BARNABAS_TOOLS_CLI_BENCH_CEILING_RUN_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/env/clock.h"
#include "storage/record/batch_header.h"
#include "tools/cli/bench/figures.h"
#include "tools/cli/ceiling/ceiling_process.h"

namespace barnabas::cli {

// Size and compression of a run's records.
struct RecordShape {
  int64_t bytes = 100;
  int64_t key_bytes = 0;
  record::Codec codec = record::Codec::kNone;
};

// Returns the size of such a record in a full batch.
double BatchBytesPerRecord(const RecordShape& shape);

struct CeilingRunOptions {
  // Directory for the files; that of `dev` if empty.
  std::string directory;
  // Number of files, equal to the number of partitions of the run.
  int64_t file_count = 1;
  bool sync = false;
  // Number of servers. The first one passes each message on to the others.
  int64_t replicas = 1;
  int64_t message_bytes = 1024 * 1024;
  int64_t window_bytes = 4 * 1024 * 1024;
};

// Checks the value of --dir. Call it before the first measurement.
absl::Status CheckCeilingDirectory(const std::string& directory);

class CeilingRun {
 public:
  static absl::StatusOr<std::unique_ptr<CeilingRun>> Start(
      const CeilingRunOptions& options);

  // Writes all dirty pages to disk. Call it before each measurement, so that
  // earlier ones do not affect it.
  static void Settle();

  absl::StatusOr<Figures> Produce(int64_t records, const RecordShape& shape);
  // Sends `rate` records a second, and measures the time from when each record
  // was due until its acknowledgement.
  absl::StatusOr<Figures> ProducePaced(const env::Clock* clock, int64_t records,
                                       double rate, const RecordShape& shape);
  // Reads what Produce has written.
  absl::StatusOr<Figures> Fetch(int64_t records, const RecordShape& shape);
  // Measures `count` round trips of messages with `bytes` bytes, one at a time.
  absl::StatusOr<Figures> RoundTrip(int64_t count, int64_t bytes);

 private:
  CeilingRun(CeilingRunOptions options,
             std::vector<std::unique_ptr<CeilingProcess>> followers,
             std::unique_ptr<CeilingProcess> process);

  const CeilingRunOptions options_;
  const std::vector<std::unique_ptr<CeilingProcess>> followers_;
  const std::unique_ptr<CeilingProcess> process_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_BENCH_CEILING_RUN_H_
