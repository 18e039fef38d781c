// PauseMeter: measures the pauses between the acknowledgements of partitions.
//
// A pause begins with the previous acknowledgement of the partition, or when
// the record was due if that is later. So the time in which a partition had
// nothing to acknowledge does not count, nor does the time before its first
// acknowledgement. Thread-safe.
#ifndef BARNABAS_TOOLS_CLI_BENCH_PAUSE_METER_H_
#define BARNABAS_TOOLS_CLI_BENCH_PAUSE_METER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"

namespace barnabas::cli {

struct PartitionPause {
  int32_t partition = 0;
  absl::Time begin = {};
  absl::Duration length = {};
};

struct PauseReport {
  PartitionPause longest = {};
  // The longest pauses of at least kListedMin, ordered by their begin.
  std::vector<PartitionPause> listed = {};
};

class PauseMeter {
 public:
  static constexpr absl::Duration kListedMin = absl::Milliseconds(250);
  static constexpr size_t kListedCountMax = 1000;

  // `origin` is the time at which the monotonic clock was zero.
  explicit PauseMeter(absl::Time origin) : origin_(origin) {}

  // The times are those of the monotonic clock.
  void OnAcknowledged(int32_t partition, absl::Duration due,
                      absl::Duration now);
  PauseReport Report() const;

 private:
  const absl::Time origin_;

  mutable absl::Mutex mutex_;
  std::map<int32_t, absl::Duration> acknowledged_at_ ABSL_GUARDED_BY(mutex_);
  PartitionPause longest_ ABSL_GUARDED_BY(mutex_);
  std::multimap<absl::Duration, PartitionPause> listed_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_BENCH_PAUSE_METER_H_
