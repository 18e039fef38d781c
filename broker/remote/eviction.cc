#include "broker/remote/eviction.h"

#include <glog/logging.h>

#include <algorithm>

#include "broker/partition/retention.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

void Tighten(int64_t limit, int64_t* retention) {
  if (limit >= 0 && (*retention < 0 || limit < *retention)) *retention = limit;
}

}  // namespace

absl::Status Evict(Partition& partition, const Eviction& eviction,
                   env::WorkerPool* workers) {
  return partition.RunOnReplica([&](PartitionSettings settings,
                                    Offset high_watermark,
                                    log::PartitionLog* log) -> absl::Status {
    if (env::Task remove = log->cleaning().TakeDeleted())
      env::RunOnWorker(partition.loop(), workers, absl::Milliseconds(20),
                       std::move(remove));
    const log::PartitionLog::Facts facts = log->facts();
    Tighten(eviction.local_ms, &settings.retention_ms);
    Tighten(eviction.local_bytes, &settings.retention_bytes);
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
    const Offset limit = std::min({eviction.limit, remote.end, high_watermark});
    RETURN_IF_ERROR(
        log->AdvanceStart(KeptBy(settings, eviction.now_ms), limit).status());
    if (eviction.aged_end > log->facts().log_start) {
      settings.retention_bytes = 0;
      RETURN_IF_ERROR(log->AdvanceStart(KeptBy(settings, eviction.now_ms),
                                        std::min(limit, eviction.aged_end))
                          .status());
    }
    const Offset start = log->facts().log_start;
    if (start == facts.log_start) return absl::OkStatus();
    partition.leader()->OnLogStartAdvanced();
    if (partition.follows()) partition.FollowLogStart();
    VLOG(1) << "Partition " << partition.key()
            << " has evicted the offsets below " << start;
    return absl::OkStatus();
  });
}

}  // namespace barnabas::broker
