#include "broker/partition/compaction_run.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "broker/partition/batch_verification.h"
#include "broker/partition/partition_settings.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/log/partition_log.h"

namespace barnabas::broker {
namespace {

// Interval and timeout for waiting until the closed segment is durable.
constexpr absl::Duration kDurableRetry = absl::Milliseconds(20);
constexpr int kDurableTriesMax = 1500;
constexpr int64_t kRunBytesMin = 4 * kKiB;
constexpr int64_t kRunBytesMax = 4 * kMiB;
// Delay before the next attempt if the worker pool is full.
constexpr absl::Duration kCleanerRetry = absl::Milliseconds(20);

void AddTo(const log::CompactionReport& pass, log::CompactionReport* sum) {
  sum->counts.records_removed += pass.counts.records_removed;
  sum->counts.tombstones_removed += pass.counts.tombstones_removed;
  sum->counts.keyless_removed += pass.counts.keyless_removed;
  sum->counts.keys += pass.counts.keys;
  sum->bytes_read += pass.bytes_read;
  // The remaining records are those of the last pass.
  sum->counts.records_kept = pass.counts.records_kept;
  sum->bytes_after = pass.bytes_after;
  sum->clean_end = pass.clean_end;
}

// A request may have waited for a long time since it was accepted.
absl::Status CheckMayCompact(const log::CompactionConfig& config,
                             const CompactionRun::Options& options) {
  if (!config.enabled) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the topic is no longer compacted",
                     "check its setting cleanup.policy");
  }
  if (options.keep_tombstones && config.lag_min_ms > 0) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        "the clock of the broker is in doubt, so it cannot tell which records "
        "are older than min.compaction.lag.ms",
        "compact again when barnabas cluster health reports no clock");
  }
  return absl::OkStatus();
}

}  // namespace

void CompactionRun::Start(std::shared_ptr<Partition> partition,
                          env::WorkerPool* worker, const Options& options,
                          Done done) {
  env::EventLoop* const loop = partition->loop();
  auto run = std::make_shared<CompactionRun>(std::move(partition), worker,
                                             options, std::move(done));
  loop->PostAlways([run = std::move(run)] {
    run->began_ = run->Now();
    if (run->options_.everything) {
      run->Roll();
    } else {
      run->BeginPass();
    }
  });
}

CompactionRun::CompactionRun(std::shared_ptr<Partition> partition,
                             env::WorkerPool* worker, const Options& options,
                             Done done)
    : partition_(std::move(partition)),
      worker_(worker),
      options_(options),
      done_(std::move(done)) {}

absl::Duration CompactionRun::Now() const {
  return partition_->loop()->clock().Monotonic();
}

void CompactionRun::Roll() {
  Offset end;
  const absl::Status rolled = partition_->RunOnLog(
      [&end](const PartitionSettings&, Offset, log::PartitionLog* log) {
        ASSIGN_OR_RETURN(end,
                         log->cleaning().RollActive(log::RollWhen::kAlways));
        return absl::OkStatus();
      });
  if (!rolled.ok()) return Finish(rolled);
  AwaitDurable(end, 0);
}

void CompactionRun::AwaitDurable(Offset end, int tries) {
  const absl::StatusOr<Partition::Positions> now =
      partition_->Serve(std::nullopt);
  if (!now.ok()) return Finish(now.status());
  const auto log = partition_->Log();
  if (!log.ok()) return Finish(log.status());
  const Offset synced = (*log)->facts().synced_end;
  if (synced >= end && now->high_watermark >= end &&
      (partition_->tier().compaction_limit() >= end ||
       tries == kDurableTriesMax)) {
    goal_ = end;
    return BeginPass();
  }
  if (tries == kDurableTriesMax) {
    return Finish(MakeError(
        ErrorCode::kRequestTimedOut,
        absl::StrCat("partition ", partition_->key().partition.value(), " of ",
                     partition_->topic(), " is durable up to offset ",
                     synced.value(), ", not yet up to ", end.value()),
        "look at the disk, then compact again"));
  }
  partition_->loop()->After(kDurableRetry,
                            [self = shared_from_this(), end, tries] {
                              self->AwaitDurable(end, tries + 1);
                            });
}

void CompactionRun::BeginPass() {
  const absl::Status begun = partition_->RunOnReplica(
      [this](const PartitionSettings& settings, Offset high_watermark,
             log::PartitionLog* log) {
        RETURN_IF_ERROR(CheckMayCompact(settings.log.compaction, options_));
        log::CompactionRequest request;
        request.limit = std::min(log->StableEnd(high_watermark).end,
                                 partition_->tier().compaction_limit());
        request.memory_bytes_max = options_.memory_bytes_max;
        request.secret = options_.secret;
        request.keep_tombstones = options_.keep_tombstones;
        // A follower that has not copied a tombstone would have to begin again.
        request.tombstones_end = partition_->leader()->LowestFollowerEnd();
        // Several runs per second, so that the load is even.
        request.run_bytes_max = std::clamp(options_.bytes_per_second / 16,
                                           kRunBytesMin, kRunBytesMax);
        ASSIGN_OR_RETURN(job_, log->cleaning().StartCompaction(request));
        return absl::OkStatus();
      });
  if (!begun.ok() || job_ == nullptr) return Finish(begun);
  RunJob();
}

void CompactionRun::RunJob() {
  const absl::Duration began = Now();
  env::RunOnWorker(
      partition_->loop(), worker_, kCleanerRetry,
      [self = shared_from_this(), began] {
        absl::Status ran = self->job_->Run();
        if (const std::optional<OffsetRange> range = OffsetRangeOf(ran)) {
          // The range may begin one batch before the damage.
          ran = ConfirmDamage(*self->partition_, ran, range->begin,
                              kBatchBytesMax + 1);
        }
        self->partition_->loop()->PostAlways(
            [self, ran, began] { self->Advance(ran, began); });
      });
}

void CompactionRun::Advance(const absl::Status& ran, absl::Duration began) {
  bool over = false;
  const absl::Status advanced = partition_->RunOnReplica(
      [&](const PartitionSettings&, Offset, log::PartitionLog* log) {
        ASSIGN_OR_RETURN(over,
                         log->cleaning().AdvanceCompaction(job_.get(), ran));
        return absl::OkStatus();
      });
  if (!advanced.ok()) return Finish(advanced);
  if (over) return EndPass();
  const absl::Duration due =
      absl::Seconds(static_cast<double>(job_->run_bytes()) /
                    static_cast<double>(options_.bytes_per_second));
  // Whole microseconds, because clocks have no fractions of a nanosecond.
  const absl::Duration wait =
      absl::Ceil(due - (Now() - began), absl::Microseconds(1));
  if (wait <= absl::ZeroDuration()) return RunJob();
  partition_->loop()->After(wait,
                            [self = shared_from_this()] { self->RunJob(); });
}

void CompactionRun::EndPass() {
  const log::CompactionReport& pass = job_->report();
  log::CompactionReport& sum = result_.report;
  if (result_.passes++ == 0) {
    sum.range = pass.range;
    sum.bytes_before = pass.bytes_before;
  }
  sum.bytes_before = std::max(sum.bytes_before, pass.bytes_before);
  AddTo(pass, &sum);
  // The memory did not suffice for all keys.
  const bool more = pass.clean_end < std::min(pass.range.end, goal_) &&
                    pass.clean_end > pass.range.dirty_begin;
  job_.reset();
  if (more) return BeginPass();
  Finish(absl::OkStatus());
}

void CompactionRun::Finish(const absl::Status& status) {
  result_.status = status;
  result_.took = Now() - began_;
  const absl::Status cleaned = partition_->RunOnReplica(
      [this](const PartitionSettings&, Offset high_watermark,
             log::PartitionLog* log) {
        result_.dirty_bytes_after =
            log->cleaning()
                .PreviewCompaction(log->StableEnd(high_watermark).end)
                .dirty_bytes;
        return absl::OkStatus();
      });
  // A removed partition needs no compaction.
  cleaned.IgnoreError();
  job_.reset();
  Done done = std::move(done_);
  done(std::move(result_));
}

}  // namespace barnabas::broker
