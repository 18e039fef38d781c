// LeaderRepair: repairs the log of a leader that no replica can replace.
//
// Usually another replica leads, and a damaged log is copied again
// (replica_repair.h). That fails if the leader is the only in-sync replica and
// no follower can get past the damage. The leader then finds all damaged
// batches, and takes from its followers those that they have. It gives up the
// others only when an operator has asked for that with an unclean election, and
// every follower that has run since has answered that it lacks them
// (core/repair_answers.h). That wait has no time limit, because a follower with
// a full disk or a cut link may have the only copy. `cluster health` names it.
// To go on without it, the operator stops it and repeats the election.
//
//   state     event                                        next
//   idle      a follower is blocked; the election          scanning
//   scanning  done                                         waiting
//   waiting   further damage                               scanning
//             no damage remains                            idle
//             after the election, no follower is awaited   removing
//   removing  done                                         idle
//             done, and a follower has the other batches   scanning
//   any       another leader epoch                         idle
//             an error, which `cluster health` shows       ended
//
// PartitionDamage owns it. Wanted and Awaited are thread-safe, and all other
// methods are called on the partition's loop. Scans and removals run on the
// workers, a few MiB at a time, while producers and readers go on.
#ifndef BARNABAS_BROKER_PARTITION_LEADER_REPAIR_H_
#define BARNABAS_BROKER_PARTITION_LEADER_REPAIR_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "broker/partition/core/repair_answers.h"
#include "proto/types/ids.h"
#include "proto/types/offsets.h"
#include "storage/env/event_loop.h"
#include "storage/log/batch_copy.h"
#include "storage/log/damage_scan.h"
#include "storage/log/log_maintenance.h"

namespace barnabas::broker {

class Partition;

class LeaderRepair {
 public:
  // Reports of further damage cause at most so many scans in a leader epoch.
  static constexpr size_t kScansMax = 1000;

  LeaderRepair(Partition* partition, env::WorkerPool* workers)
      : partition_(partition), workers_(workers) {}

  // The partition has another leader epoch. With `gives_up`, this broker leads
  // and must give up the damaged batches.
  void OnEpoch(bool gives_up);
  // Somebody has found the damage `why`.
  void OnDamage(const absl::Status& why, bool blocks_follower);
  // A follower whose log agrees with this one has answered what Wanted asked
  // for. The copy is empty if it has nothing.
  void OnCopy(BrokerId follower, const replica::BlockedLog& blocked,
              const log::BatchCopy& copy);

  // Returns damaged offsets. It prefers those above `after`, so that a follower
  // is asked for all of them in turn.
  std::optional<OffsetRange> Wanted(Offset after) const;
  // The followers that keep the leader from giving up the damaged batches.
  std::vector<BrokerId> Awaited() const;

 private:
  // The state in one leader epoch.
  struct Attempt {
    bool active = false;
    // Nothing more is tried in this epoch.
    bool ended = false;
    bool gives_up = false;
    // A worker or a timer continues the attempt.
    bool busy = false;
    // The last complete scan. Null if the log must be scanned.
    std::shared_ptr<log::DamageScan> scan;
    // The spans of that scan that are still damaged.
    std::vector<log::DamagedSpan> spans;
    // Batches were restored since the scan.
    bool restored = false;
    // A copy that does not fit was logged.
    bool refused = false;
    // A copy that could not be written was logged.
    bool disk_full = false;
    // It expects all followers that have been live since the attempt began.
    replica::RepairAnswers answers;
    // The latest decision about the damage, which a running removal follows.
    replica::RepairAnswers::Verdict verdict;
    // Reported offsets that are not compared with the spans yet, and those that
    // have caused a scan.
    std::set<Offset> reported;
    std::set<Offset> scanned_for;
  };

  void Continue();
  // Whether damage was reported that the scan has not found.
  bool TakeFurtherDamage();
  void NoteLiveFollowers();
  std::vector<replica::DamagedRange> Damage() const;
  // Continues an attempt that gives up batches, after a complete scan.
  void GiveUpOrWait();
  void Scan(const std::shared_ptr<log::DamageScan>& scan);
  void BeginRemoval();
  void Remove(const std::shared_ptr<log::CompactionJob>& job);
  void OnRemoved();
  void Finish();
  void Fail(const absl::Status& why);
  // Runs `work` on a worker, and then `done` on the loop if the attempt is
  // still the same.
  void RunOnWorker(std::function<absl::Status()> work,
                   std::function<void(const absl::Status&)> done);
  void ContinueLater();
  void PublishWanted();

  // Collaborators (not owned).
  Partition* const partition_;
  env::WorkerPool* const workers_;

  // State of the loop.
  Attempt attempt_;
  uint64_t attempts_ = 0;

  // No other lock is taken while this one is held.
  mutable absl::Mutex mutex_;
  std::vector<OffsetRange> wanted_ ABSL_GUARDED_BY(mutex_);
  std::vector<BrokerId> awaited_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_LEADER_REPAIR_H_
