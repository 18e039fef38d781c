#include "broker/partition/log_syncer.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

// Delay before the next attempt if the worker pool is full.
constexpr absl::Duration kWorkerRetry = absl::Milliseconds(5);
// With flush=os, a sync may wait this part of the interval for the syncs of
// other partitions, and shares a round of the journal with them.
constexpr int kIntervalParts = 10;
// Truncating and closing the log wait for that sync too.
constexpr int64_t kPatienceMsMax = 100;

}  // namespace

void LogSyncer::Attach(std::shared_ptr<log::PartitionLog> log,
                       const PartitionSettings& settings) {
  log_ = std::move(log);
  flush_ = settings.log.flush;
  interval_ms_ = settings.flush_interval_ms;
  pacer_.emplace(settings.log.flush, settings.flush_interval_bytes);
  OnAppended();
}

void LogSyncer::Configure(const PartitionSettings& settings) {
  flush_ = settings.log.flush;
  interval_ms_ = settings.flush_interval_ms;
  Carry(pacer_->SetFlush(settings.log.flush, settings.flush_interval_bytes));
}

int64_t LogSyncer::UnsyncedBytes() const {
  const log::PartitionLog::Facts facts = log_->facts();
  return facts.durable_end >= facts.log_end
             ? 0
             : std::max<int64_t>(facts.unsynced_bytes, 1);
}

void LogSyncer::OnAppended() { Carry(pacer_->OnAppended(UnsyncedBytes())); }

absl::Status LogSyncer::CheckUsable() const {
  if (!pacer_.has_value() || !pacer_->failed()) return absl::OkStatus();
  return MakeError(ErrorCode::kStorageError,
                   "a sync of the partition's log failed; it accepts no more "
                   "batches until the broker starts again",
                   "look at the broker's log, then restart the broker");
}

void LogSyncer::Carry(const replica::FlushPacer::Step& step) {
  if (stopped_) return;
  if (step.start_flush) StartSync();
  if (!step.arm_timer) return;
  deps_.loop->After(absl::Milliseconds(interval_ms_),
                    [this, weak = std::weak_ptr<void>(owner_->Share())] {
                      const std::shared_ptr<void> owner = weak.lock();
                      if (owner != nullptr) Carry(pacer_->OnFlushDue());
                    });
}

void LogSyncer::StartSync() {
  syncing_ = true;
  // The log is lent, or will be. StartAlone continues afterwards.
  if (lent_) return;
  std::unique_ptr<log::FlushJob> job = log_->StartFlush();
  if (job != nullptr) return RunJob(std::move(job), &LogSyncer::Synced);
  sync_waits_ = checkpointing_ && UnsyncedBytes() > 0;
  if (sync_waits_) return;
  // It became durable in another way, for example when a segment was closed.
  deps_.loop->PostAlways(
      [this, owner = owner_->Share()] { Synced(absl::OkStatus()); });
}

void LogSyncer::RunJob(std::shared_ptr<log::FlushJob> job,
                       void (LogSyncer::*then)(const absl::Status&)) {
  const std::optional<int64_t> round = job->journal_round();
  auto finish = [this, owner = owner_->Share(), job,
                 then](const absl::Status& result) {
    log_->FinishFlush(*job, result);
    // If the journal has failed, the next job syncs the log's own files.
    (this->*then)(job->journal_round().has_value() ? absl::OkStatus() : result);
  };
  if (round.has_value() && deps_.journal != nullptr) {
    const int64_t patience_ms =
        flush_ == FlushMode::kOs
            ? std::min(interval_ms_ / kIntervalParts, kPatienceMsMax)
            : 0;
    return deps_.journal->Await(*round, absl::Milliseconds(patience_ms),
                                deps_.loop, std::move(finish));
  }
  env::RunOnWorker(
      deps_.loop, deps_.workers, kWorkerRetry,
      [this, job = std::move(job), finish = std::move(finish)]() mutable {
        const env::Clock& clock = deps_.loop->clock();
        const absl::Duration begin = clock.Monotonic();
        const absl::Status result = job->Run();
        deps_.metrics->sync_nanoseconds()->Record(
            absl::ToInt64Nanoseconds(clock.Monotonic() - begin));
        deps_.loop->PostAlways(
            [finish = std::move(finish), result] { finish(result); });
      });
}

void LogSyncer::Checkpoint(env::Task done) {
  if (!checkpointing_ && log_ != nullptr && !stopped_ && !lent() &&
      !log_->facts().failed) {
    if (std::unique_ptr<log::FlushJob> job = log_->StartCheckpoint()) {
      checkpointing_ = true;
      RunJob(std::move(job), &LogSyncer::Checkpointed);
    }
  }
  if (!checkpointing_) return done();
  after_checkpoint_.push_back(std::move(done));
}

void LogSyncer::CheckpointSealed() {
  if (checkpointing_) return;
  const log::PartitionLog::Facts facts = log_->facts();
  if (facts.synced_end < std::min(facts.sealed_end, facts.durable_end)) {
    Checkpoint([] {});
  }
}

void LogSyncer::Checkpointed(const absl::Status& result) {
  checkpointing_ = false;
  if (!result.ok()) pacer_->OnFlushFailed();
  for (env::Task& done : std::exchange(after_checkpoint_, {})) done();
  if (std::exchange(sync_waits_, false)) {
    StartSync();
  } else if (alone_.has_value() && !syncing_) {
    lent_ = true;
    StartAlone();
  }
  owner_->OnSynced(result);
  CheckpointSealed();
}

void LogSyncer::Synced(const absl::Status& result) {
  syncing_ = false;
  if (!result.ok()) {
    pacer_->OnFlushFailed();
  } else if (alone_.has_value() && !checkpointing_) {
    // The next sync comes after the work that waits for the log.
    lent_ = true;
    Carry(pacer_->OnFlushed(UnsyncedBytes()));
    StartAlone();
  } else {
    Carry(pacer_->OnFlushed(UnsyncedBytes()));
  }
  if (!result.ok() && alone_.has_value()) {
    Alone alone = std::move(*alone_);
    alone_.reset();
    alone.done(result);
  }
  owner_->OnSynced(result);
  CheckpointSealed();
}

void LogSyncer::RunAlone(Work work, Done done) {
  CHECK(!lent_ && !alone_.has_value()) << "one operation at a time";
  alone_ = Alone{std::move(work), std::move(done)};
  if (syncing_ || checkpointing_) return;
  lent_ = true;
  StartAlone();
}

void LogSyncer::StartAlone() {
  auto alone = std::make_shared<Alone>(std::move(*alone_));
  alone_.reset();
  env::RunOnWorker(deps_.loop, deps_.workers, kWorkerRetry,
                   [this, owner = owner_->Share(), alone] {
                     const absl::Status result = alone->work(log_.get());
                     deps_.loop->PostAlways([this, owner, alone, result] {
                       lent_ = false;
                       if (syncing_) {
                         // A sync became due while the log was lent.
                         StartSync();
                       } else {
                         OnAppended();
                       }
                       alone->done(result);
                       owner_->OnSynced(absl::OkStatus());
                     });
                   });
}

}  // namespace barnabas::broker
