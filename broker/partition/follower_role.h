// FollowerRole: what a broker does for a partition that another broker leads.
//
// It finds the point up to which its log equals the leader's, truncates the
// rest, and then appends what the leader sends. It deletes committed records
// only for a cause that it can check (W1):
// broker/partition/core/removal_rules.h decides about the end of the log. At
// the start, it deletes what the leader has deleted if its own retention, a
// recorded trim or another follower confirms that.
//
// If the leader's next batch is damaged, the follower looks for that batch in
// its own earlier logs in set-aside. It also sends the leader the batches that
// the leader needs for its repair (leader_repair.h).
//
// With a full disk, an in-sync follower still stores markers, because readers
// wait for them. It stores other batches only while a transaction is open that
// cannot end without this replica.
//
//   state       event                  next
//   idle        Follow                 comparing
//   comparing   agreed                 copying
//               diverged, restart      truncating
//               ended, disconnected,   waiting
//               it refuses the leader
//   truncating  done                   comparing
//               failed                 waiting
//   copying     disconnected, ended,   waiting
//               the log fails
//   waiting     time has passed        comparing
//   any         Stop                   idle
//
// A Partition owns one object. All methods and events are on the partition's
// loop. The high watermark that it publishes is the lower one of the leader's
// and its own log end, and does not decrease while it follows one epoch.
// Truncations run on a worker, because they sync several times; batches that
// arrive meanwhile wait within the leader's credit.
#ifndef BARNABAS_BROKER_PARTITION_FOLLOWER_ROLE_H_
#define BARNABAS_BROKER_PARTITION_FOLLOWER_ROLE_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/replication.pb.h"
#include "broker/partition/core/removal_rules.h"
#include "broker/partition/disk_guard.h"
#include "broker/partition/log_syncer.h"
#include "broker/partition/remote_tier.h"
#include "broker/partition/replica_network.h"
#include "broker/partition/replication_metrics.h"
#include "proto/types/offsets.h"
#include "storage/env/event_loop.h"
#include "storage/log/batch_copy.h"
#include "storage/log/partition_log.h"

namespace barnabas::broker {

class FollowerRole final : private CopyEvents {
 public:
  // Delay before the next attempt after a failure; it doubles each time.
  static constexpr absl::Duration kRetryMin = absl::Milliseconds(10);
  static constexpr absl::Duration kRetryMax = absl::Seconds(1);
  // After this many retries, the delay is kRetryMax.
  static constexpr int kRetriesUntilMax = 7;
  // A new log start of the leader is applied after this time, because each
  // change syncs files.
  static constexpr absl::Duration kLogStartDelay = absl::Milliseconds(500);

  class Owner {
   public:
    virtual ~Owner() = default;
    // Keeps the owner and the role alive while a task refers to them.
    virtual std::shared_ptr<void> Share() = 0;
    virtual void PublishFollowed(Offset high_watermark) = 0;
    virtual const replica::RecordedCauses& causes() const = 0;
    virtual PartitionEpoch partition_epoch() const = 0;
    // Whether the replica must not yet join the in-sync replicas, because it
    // lacks older records.
    virtual bool AwaitsBackfill() const = 0;
    // Returns the highest offset up to `wanted` below which the retention of
    // this replica keeps no record.
    virtual Offset ExpiredEnd(Offset wanted) const = 0;
    // Copies the batches from `from` on to set-aside. Called on a worker.
    virtual absl::Status KeepBatches(const log::PartitionLog& log, Offset from,
                                     const std::string& cause) const = 0;
    // Appends the next batches from an earlier log, if one has them. Called on
    // a worker.
    virtual absl::Status ContinueFromSetAside(log::PartitionLog* log) const = 0;
    // Has the whole log set aside and replaced by an empty one.
    virtual void ReplaceLog(const absl::Status& why) = 0;
    // The log accepts no more batches, or is damaged. Call it on any thread.
    virtual void OnLogFailed(const absl::Status& why) = 0;
    virtual bool IsCompacted() const = 0;
    virtual RemoteTier& tier() const = 0;
    // Whether damage was found in the log, so that it will be replaced.
    virtual bool IsDamaged() const = 0;
    virtual bool IsInSyncHere() const = 0;
    // See HighWatermarkWaiters.
    virtual bool TakeAwaited() = 0;
    // Returns the first intact batches within `range`. Called on a worker.
    virtual absl::StatusOr<log::BatchCopy> ReadIntact(
        OffsetRange range) const = 0;
    // The same for earlier logs, which take turns by `attempt`.
    virtual absl::StatusOr<log::BatchCopy> ReadSetAside(
        OffsetRange range, size_t attempt) const = 0;
  };
  struct Deps {
    env::EventLoop* loop = nullptr;
    LogSyncer* syncer = nullptr;
    ReplicationMetrics* metrics = nullptr;
    // May be null, for no limit.
    DiskGuard* disk = nullptr;
    ReplicaNetwork* network = nullptr;
    PartitionReporter* reporter = nullptr;
  };

  // `owner` must outlive the role.
  FollowerRole(const Deps& deps, Owner* owner) : deps_(deps), owner_(owner) {}

  // Begins to copy from `source`, or changes to another source.
  // `high_watermark` is the one that the broker knows.
  void Follow(std::shared_ptr<log::PartitionLog> log, const CopySource& source,
              Offset high_watermark);
  void Stop();
  void OnSynced(const absl::Status& result);
  // Deletes, soon, what the leader has deleted and this replica can check. Call
  // it when time has passed or the metadata has changed.
  void FollowLogStart();

  bool following() const { return source_.has_value(); }

 private:
  enum class State { kIdle, kWaiting, kComparing, kTruncating, kCopying };

  // CopyEvents.
  void OnAnswer(uint64_t session,
                const internal::v1::ReplicaAnswer& answer) override;
  void OnBatches(uint64_t session, CopiedBatches batches) override;
  void OnMarks(uint64_t session,
               const internal::v1::ReplicaMark& mark) override;
  void OnDisconnected(uint64_t session, const absl::Status& why) override;

  void Connect();
  void Compare();
  void OnAgreed(const internal::v1::ReplicaMark& mark);
  void Truncate(const internal::v1::LogDivergence& divergence);
  void Restart(const internal::v1::RestartLog& restart);
  // Begins again at the end of a manifest that reaches `least`, or earlier if
  // the RestartPermit says so.
  void RestartAtRemoteEnd(Offset least);
  // Decides about the records from `begin` on, which the leader lacks.
  replica::Removal DecideFrom(Offset begin) const;
  // Keeps the log and asks the controller to compare the logs.
  void Refuse(Offset begin);
  // Like ChangeLog, for work that removes records. With a `cause`, those from
  // `from` on are set aside first. Reports damage that prevents this.
  void RemoveRecords(Offset from, const std::string& cause,
                     LogSyncer::Work work);
  // Runs `work` on a worker, then compares again.
  void ChangeLog(LogSyncer::Work work);
  void Append(const CopiedBatches& batches);
  absl::Status AppendBatch(const CopiedBatches::Batch& batch);
  void AppendHeld();
  absl::Status CheckDisk() const;
  // The replica must not join while its log is replaced by an empty one. The
  // report of the damage changes the partition, so the leader ends all earlier
  // sessions. This check keeps later ones from reporting a position.
  absl::Status CheckUndamaged() const;
  bool MayUseReserve() const;
  // Reports again when the disk is no longer full.
  void AwaitSpace();
  void OnDamagedFrame(const absl::Status& why);
  // Connects again after a delay.
  void Retry(const absl::Status& why);
  // Reports to the leader that this replica cannot continue, and retries.
  void Fail(const absl::Status& why);
  void Report();
  void SetMarks(Offset high_watermark, Offset log_start);
  // The records from `end` on will be removed, although clients can read them.
  void LowerHighWatermark(Offset end);
  void AdoptLogStart();

  const Deps deps_;
  Owner* const owner_;

  State state_ = State::kIdle;
  std::optional<CopySource> source_;
  std::shared_ptr<log::PartitionLog> log_;
  std::unique_ptr<CopySession> stream_;
  // Identifies events of the present session.
  uint64_t session_ = 0;
  // Delay of the next attempt.
  int retries_ = 0;
  env::TimerId retry_timer_ = 0;
  bool log_start_armed_ = false;
  bool awaits_space_ = false;
  // As in the last report.
  bool backfills_ = false;
  // The highest marks that the leader has sent in this session.
  uint64_t probe_ = 0;
  Offset leader_high_watermark_;
  Offset leader_log_start_;
  Offset leader_confirmed_start_;
  Offset high_watermark_;
  // The records below were expired or trimmed when this replica checked them.
  Offset checked_start_{0};
  // The log start of the leader from which the empty log began to copy. This
  // replica never had earlier records, so it needs no cause to leave them out.
  Offset first_start_{0};
  // The leader epochs that were refused since the logs last agreed.
  std::set<LeaderEpoch> refused_;
  // The leader's log is damaged after this offset, and the last one for which
  // set-aside was searched.
  std::optional<Offset> blocked_at_;
  std::optional<Offset> searched_at_;
  // The batches that the leader has asked for, before and after they are read.
  std::shared_ptr<internal::v1::WantedBatches> wanted_;
  std::shared_ptr<internal::v1::WantedBatches> copy_;
  // How often each range was read, by its begin. The old logs take turns.
  std::map<Offset, size_t> copies_read_;
  // The last error that was logged.
  absl::Status logged_;
  // Batches that arrived before the answer of the leader, or while the log was
  // lent. An error stands for a damaged frame.
  std::deque<absl::StatusOr<CopiedBatches>> held_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_FOLLOWER_ROLE_H_
