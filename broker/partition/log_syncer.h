// LogSyncer: syncs the log of a partition on worker threads.
//
// The pure FlushPacer decides when; this class carries it out, one sync at a
// time. If the journal has the batches, the JournalSyncer does the sync. One
// checkpoint may run beside it. The class also lends the log to a worker for
// long operations, such as a truncation, between two syncs.
//
//   Attach -> (OnAppended | Configure | Checkpoint | RunAlone)* -> Stop
//
// All methods must be called on the partition's loop. After a failed sync, the
// log accepts no more batches, and CheckUsable returns STORAGE_ERROR.
#ifndef BARNABAS_BROKER_PARTITION_LOG_SYNCER_H_
#define BARNABAS_BROKER_PARTITION_LOG_SYNCER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "broker/partition/core/flush_pacer.h"
#include "broker/partition/journal_syncer.h"
#include "broker/partition/partition_settings.h"
#include "broker/partition/replication_metrics.h"
#include "storage/env/event_loop.h"
#include "storage/log/partition_log.h"

namespace barnabas::broker {

class LogSyncer {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    // Keeps the owner and this object alive while a task refers to them.
    virtual std::shared_ptr<void> Share() = 0;
    // A sync or an operation of RunAlone has ended. The next one may have
    // begun.
    virtual void OnSynced(const absl::Status& result) = 0;
  };
  struct Deps {
    env::EventLoop* loop = nullptr;
    env::WorkerPool* workers = nullptr;
    ReplicationMetrics* metrics = nullptr;
    // May be null. A worker then runs each sync of the journal.
    JournalSyncer* journal = nullptr;
  };
  using Work = absl::AnyInvocable<absl::Status(log::PartitionLog*)>;
  using Done = absl::AnyInvocable<void(const absl::Status&)>;

  // `owner` must outlive this object.
  LogSyncer(const Deps& deps, Owner* owner) : deps_(deps), owner_(owner) {}

  // The log is open. Data that recovery left unsynced is synced now.
  void Attach(std::shared_ptr<log::PartitionLog> log,
              const PartitionSettings& settings);
  void Configure(const PartitionSettings& settings);
  // The log grew.
  void OnAppended();
  // Syncs the log's own files if only the journal has some of its batches on
  // disk. `done` is called when that has ended or is not possible now.
  void Checkpoint(env::Task done);
  // Makes a checkpoint if a sealed segment needs it, so that it can be
  // compacted.
  void CheckpointSealed();

  // Runs `work` on a worker as the log's writer, after the present sync, then
  // `done` on the loop. Until then lent() is true, and nobody else may write to
  // the log. Only one call at a time.
  void RunAlone(Work work, Done done);
  bool lent() const { return lent_ || alone_.has_value(); }

  absl::Status CheckUsable() const;
  // Another thread closes the log. No sync begins afterwards, also when the
  // timer for `flush: os` fires. Call it while nothing is in progress.
  void Stop() { stopped_ = true; }
  // Acknowledgements wait for syncs, and one is running or the log is lent.
  bool IsSyncingForAcks() const {
    return flush_ == FlushMode::kDisk && (syncing_ || lent());
  }
  // Anything is in progress.
  bool IsBusy() const { return syncing_ || checkpointing_ || lent(); }

 private:
  struct Alone {
    Work work;
    Done done;
  };

  // Number of bytes that are not synced; at least 1 if there are any.
  int64_t UnsyncedBytes() const;
  void Carry(const replica::FlushPacer::Step& step);
  void StartSync();
  // Runs and finishes `job`, then calls `then` with the result for the log.
  void RunJob(std::shared_ptr<log::FlushJob> job,
              void (LogSyncer::*then)(const absl::Status&));
  void Checkpointed(const absl::Status& result);
  void Synced(const absl::Status& result);
  void StartAlone();

  const Deps deps_;
  Owner* const owner_;

  std::shared_ptr<log::PartitionLog> log_;
  FlushMode flush_ = FlushMode::kDisk;
  int64_t interval_ms_ = 0;
  std::optional<replica::FlushPacer> pacer_;
  bool syncing_ = false;
  // The sync needs the log's own files, and begins after the checkpoint.
  bool sync_waits_ = false;
  bool checkpointing_ = false;
  std::vector<env::Task> after_checkpoint_;
  bool lent_ = false;
  bool stopped_ = false;
  std::optional<Alone> alone_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_LOG_SYNCER_H_
