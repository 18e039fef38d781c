// PartitionDamage: records whether the log of a partition is damaged.
//
// Readers and writers of the log report its faults here. The class passes each
// report to the broker (replica_repair.h), and reports of damage also to the
// repair by the leader (leader_repair.h). A Partition owns one object. All
// methods are thread-safe.
#ifndef BARNABAS_BROKER_PARTITION_PARTITION_DAMAGE_H_
#define BARNABAS_BROKER_PARTITION_PARTITION_DAMAGE_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "broker/partition/core/removal_rules.h"
#include "broker/partition/leader_repair.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

class Partition;

// A log that cannot be used as it is.
struct UnusableLog {
  TopicPartition key;
  absl::Status why;
  // Records are damaged or missing, so the log must be copied again. Otherwise
  // the disk refuses writes.
  bool damaged = false;
  // The log is intact, but the leader's log does not continue it.
  bool outdated = false;
  // The log is damaged and cannot be opened, or is missing.
  bool lost = false;
  // A follower that has all committed records cannot get past the damage.
  bool blocks_follower = false;
  // The leader's repair has ended, and `why` is its result. If that is OK, the
  // log is usable again.
  bool repair_ended = false;
};

class PartitionDamage {
 public:
  // `on_unusable` may be null. It runs on the thread that reports.
  PartitionDamage(Partition* partition, env::WorkerPool* workers,
                  std::function<void(const UnusableLog&)> on_unusable)
      : partition_(partition),
        on_unusable_(std::move(on_unusable)),
        repair_(partition, workers) {}

  // Reports a fault of the log; see UnusableLog.
  void ReportUnusable(const absl::Status& why, bool damaged);
  // Damage keeps a follower from copying the records from `from` on.
  void ReportBlockedFollower(const absl::Status& why, Offset from);
  // The repair by the leader has ended with `result`.
  void ReportRepair(const absl::Status& result);

  // Returns true from a report of damage until a successful repair.
  bool IsDamaged() const { return damaged_; }
  // The first offset of the damage that has last blocked a follower, or 0.
  Offset blocked_at() const {
    return Offset(blocked_at_.load(std::memory_order_relaxed));
  }
  // The number of successful repairs by the leader.
  int64_t repairs() const { return repairs_; }
  // Whether this broker leads its epoch in order to give up damaged batches.
  bool gives_up() const { return gives_up_; }
  void set_gives_up(bool gives_up) { gives_up_ = gives_up; }
  // Stores the result of log::RepairableEnd for a log that does not open.
  void SetRepairable(replica::CommitMark end);
  // Returns the end that an unclean election may count for that log, or 0.
  replica::CommitMark ElectableEnd() const;
  LeaderRepair* repair() { return &repair_; }

 private:
  void ReportDamage(const UnusableLog& log, bool blocks_follower);

  // Collaborators (not owned).
  Partition* const partition_;
  const std::function<void(const UnusableLog&)> on_unusable_;

  // Keeps the reports of damage and repairs in the order in which they change
  // `damaged_`. It is held while `on_unusable_` runs.
  mutable absl::Mutex mutex_;
  std::atomic<bool> damaged_ = false;
  std::atomic<bool> gives_up_ = false;
  std::atomic<int64_t> blocked_at_ = 0;
  std::atomic<int64_t> repairs_ = 0;
  replica::CommitMark repairable_ ABSL_GUARDED_BY(mutex_);
  LeaderRepair repair_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_PARTITION_DAMAGE_H_
