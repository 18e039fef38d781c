// Pacer: determines when the next record of a run is due.
//
// At a fixed rate, record i is due at start + i / rate, even if earlier
// responses are late. Latency is counted from that time, so it includes waiting
// (no coordinated omission). With rate 0, records are due at once.
#ifndef BARNABAS_TOOLS_CLI_BENCH_PACER_H_
#define BARNABAS_TOOLS_CLI_BENCH_PACER_H_

#include <cstdint>

#include "absl/time/time.h"
#include "storage/env/clock.h"

namespace barnabas::cli {

class Pacer {
 public:
  Pacer(const env::Clock* clock, double rate);

  // Waits until record `index` is due. Returns the time from which its latency
  // counts, in monotonic nanoseconds.
  int64_t WaitFor(int64_t index);

  // Whether WaitFor would return at once.
  bool IsDue(int64_t index) const;

  int64_t NowNs() const;

 private:
  absl::Duration DueTime(int64_t index) const;

  const env::Clock* const clock_;
  const double rate_;
  const absl::Duration start_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_BENCH_PACER_H_
