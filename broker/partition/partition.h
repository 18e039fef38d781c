// Partition: one partition on this broker.
//
// It opens and closes the log, publishes its state to other threads, and gives
// the log to the role that the broker has: leader or follower. All of this runs
// on one event loop. It is created before its log is open, because recovery
// takes time, and remains as a closed object while streams refer to it.
//
// The methods of the first group are thread-safe; all others must be called on
// loop().
//
// Errors: BROKER_NOT_AVAILABLE while the log is being opened; the error of the
// log if it could not be opened; NOT_LEADER with the leader; UNKNOWN_TOPIC
// after deletion; FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH,
// NOT_ENOUGH_REPLICAS, DISK_FULL.
//
// Clients read nothing at or above the high watermark. Every produced batch
// gets one response.
#ifndef BARNABAS_BROKER_PARTITION_PARTITION_H_
#define BARNABAS_BROKER_PARTITION_PARTITION_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "broker/partition/clock_watch.h"
#include "broker/partition/core/leader_state.h"
#include "broker/partition/core/removal_rules.h"
#include "broker/partition/disk_guard.h"
#include "broker/partition/follower_role.h"
#include "broker/partition/high_watermark_waiters.h"
#include "broker/partition/leader_role.h"
#include "broker/partition/log_syncer.h"
#include "broker/partition/node_contacts.h"
#include "broker/partition/partition_damage.h"
#include "broker/partition/partition_settings.h"
#include "broker/partition/produced_batch.h"
#include "broker/partition/recent_batches.h"
#include "broker/partition/remote_tier.h"
#include "broker/partition/replica_network.h"
#include "broker/partition/replication_metrics.h"
#include "proto/types/error.h"
#include "proto/types/ids.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"
#include "storage/env/event_loop.h"
#include "storage/log/partition_log.h"

namespace barnabas::broker {

// The leader and the replicas according to the metadata.
struct Leadership {
  // Whether this broker leads.
  bool leading = false;
  LeaderEpoch epoch = kNoLeaderEpoch;
  int32_t in_sync = 0;
  int32_t replicas = 0;
  // Number of in-sync replicas that acks=all requires.
  int32_t needed = 1;
  // For clients that call the wrong broker.
  LeaderHint leader;
  // If there is no leader: the last in-sync replicas that are down.
  std::vector<BrokerId> awaited;

  // The fields below are set if brokers copy records to each other.
  bool replicated = false;
  // Followers have only the partition epoch.
  replica::Members members;
  // "host:port" of the leader's peer listener. Empty if there is no leader.
  std::string copy_from;
  // This broker is among the in-sync replicas.
  bool in_sync_here = false;
  replica::RecordedCauses causes;
  // An unclean election has begun this epoch.
  bool unclean = false;
  // A move replaces replicas, and all former ones are in sync.
  bool moves_intact = false;
  RemoteRange remote = {};
};

// Returns NOT_LEADER with the leader or, if there is none, LEADER_NOT_AVAILABLE
// with the brokers that must be started.
absl::Status NotLedHere(const Leadership& leadership, PartitionIndex partition,
                        std::string_view topic);

// Which brokers may serve a reader.
enum class ReadFrom { kLeader, kAnyReplica };

// Work that runs as the log's writer and may move the log start. It gets the
// settings and the high watermark.
using LogWork = absl::FunctionRef<absl::Status(
    const PartitionSettings&, Offset high_watermark, log::PartitionLog*)>;

class Partition : public std::enable_shared_from_this<Partition>,
                  private LeaderRole::Owner,
                  private FollowerRole::Owner,
                  private LogSyncer::Owner,
                  private TransactionGate::Owner {
 public:
  struct Deps {
    BrokerId self;
    env::EventLoop* loop = nullptr;
    // For syncs and closing.
    env::WorkerPool* workers = nullptr;
    ReplicationMetrics* metrics = nullptr;
    // May be null, for no limit.
    DiskGuard* disk = nullptr;
    // Null if brokers do not copy records.
    ReplicaNetwork* network = nullptr;
    PartitionReporter* reporter = nullptr;
    // Called on any thread, perhaps repeatedly. May be null.
    std::function<void(const UnusableLog&)> on_unusable;
    // Copies batches to set-aside, on a worker. Needed if `network` is set.
    std::function<absl::Status(const log::PartitionLog&, Offset from,
                               const std::string& cause)>
        keep_batches = nullptr;
    // Appends batches from set-aside, on a worker. Needed if `network` is set.
    std::function<absl::Status(log::PartitionLog*)> continue_log = nullptr;
    // Reads batches from set-aside, on a worker. Needed if `network` is set.
    std::function<absl::StatusOr<log::BatchCopy>(OffsetRange, size_t attempt)>
        read_set_aside = nullptr;
    // May be null. Records may then always be deleted by age.
    ClockWatch* clock = nullptr;
    // May be null. The broker then never counts as cut off.
    const NodeContacts* contacts = nullptr;
    // What an earlier log of this replica knew to be committed.
    replica::CommitMark earlier_mark = {};
    // May be null; see LogSyncer.
    JournalSyncer* journal = nullptr;
    // May be null. All batches are then read from the log.
    BatchCache* cache = nullptr;
    // May be null. Batches of transactions are then refused.
    TransactionCalls* transactions = nullptr;
  };
  struct Positions {
    Offset log_start;
    Offset high_watermark;
    Offset log_end;
    Offset durable_end;
    LeaderEpoch epoch;
    int64_t size_bytes = 0;
    // False after a change of the leader until the high watermark includes
    // everything that earlier leaders have committed (KIP-207).
    bool end_known = true;
    // The last stable offset, and the producer whose transaction holds it back.
    Offset stable_end = high_watermark;
    std::optional<ProducerId> held_by = std::nullopt;
    // The records from `log_start` up to here are only in the object store.
    Offset local_start = log_start;
    RemoteRange remote = {};
    PartitionEpoch partition_epoch{0};

    // Where reading ends.
    Offset EndFor(Isolation isolation) const {
      return isolation == Isolation::kCommitted ? stable_end : high_watermark;
    }
  };

  Partition(const Deps& deps, const TopicPartition& key, std::string topic,
            const PartitionSettings& settings);

  // Thread-safe.
  const TopicPartition& key() const { return key_; }
  const std::string& topic() const { return topic_; }
  env::EventLoop* loop() const { return deps_.loop; }
  PartitionTraffic& traffic() const { return *counters_.traffic; }
  // Checks that this broker leads the partition, and the epoch if given.
  absl::StatusOr<Positions> Serve(std::optional<LeaderEpoch> epoch,
                                  ReadFrom from = ReadFrom::kLeader) const;
  PartitionSettings settings() const;
  // Reads complete batches below the high watermark, or the last stable offset;
  // see PartitionLog::Read. The result includes aborted batches. A read of
  // evicted records may be pending.
  absl::StatusOr<PartitionRead> Read(
      Offset from, int64_t bytes_max, log::ReadCursor* cursor,
      absl::FunctionRef<char*(size_t)> allocate,
      ReadFrom source = ReadFrom::kLeader,
      Isolation isolation = Isolation::kUncommitted) const;
  // Like Read, but uses PartitionLog::ReadRange. A pending read is empty, and
  // its caller waits in readers().
  absl::StatusOr<log::RangeOutcome> ReadRange(
      Offset from, const log::RangeLimits& limits, log::ReadCursor* cursor,
      absl::FunctionRef<char*(size_t)> allocate, ReadFrom source,
      Isolation isolation = Isolation::kUncommitted) const;
  // Reads complete batches up to the log end, for followers.
  // FENCED_LEADER_EPOCH or NOT_LEADER if this broker does not lead in `epoch`.
  absl::StatusOr<log::ReadOutcome> ReadToEnd(
      LeaderEpoch epoch, Offset from, int64_t bytes_max,
      log::ReadCursor* cursor, absl::FunctionRef<char*(size_t)> allocate) const;
  // Like Read and ReadToEnd, for readers that keep up with the producers. The
  // result is empty if the batch at `from` is not in memory or must not be
  // read. Read the log then, which also tells the error.
  CachedBatches ReadRecent(Offset from, int64_t bytes_max,
                           Isolation isolation = Isolation::kUncommitted) const;
  CachedBatches ReadRecentToEnd(LeaderEpoch epoch, Offset from,
                                int64_t bytes_max) const;
  // Whether the metadata that this broker has applied contains `broker` in the
  // in-sync replicas of a partition that it leads.
  bool IsInSync(BrokerId broker) const;
  bool HasOtherReplicas() const { return Snapshot()->leadership.replicas > 1; }
  // See Leadership::moves_intact.
  bool MovesIntact() const { return Snapshot()->leadership.moves_intact; }
  // The high watermark, whoever leads.
  Offset high_watermark() const {
    return Offset(visible_.load(std::memory_order_acquire) >> 1);
  }
  // The highest high watermark that this replica has known, also in earlier
  // runs. The log may lack these records.
  replica::CommitMark CommittedMark() const;
  // See LeaderState::confirmed_start.
  Offset confirmed_start() const { return Offset(confirmed_start_.load()); }
  // Describes the log for an election, or returns nullopt while it is being
  // opened or closed. `at_start` is how the broker has stopped before.
  std::optional<internal::v1::LogReport> Report(
      internal::v1::LogReport::History at_start) const;
  // Whether this broker leads with in-sync followers, and has heard neither
  // from them nor from a controller for a session timeout.
  bool IsCutOff() const {
    return IsCutOff(*Snapshot(), NodeContacts::Evidence::kAnyMessage);
  }
  // Returns LEADER_NOT_AVAILABLE if this broker leads, and has heard neither
  // from a controller nor from some replica that may be elected for a session
  // timeout. It then commits nothing, and does not know where the partition
  // ends.
  absl::Status CheckNotReplaced() const;
  // Returns the open log, on leaders and followers, or the reason why it is not
  // open.
  absl::StatusOr<std::shared_ptr<const log::PartitionLog>> Log() const;
  // These equal the methods of the log, but include evicted records once their
  // manifest is loaded.
  std::optional<std::pair<LeaderEpoch, Offset>> EndOfEpoch(
      LeaderEpoch epoch) const;
  std::optional<LeaderEpoch> EpochAt(Offset offset) const;
  RemoteTier& tier() const override { return tier_; }
  RemoteRange remote() const { return Snapshot()->leadership.remote; }
  // Returns the offset below which retention keeps no record of the store. See
  // remote::ExpiredEnd.
  Offset RemoteExpiredEnd(
      const std::vector<remote::ManifestEntry>& first_page) const;
  // Whether this broker was elected, but serves nothing until CompleteLog has
  // brought its log up to remote().
  bool IsIncomplete() const { return Snapshot()->incomplete; }
  PartitionDamage& damage() const { return damage_; }

  // Readers that wait for more records, on leaders and followers. They may be
  // woken at once while the log is not open or the partition has no leader.
  HighWatermarkWaiters* readers() { return &readers_; }

  // Call on the loop. See LogSyncer::Checkpoint.
  void Checkpoint(env::Task done);

  // Call on the loop. `log` is the open log or the reason why there is none.
  // `high_watermark` is the one from before the last stop.
  void Open(absl::StatusOr<std::unique_ptr<log::PartitionLog>> log,
            Offset high_watermark = Offset(0));
  // Call it after Open was called with an error. Returns true if the caller may
  // open the log again and call Open once more, and false if the partition is
  // closed.
  bool BeginReopening();
  // Like BeginReopening, after an unclean election of a log that is too damaged
  // to open.
  bool BeginReopeningDamaged();
  void Lead(const Leadership& leadership);
  void Configure(const PartitionSettings& settings);
  void Produce(ProducedBatch batch) override;
  // Deletes the records below the recorded trim, and those that the leader has
  // deleted and that have expired here too. Call it periodically.
  void FollowLogStart();
  // Forgets idle producers, in any role. Call it periodically.
  void ExpireProducers();
  // Calls `done` once on the loop, perhaps before it returns. OK means that no
  // other broker had begun to lead when this function was called, unless by an
  // unclean election: all replicas that may lead next have answered since.
  // Errors: those of Serve, also when leadership ends meanwhile;
  // NOT_ENOUGH_REPLICAS; OVERLOADED; REQUEST_TIMED_OUT after
  // LeaderRole::kConfirmationMax.
  void ConfirmLeadership(LeaderEpoch epoch, LogSyncer::Done done) override;
  // Runs `work` on a worker if IsIncomplete, and leads when the log is
  // complete. A log that lacks the remote end first begins again there.
  void CompleteLog(LogSyncer::Work work, LogSyncer::Done done);
  // Copies the batches from `from` on to set-aside. Call it in such work.
  absl::Status KeepBatches(const log::PartitionLog& log, Offset from,
                           const std::string& cause) const override {
    return deps_.keep_batches(log, from, cause);
  }
  // Whether retention keeps records of the store, and thus all later ones. Call
  // it periodically.
  bool KeepsRemoteRecords() const;
  // Runs `work` as the log's writer. Returns the errors of Serve.
  absl::Status RunOnLog(LogWork work);
  // Like RunOnLog, for work that every replica does by itself.
  // BROKER_NOT_AVAILABLE while the log is being truncated.
  absl::Status RunOnReplica(LogWork work);
  // The methods of the leader's role. They do nothing if this broker does not
  // lead.
  LeaderRole* leader() { return &leader_; }
  // Whether this broker copies the partition from another one.
  bool follows() const { return follower_.following(); }
  // Hands leadership to `successor`, if this broker leads in `epoch`.
  void Yield(LeaderEpoch epoch, BrokerId successor);
  // Refuses everything from now on with `reason`, closes the log when no flush
  // is running, and calls `done` with the result on any thread. After an error,
  // the disk may lack records. `workers` close the log; null means the usual
  // ones. Further callers get the result of the first.
  void Close(const absl::Status& reason, LogSyncer::Done done,
             env::WorkerPool* workers = nullptr);

 private:
  // State that other threads read. It does not change; each change publishes a
  // new object, so readers copy only a pointer.
  struct Published {
    std::shared_ptr<log::PartitionLog> log;
    // Why there is no log, or OK.
    absl::Status closed;
    // Close was called, so `closed` remains.
    bool ended = false;
    // Open has been called.
    bool opened = false;
    // The replica has been in sync with this log.
    bool proven = false;
    bool incomplete = false;
    Leadership leadership;
    PartitionSettings settings;
  };
  // Thread-safe, unlike `now_`.
  std::shared_ptr<const Published> Snapshot() const;
  void Replace(Published next);
  // Leads or follows, as `now_` says. The log is open.
  void ApplyLeadership();
  // Returns OK if the leader's role is active and its log is usable.
  absl::Status CheckLeading(std::optional<LeaderEpoch> epoch) const;
  // Returns OK if the batch may be appended.
  absl::Status CheckProduce(const ProducedBatch& batch) const;
  absl::Status CheckServed(const Published& now,
                           std::optional<LeaderEpoch> epoch,
                           ReadFrom from = ReadFrom::kLeader) const;

  // The log start that readers get.
  Offset StartOf(const Published& now, Offset local_start,
                 Offset high_watermark) const;
  // Reads below the start of the local log.
  absl::StatusOr<PartitionRead> ReadEvicted(
      Offset from, int64_t bytes_max, log::ReadCursor* cursor,
      absl::FunctionRef<char*(size_t)> allocate) const;
  // Calls `read(log, end)` if there are records for a client. It returns
  // OFFSET_OUT_OF_RANGE for evicted ones.
  template <typename Outcome, typename ReadLog>
  absl::StatusOr<Outcome> ReadCommitted(Offset from, ReadFrom source,
                                        Isolation isolation,
                                        ReadLog read) const;

  CachedBatches ReadCache(std::optional<LeaderEpoch> epoch, Offset from,
                          Offset end, int64_t bytes_max) const;
  bool IsCutOff(const Published& now, NodeContacts::Evidence evidence) const;
  absl::Status RunWork(LogWork work);
  // Applies the recorded trim to the log of the leader, up to `limit`. Returns
  // whether the log start has moved.
  bool ApplyTrim(Offset limit);
  void SetVisible(Offset high_watermark, bool end_known) {
    visible_.store(high_watermark.value() << 1 | (end_known ? 1 : 0),
                   std::memory_order_release);
  }

  // The owner of both roles and of the syncer.
  std::shared_ptr<void> Share() override { return shared_from_this(); }
  void Publish(Offset high_watermark, bool end_known) override;
  void PublishConfirmedStart(Offset start) override {
    confirmed_start_ = start.value();
  }
  const replica::RecordedCauses& causes() const override {
    return now_->leadership.causes;
  }
  Offset ExpiredEnd(Offset wanted) const override;
  bool AwaitsBackfill() const override;
  absl::Status ContinueFromSetAside(log::PartitionLog* log) const override {
    return deps_.continue_log(log);
  }
  absl::StatusOr<log::BatchCopy> ReadSetAside(OffsetRange range,
                                              size_t attempt) const override {
    return deps_.read_set_aside(range, attempt);
  }
  void ReplaceLog(const absl::Status& why) override {
    deps_.on_unusable({.key = key_, .why = why, .outdated = true});
  }
  bool IsDamaged() const override { return damage_.IsDamaged(); }
  PartitionEpoch partition_epoch() const override {
    return now_->leadership.members.partition_epoch;
  }
  bool IsInSyncHere() const override { return now_->leadership.in_sync_here; }
  bool TakeAwaited() override { return readers_.TakeAwaited(); }
  absl::StatusOr<log::BatchCopy> ReadIntact(OffsetRange range) const override;
  bool IsCompacted() const override {
    return now_->settings.log.compaction.enabled;
  }
  void OnLogFailed(const absl::Status& why) override {
    damage_.ReportUnusable(why, /*damaged=*/false);
  }
  void PublishFollowed(Offset high_watermark) override;
  void Refuse(const ProducedBatch& batch, const absl::Status& why) override {
    leader_.Refuse(batch, why);
  }
  void OnOrphanAborted(ProducerId producer, Offset first) override;
  void OnMarkersLost(Offset from) override;
  void WakeReaders(Offset high_watermark);
  void OnSynced(const absl::Status& result) override;

  void CloseLog();

  const Deps deps_;
  const TopicPartition key_;
  const std::string topic_;
  const TopicCounters counters_;

  mutable absl::Mutex mutex_;
  std::shared_ptr<const Published> published_ ABSL_GUARDED_BY(mutex_);
  // The callers of Close wait until there is a result.
  std::vector<LogSyncer::Done> closers_ ABSL_GUARDED_BY(mutex_);
  std::optional<absl::Status> close_result_ ABSL_GUARDED_BY(mutex_);
  // Twice the high watermark, plus 1 if the end is known. Readers need both as
  // one value.
  std::atomic<int64_t> visible_{1};
  std::atomic<int64_t> confirmed_start_{0};
  mutable PartitionDamage damage_{this, deps_.workers, deps_.on_unusable};
  HighWatermarkWaiters readers_;
  RecentBatches recent_{deps_.cache};
  mutable RemoteTier tier_{this};
  // The last result of RemoteExpiredEnd.
  mutable std::atomic<int64_t> remote_expired_{0};

  // Accessed on the loop only. `now_` is the same object as `published_`, which
  // only the loop replaces.
  std::shared_ptr<const Published> now_;
  LogSyncer syncer_;
  TransactionGate gate_{key_, deps_.loop, deps_.transactions, this};
  LeaderRole leader_;
  FollowerRole follower_;
  // The log is being opened, and Open will be called.
  bool opening_ = true;
  bool closed_ = false;
  // Close was called, and CloseLog is still to come.
  bool closing_ = false;
  env::WorkerPool* closing_workers_ = deps_.workers;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_PARTITION_H_
