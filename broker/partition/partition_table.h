// PartitionTable: the partitions on this broker, according to the metadata.
//
// It applies metadata images one after the other: opens or creates logs
// (recovery runs on workers, and a damaged log affects only its partition),
// updates leaders and settings, closes and deletes the logs of deleted topics,
// and once, at startup, moves unknown directories aside (C6). If images arrive
// while one is being applied, only the latest is applied next. Only partitions
// that differ between the applied image and the next one are updated, so the
// cost of a change does not depend on the number of partitions.
//
// LogOpener repeats the opening after errors that may pass. A damaged log stays
// offline until the broker restarts, or, if brokers copy records to each other,
// is copied again (replica_repair.h). The same applies to a log that has
// vanished.
//
// All methods are thread-safe; the work runs on the control loop. `done` of
// Apply is called when every partition in the image can be found and has an
// open log or an error. image() is never newer than the state of the
// partitions.
#ifndef BARNABAS_BROKER_PARTITION_PARTITION_TABLE_H_
#define BARNABAS_BROKER_PARTITION_PARTITION_TABLE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "broker/partition/batch_cache.h"
#include "broker/partition/bulk_workers.h"
#include "broker/partition/checkpointer.h"
#include "broker/partition/clock_watch.h"
#include "broker/partition/disk_guard.h"
#include "broker/partition/high_watermark_file.h"
#include "broker/partition/high_watermark_saver.h"
#include "broker/partition/journal_syncer.h"
#include "broker/partition/last_stop.h"
#include "broker/partition/log_opener.h"
#include "broker/partition/moved_logs.h"
#include "broker/partition/partition.h"
#include "broker/partition/partition_settings.h"
#include "broker/partition/replica_repair.h"
#include "broker/partition/replication_metrics.h"
#include "broker/partition/retention_timer.h"
#include "broker/partition/set_aside_limit.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/topic_partition.h"
#include "storage/env/event_loop.h"
#include "storage/env/file.h"
#include "storage/log/log_directory.h"

namespace barnabas::broker {

// Returns the effective settings of a topic's partitions.
using SettingsSource = std::function<PartitionSettings(
    const image::ClusterImage&, const image::TopicState&)>;

// What a broker does with a partition when the metadata changes.
enum class PartitionDecision {
  // The broker has no records of it and opens nothing.
  kIgnore,
  // The partition is opened, or gets its new leadership and settings.
  kAdopt,
  // The topic was deleted.
  kRemoveDeleted,
  // The topic exists, but other brokers have all replicas of the partition.
  kRemoveMoved,
};

// Decides on a partition with the new `state`, which is null if the topic was
// deleted. `present` is whether `self` has the partition now, and `replicated`
// whether brokers copy records to each other.
PartitionDecision DecideOn(const image::PartitionState* state, bool present,
                           BrokerId self, bool replicated);

// A partition on this broker that cannot be used.
struct OfflinePartition {
  TopicPartition key;
  absl::Status why;
};

class PartitionTable {
 public:
  struct Deps {
    BrokerId self;
    log::LogDirectory* directory = nullptr;
    std::function<env::EventLoop*(const TopicPartition&)> loop_of;
    env::EventLoop* control = nullptr;
    env::WorkerPool* workers = nullptr;
    ReplicationMetrics* metrics = nullptr;
    DiskGuard* disk = nullptr;
    SettingsSource settings;
    // May be null. Records are then always deleted by age.
    ClockWatch* clock = nullptr;
    // For clusters whose brokers copy records to each other.
    ReplicaNetwork* network = nullptr;
    PartitionReporter* reporter = nullptr;
    // For the high watermarks. May be null.
    env::FileSystem* files = nullptr;
    // Changes whenever the machine starts. May be empty.
    std::string boot_id = "";
    // For the rounds of the journal, which must not wait for other work. May be
    // null, to use `workers`.
    env::WorkerPool* journal_worker = nullptr;
    // May be null. All batches are then read from the logs.
    BatchCache* cache = nullptr;
  };

  explicit PartitionTable(Deps deps);
  // Call it before the first Apply. The coordinator is created later than the
  // table, because it uses partitions.
  void SetTransactions(TransactionCalls* calls) { transactions_ = calls; }

  // Applies `image`, then calls `done` on the control loop.
  void Apply(image::ClusterImage image, env::Task done);

  // Calls `done` on the control loop when an image of `version` or newer is
  // applied.
  void WhenApplied(LogIndex version, env::Task done);

  // The last applied image.
  image::ClusterImage image() const;
  // Returns null if the broker does not have this partition.
  std::shared_ptr<Partition> Find(const TopicPartition& key) const;
  // In the order of their keys.
  std::vector<std::shared_ptr<Partition>> All() const;
  // In any order.
  std::vector<OfflinePartition> Offline() const;
  std::vector<ReplicaRepair::Trouble> Troubles() const {
    return repair_.Troubles();
  }
  const ReplicationMetrics& metrics() const { return *deps_.metrics; }
  LossReports& losses() const { return deps_.metrics->losses(); }
  AbortedOrphans& orphans() const { return deps_.metrics->orphans(); }
  // The logs that the controller needs for elections: those of partitions
  // without a leader, and lost ones.
  std::vector<internal::v1::LogReport> LogReports() const;
  const MovedLogs& moved_logs() const { return moved_logs_; }
  NodeContacts& contacts() { return contacts_; }
  // May be null.
  const ClockWatch* clock() const { return deps_.clock; }
  // ClockWatch::Differs has changed.
  void OnClockChanged();

  // Returns the leadership of a partition in `state` from the view of this
  // broker. `min_insync_replicas` is the setting of the topic.
  Leadership LeadershipOf(const image::ClusterImage& image,
                          const image::PartitionState& state,
                          int32_t min_insync_replicas = 1) const;

  // Starts applying retention to all partitions every few seconds.
  void StartRetention() { retention_.Start(); }

  // Acknowledges the accepted batches, closes every log and calls `done`.
  // `complete` is false if a log could not be closed, or an election has yet to
  // learn of a power cut. The disk may then lack records, and the broker must
  // not claim a clean stop (C3).
  void Close(absl::AnyInvocable<void(bool complete)> done);

 private:
  // A running Apply, kept alive by its tasks.
  class Round;
  // The settings of the last topic that was looked at.
  struct TopicSettings {
    TopicId topic;
    PartitionSettings settings;
  };

  void StartRound();
  void RoundEnded(const image::ClusterImage& image);
  // Closes the partition with `reason` and deletes its directory. `moved` is
  // its state if it exists on other brokers. A log from before its last loss is
  // set aside, because it may have the lost records.
  void Remove(const absl::Status& reason,
              const std::shared_ptr<Partition>& partition,
              const std::shared_ptr<Round>& round,
              const image::PartitionState* moved = nullptr);
  void Adopt(const TopicPartition& key, const std::string& topic,
             const Leadership& leadership, const PartitionSettings& settings,
             const std::shared_ptr<Round>& round);
  // Does what `image` says about the partition.
  void Update(const image::ClusterImage& image, const TopicPartition& key,
              const std::shared_ptr<Round>& round, TopicSettings* known);
  // The high watermark to begin with.
  Offset FirstHighWatermark(const replica::CommitMark& mark,
                            const Leadership& leadership) const;
  // The settings of a topic, without limits that depend on a wrong clock.
  PartitionSettings SettingsFor(const image::ClusterImage& image,
                                const image::TopicState& topic) const;
  // Replaces the log by an empty one, which the leader fills.
  bool CopyAgain(const UnusableLog& log);
  void OpenEmptied(const TopicPartition& key);
  void OnUnusable(const UnusableLog& log);
  void SetOffline(const TopicPartition& key, const absl::Status& why);
  void MoveUnknownLogsAside(const image::ClusterImage& image);

  const Deps deps_;
  TransactionCalls* transactions_ = nullptr;
  // Null if there are no files.
  const std::unique_ptr<HighWatermarkFile> high_watermarks_;
  LastStop last_stop_;
  NodeContacts contacts_;
  SetAsideLimit set_aside_limit_{
      deps_.directory, deps_.workers, [this](const TopicPartition& key) {
        const std::shared_ptr<Partition> partition = Find(key);
        return partition == nullptr ? nullptr
                                    : partition->Log().value_or(nullptr);
      }};
  MovedLogs moved_logs_{
      {deps_.directory, deps_.control, deps_.workers, deps_.disk}};
  BulkWorkers bulk_{deps_.directory, deps_.workers};
  HighWatermarkSaver saver_;
  RetentionTimer retention_;
  LogOpener opener_;
  Checkpointer checkpointer_;
  JournalSyncer journal_;

  mutable absl::Mutex mutex_;
  absl::flat_hash_map<TopicPartition, std::shared_ptr<Partition>> partitions_
      ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_map<TopicPartition, absl::Status> offline_
      ABSL_GUARDED_BY(mutex_);
  image::ClusterImage image_ ABSL_GUARDED_BY(mutex_);
  std::set<TopicPartition> leaderless_ ABSL_GUARDED_BY(mutex_);
  // The partitions in which damage has been found.
  std::set<TopicPartition> once_damaged_ ABSL_GUARDED_BY(mutex_);

  // Accessed on the control loop only.
  bool applying_ = false;
  bool unknown_logs_moved_ = false;
  // The next round updates the settings of all partitions.
  bool clock_changed_ = false;
  std::optional<image::ClusterImage> next_;
  ReplicaRepair repair_;
  // Partitions whose logs existed at the last stop and are missing now.
  std::set<TopicPartition> missing_;
  // Partitions whose old logs are being removed by CopyAgain, and those that
  // are ready to be opened after the present round.
  std::set<TopicPartition> copying_again_;
  std::vector<TopicPartition> emptied_;
  // What was committed before a log is opened: in the last run, or in a log
  // that is being replaced.
  HighWatermarkFile::Marks earlier_marks_;
  std::vector<std::pair<LogIndex, env::Task>> waiting_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_PARTITION_TABLE_H_
