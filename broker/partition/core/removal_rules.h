// Decides what a follower does with records that its leader lacks (W1).
//
// The leader may have been restored from an older copy, or may have lost files.
// So its word alone removes no committed record.
//
//   | the records                                       | result    |
//   |---------------------------------------------------|-----------|
//   | were committed, and no loss is recorded           | refuse    |
//   | were committed, and the metadata records a loss   | set aside |
//   | are older than the last comparison of logs        | set aside |
//   | were not committed, or were trimmed               | delete    |
//
// A refusal makes the controller compare the logs. A follower also asks for
// that once if it missed the last comparison and nothing could be committed
// since, because it may have committed records without knowing it.
#ifndef BARNABAS_BROKER_PARTITION_CORE_REMOVAL_RULES_H_
#define BARNABAS_BROKER_PARTITION_CORE_REMOVAL_RULES_H_

#include "proto/types/ids.h"
#include "proto/types/offsets.h"

namespace barnabas::replica {

// A high watermark, with the leader epoch of the record below it.
struct CommitMark {
  Offset end{0};
  // kNoLeaderEpoch if it is unknown.
  LeaderEpoch epoch = kNoLeaderEpoch;

  bool operator==(const CommitMark&) const = default;
};

// What the metadata records about a partition.
struct RecordedCauses {
  // False below level 6 of the feature "metadata", which records nothing and
  // cannot compare logs.
  bool available = false;
  // A user has trimmed the records below this offset.
  Offset trimmed{0};
  LeaderEpoch loss_epoch{0};
  LeaderEpoch compared_epoch{0};
  // Fewer than min.insync.replicas are in sync.
  bool below_minimum = false;
};

// How a follower's log differs from the leader's.
struct Divergence {
  // The leader lacks the follower's records from this offset on.
  Offset begin;
  Offset log_end;
  LeaderEpoch last_epoch = kNoLeaderEpoch;
  CommitMark committed;
  // How many leaders in a row this follower has refused before the present one.
  int refusals = 0;
};

enum class Removal { kDelete, kSetAside, kRefuse };

// After this many comparisons that have confirmed the leader's log, the
// follower sets its records aside.
inline constexpr int kRefusalsMax = 3;

Removal DecideRemoval(const Divergence& divergence,
                      const RecordedCauses& causes);

}  // namespace barnabas::replica

#endif  // BARNABAS_BROKER_PARTITION_CORE_REMOVAL_RULES_H_
