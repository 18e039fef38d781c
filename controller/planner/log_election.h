// Elects the leader of a partition that has none, by comparing the logs of its
// replicas (KIP-966).
//
// The metadata says which replicas had every committed record when they left.
// One of them may have been restored from an older copy since, or may have lost
// files. So each replica reports its log, and the highest high watermark that
// it has known (a mark).
//
// * A log is *complete* if it contains the marks of all replicas.
// * A log is *trusted* if its replica is in sync or eligible, and has not lost
//   power with unsynced records.
//
// The longest trusted log among the complete ones wins. A log that is not
// trusted wins if it continues that log in the same epoch. A newer epoch alone
// does not suffice: its records may never have been committed, while older ones
// were committed later. A damaged log wins only if no trusted log is intact,
// because its followers may be unable to get past the damage.
//
//   | the election takes place                                  | after      |
//   |-----------------------------------------------------------|------------|
//   | all replicas have reported                                | no wait    |
//   | a trusted, intact log has been open since it was in sync  | no wait    |
//   | two trusted logs have reported, and were synced           | no wait    |
//   | one such log has reported, and only one replica is absent | a session  |
//   | after a recovery, only one of three or more is absent     | a session  |
//   | otherwise                                                 | a setting  |
//
// If no log is both complete and trusted, records may be lost. The metadata
// records that. Such an election needs permission (an unclean election) while
// an in-sync or eligible replica is absent, if synced records are known to be
// missing, or if the winner was out of sync and may lack some. If an operator
// asks for it, a member whose log is too damaged to open wins over shorter
// logs. It keeps its intact batches, and its followers keep theirs. Its broker
// reports no end for a compacted or tiered log.
//
// After a recovery no log is trusted. An absent in-sync replica needs no
// permission then if another one has been open all the time, or if fewer than
// min.insync.replicas are absent. A *restored* log has an unknown age. If only
// such logs are trusted, every absent replica needs permission.
//
// The winner may have lost its disk since its report. From level 18 on, the
// other members with complete logs therefore stay eligible, and logs that equal
// the winner's become eligible. The winner commits nothing until its first
// proposal has ended that.
#ifndef BARNABAS_CONTROLLER_PLANNER_LOG_ELECTION_H_
#define BARNABAS_CONTROLLER_PLANNER_LOG_ELECTION_H_

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "controller/planner/plan_context.h"
#include "controller/planner/replica_rules.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::planner {

struct LogElection {
  // The reports for the present leader epoch.
  std::vector<ReplicaLog> logs;
  // Time since the last of these replicas first reported.
  absl::Duration waited;
  // A follower has refused the last leader or cannot reach it, and a report
  // that decides between the two has not arrived.
  bool awaits_refuser = false;
  // A user asks for an unclean election. It does not wait.
  bool forced = false;
  int64_t now_ms = 0;
  // The controller has removed the leader `deposed`, because `deposer` cannot
  // reach it. `deposer` wins if it provably has all committed records.
  BrokerId deposed = kNoBroker;
  BrokerId deposer = kNoBroker;
};

// Gives `partition` a leader and the next leader epoch. Otherwise it changes
// nothing and returns LEADER_NOT_AVAILABLE with the cause and a repair.
absl::Status ElectByLogs(const image::ClusterImage& image,
                         const TopicPartition& key, const LogElection& election,
                         ElectionSettings& settings,
                         image::PartitionState& partition);

// Returns a live replica whose log equals the one that the only in-sync or
// eligible replica has reported, or kNoBroker. No log grows without a leader,
// so the result can take the place of that replica.
BrokerId FindSubstitute(const image::ClusterImage& image,
                        const image::PartitionState& partition,
                        const std::vector<ReplicaLog>& logs);

// Returns a loss that is reported until it is confirmed, if the level permits.
image::RecordLoss NewLoss(const image::ClusterImage& image, LeaderEpoch epoch,
                          image::RecordLoss::Cause cause, int64_t now_ms);

// Whether the log can be read and written.
bool IsUsable(const internal::v1::LogReport& log);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_LOG_ELECTION_H_
