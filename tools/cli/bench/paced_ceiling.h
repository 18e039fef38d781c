// The client of `bench ceiling --rate`.
//
// It sends a record when it is due. As many messages may be unacknowledged as
// full ones fit into the window. Beyond that, due records wait and then share
// one message. Latency counts from the time at which a record was due, as in
// `bench produce --rate`. The call blocks, and fails with the status of the
// stream.
#ifndef BARNABAS_TOOLS_CLI_BENCH_PACED_CEILING_H_
#define BARNABAS_TOOLS_CLI_BENCH_PACED_CEILING_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "storage/env/clock.h"
#include "tools/cli/bench/figures.h"
#include "tools/cli/ceiling/ceiling_client.h"

namespace barnabas::cli {

// Sends `load.total_bytes` as `rate` records a second. `load.deadline` begins
// when the last record is due.
absl::StatusOr<Figures> MeasurePacedCeiling(const env::Clock* clock,
                                            const CeilingLoad& load,
                                            int64_t record_bytes, double rate);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_BENCH_PACED_CEILING_H_
