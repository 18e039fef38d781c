#include "broker/remote/eviction.h"

#include <glog/logging.h>

#include <algorithm>

#include "broker/partition/retention.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kEvictionRetry = absl::Milliseconds(20);

void Tighten(int64_t limit, int64_t* retention) {
  if (limit >= 0 && (*retention < 0 || limit < *retention)) *retention = limit;
}

// Sets `write` unless no segment may go.
absl::Status PrepareEviction(Partition& partition, const Eviction& eviction,
                             env::WorkerPool* workers, env::Task* write) {
  return partition.RunOnReplica([&](PartitionSettings settings,
                                    Offset high_watermark,
                                    log::PartitionLog* log) -> absl::Status {
    if (env::Task remove = log->cleaning().TakeDeleted())
      env::RunOnWorker(partition.loop(), workers, kEvictionRetry,
                       std::move(remove));
    const log::PartitionLog::Facts facts = log->facts();
    if (eviction.early_bytes.has_value()) {
      Tighten(facts.segments > 3 ? facts.size_bytes / 2 : 0,
              &settings.retention_bytes);
      ASSIGN_OR_RETURN(const int64_t active, log->SizeFrom(facts.sealed_end));
      // It is only a help, and needs space itself. A failed log is reported
      // below.
      if (active >= *eviction.early_bytes)
        log->cleaning().RollActive(log::RollWhen::kAlways).IgnoreError();
    }
    // The retention timer would close it seconds later, and reports errors.
    if (eviction.local_ms >= 0)
      log->cleaning().RollActive(log::RollWhen::kIfAged).IgnoreError();
    // A log that is behind or has lost records may have other records than the
    // store.
    const RemoteRange remote = partition.remote();
    if (!remote.IsReachedBy(*log)) {
      const auto manifest = partition.tier().manifest();
      if (manifest == nullptr) return absl::OkStatus();
      high_watermark = std::min(high_watermark, EndOfUploaded(*log, *manifest));
    }
    // A worker syncs the rest soon.
    if (!eviction.disk_full)
      high_watermark = std::min(high_watermark, facts.synced_end);
    Offset limit = std::min({eviction.limit, remote.end, high_watermark});
    CHECK(limit <= remote.end) << "O1: only uploaded records are evicted";
    log::KeptRange nothing;
    nothing.bytes_max = 0;
    const log::KeptRange kept = KeptLocally(
        settings, eviction.local_ms, eviction.local_bytes, eviction.now_ms);
    if (eviction.checked_end < limit) {
      const Offset closed = log->cleaning().PlanStart(nothing);
      const Offset due =
          std::min(limit, eviction.early_bytes.has_value()
                              ? closed
                              : std::max(std::min(closed, eviction.aged_end),
                                         log->cleaning().PlanStart(kept)));
      if (due > eviction.checked_end) eviction.on_unchecked(due);
      limit = eviction.checked_end;
    }
    *write = log->cleaning().PrepareStart(nothing,
                                          std::min(limit, eviction.aged_end));
    if (*write == nullptr) *write = log->cleaning().PrepareStart(kept, limit);
    // The oldest segment may be more than half of the log.
    if (*write == nullptr && eviction.early_bytes.has_value())
      *write = log->cleaning().PrepareStart(nothing, limit);
    return absl::OkStatus();
  });
}

absl::Status ApplyEviction(Partition& partition, const Eviction& eviction) {
  return partition.RunOnReplica([&](const PartitionSettings&, Offset,
                                    log::PartitionLog* log) -> absl::Status {
    const Offset before = log->facts().log_start;
    RETURN_IF_ERROR(log->cleaning().ApplyPreparedStart());
    const Offset start = log->facts().log_start;
    if (start == before) return absl::OkStatus();
    eviction.on_evicted(start);
    partition.leader()->OnLogStartAdvanced();
    if (partition.follows()) partition.FollowLogStart();
    VLOG(1) << "Partition " << partition.key()
            << " has evicted the offsets below " << start;
    return absl::OkStatus();
  });
}

void EndEviction(const std::shared_ptr<Partition>& partition,
                 const Eviction& eviction,
                 const std::function<void(absl::Status)>& done) {
  const absl::Status status = ApplyEviction(*partition, eviction);
  const bool lent =
      CodeOf(status) == ErrorCode::kBrokerNotAvailable && partition->Log().ok();
  if (!lent) return done(status);
  partition->loop()->After(kEvictionRetry,
                           [=] { EndEviction(partition, eviction, done); });
}

}  // namespace

log::KeptRange KeptLocally(PartitionSettings settings, int64_t local_ms,
                           int64_t local_bytes, std::optional<int64_t> now_ms) {
  Tighten(local_ms, &settings.retention_ms);
  Tighten(local_bytes, &settings.retention_bytes);
  return KeptBy(settings, now_ms);
}

void Evict(const std::shared_ptr<Partition>& partition,
           const Eviction& eviction, env::WorkerPool* workers,
           const std::function<void(absl::Status)>& done) {
  env::Task write;
  const absl::Status prepared =
      PrepareEviction(*partition, eviction, workers, &write);
  if (write == nullptr) return done(prepared);
  env::RunOnWorker(
      partition->loop(), workers, kEvictionRetry,
      [partition, eviction, done, write = std::move(write)]() mutable {
        // The folder of a closed partition may belong to another
        // log.
        if (partition->Log().ok()) write();
        partition->loop()->PostAlways(
            [=] { EndEviction(partition, eviction, done); });
      });
}

}  // namespace barnabas::broker
