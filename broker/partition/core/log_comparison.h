// CompareLogs: finds out whether a follower's log is a prefix of the leader's.
//
// Both logs are compared by leader epochs: a leader appends to its log only, so
// two logs that contain an epoch are equal up to the lower end of this epoch
// (KIP-101, KIP-279). The follower truncates its log after kDiverged and is
// compared again, until the logs agree.
#ifndef BARNABAS_BROKER_PARTITION_CORE_LOG_COMPARISON_H_
#define BARNABAS_BROKER_PARTITION_CORE_LOG_COMPARISON_H_

#include <optional>
#include <utility>

#include "proto/types/offsets.h"

namespace barnabas::replica {

// What the leader must know of a log.
struct LogSummary {
  // The base of the first batch. It may be below the log start, which can lie
  // inside this batch.
  Offset begin;
  Offset log_end;
  // The epoch of the last batch; kNoLeaderEpoch if there is none.
  LeaderEpoch last_epoch = kNoLeaderEpoch;
  // See log::PartitionLog::Facts.
  Offset tombstone_floor;
  // The newest state of the partition that a follower has applied to this log.
  PartitionEpoch partition_epoch{0};
};

struct LogComparison {
  enum class Result {
    // The follower's log is a prefix of the leader's.
    kAgreed,
    // The follower must truncate its log to the lower end of `epoch`.
    kDiverged,
    // The follower must begin with an empty log, because the leader no longer
    // has the records after the follower's end or any that can be compared, or
    // has removed tombstones that the follower never got: deleted keys would
    // remain in its log.
    kRestart,
  };

  Result result = Result::kAgreed;
  LeaderEpoch epoch = kNoLeaderEpoch;
  Offset epoch_end;
  // With kRestart: the leader lacks the follower's records from this offset on,
  // although it has not deleted them.
  std::optional<Offset> diverged_at = std::nullopt;

  bool operator==(const LogComparison&) const = default;
};

// `common` is the largest epoch in the leader's log that is not above the
// follower's last one, and its end.
LogComparison CompareLogs(
    const LogSummary& follower, const LogSummary& leader,
    const std::optional<std::pair<LeaderEpoch, Offset>>& common);

}  // namespace barnabas::replica

#endif  // BARNABAS_BROKER_PARTITION_CORE_LOG_COMPARISON_H_
