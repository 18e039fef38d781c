// MovePace: slows the copies of moves while they delay the broker's producers.
//
// It compares the mean latency of produce in each interval with the usual one.
// That latency includes the disks and links of in-sync followers. The pace
// halves after a slow interval, and grows after others. It is a part of the
// broker's limit, plus the rate at which the copied logs grow, so that copies
// end. While any copy restores a missing replica, the whole limit applies.
//
// It reads no clock, and is used on one thread.
#ifndef BARNABAS_BROKER_REPLICATION_MOVE_PACE_H_
#define BARNABAS_BROKER_REPLICATION_MOVE_PACE_H_

#include <cstdint>
#include <optional>

#include "absl/time/time.h"
#include "proto/types/units.h"

namespace barnabas::broker {

class MovePace {
 public:
  static constexpr absl::Duration kInterval = absl::Milliseconds(500);
  // The pace stays above both.
  static constexpr double kShareMin = 1.0 / 16;
  static constexpr int64_t kBytesPerSecondMin = 8 * kMiB;

  // All batches that the broker has acknowledged so far.
  struct Answered {
    int64_t batches = 0;
    absl::Duration latency;
  };

  // A replica is behind. Its leader's log has got `grown_bytes` since the last
  // call for it.
  void NoteCopy(bool restores, int64_t grown_bytes, absl::Duration now);

  bool IsDue(absl::Duration now) const { return now - begin_ >= kInterval; }
  void EndInterval(const Answered& answered, absl::Duration now);

  // In bytes per second. A `limit` of -1 turns pacing off too.
  int64_t RateWithin(int64_t limit, absl::Duration now) const;

 private:
  absl::Duration begin_;
  Answered answered_;
  int64_t grown_bytes_ = 0;
  absl::Duration copying_until_;
  absl::Duration restoring_until_;

  // In milliseconds.
  std::optional<double> usual_latency_;
  double share_ = 1;
  double growth_per_second_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REPLICATION_MOVE_PACE_H_
