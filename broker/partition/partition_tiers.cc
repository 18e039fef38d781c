// The part of Partition that combines its log with the object store.

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/partition/partition.h"
#include "broker/partition/retention.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/log_reader.h"
#include "storage/remote/manifest.h"

namespace barnabas::broker {

absl::StatusOr<PartitionRead> Partition::ReadEvicted(
    Offset from, int64_t bytes_max, log::ReadCursor* cursor,
    absl::FunctionRef<char*(size_t)> allocate) const {
  const std::shared_ptr<const Published> now = Snapshot();
  log::PartitionLog::Facts facts = now->log->facts();
  const Offset local_start = facts.log_start;
  facts.log_start = StartOf(*now, local_start, high_watermark());
  if (from < facts.log_start) return log::OutOfRange(from, facts);
  if (from >= now->leadership.remote.end) {
    return MakeError(
        ErrorCode::kRemoteUnavailable,
        absl::StrCat("the offsets [", from.value(), ", ", local_start.value(),
                     ") of partition ", key_.partition.value(), " of ", topic_,
                     " are neither on this broker nor in the object store"),
        "barnabas cluster health");
  }
  ASSIGN_OR_RETURN(PartitionRead outcome,
                   tier_.Read(from, bytes_max, cursor, allocate));
  counters_.AddFetched(outcome.size());
  return outcome;
}

std::optional<std::pair<LeaderEpoch, Offset>> Partition::EndOfEpoch(
    LeaderEpoch epoch) const {
  const std::shared_ptr<const Published> now = Snapshot();
  if (now->log == nullptr) return std::nullopt;
  const auto local = now->log->EndOfEpoch(epoch);
  if (local.has_value() || !now->leadership.remote.HasRecords()) return local;
  const Offset local_start = now->log->facts().log_start;
  const auto manifest = tier_.manifest();
  if (manifest != nullptr && manifest->end >= local_start)
    return manifest->epochs.EndOf(epoch, manifest->end);
  // An upper limit, so that no caller takes evicted records for lost ones.
  return std::pair(std::min(epoch, now->leadership.remote.last_epoch),
                   local_start);
}

std::optional<LeaderEpoch> Partition::EpochAt(Offset offset) const {
  const std::shared_ptr<const Published> now = Snapshot();
  if (now->log == nullptr) return std::nullopt;
  if (const auto local = now->log->EpochAt(offset)) return local;
  const auto manifest = tier_.manifest();
  if (manifest == nullptr || offset >= manifest->end ||
      offset < now->leadership.remote.start)
    return std::nullopt;
  return manifest->epochs.EpochAt(offset);
}

Offset Partition::RemoteExpiredEnd(
    const remote::ManifestEntries& first_page) const {
  const std::shared_ptr<const Published> now = Snapshot();
  const auto manifest = tier_.manifest();
  if (manifest == nullptr || now->log == nullptr) return Offset(0);
  std::optional<int64_t> now_ms;
  if (deps_.clock == nullptr || deps_.clock->MayDeleteByAge())
    now_ms = deps_.loop->clock().WallMs();
  const log::KeptRange kept = KeptBy(now->settings, now_ms);
  // Records that cannot be read do not count, so more is kept.
  const int64_t later_bytes =
      kept.bytes_max.has_value() ? now->log->SizeFrom(manifest->end).value_or(0)
                                 : 0;
  return remote::ExpiredEnd(*manifest, first_page, kept, later_bytes);
}

bool Partition::AwaitsBackfill() const {
  const Leadership& leadership = now_->leadership;
  return !leadership.in_sync_here && leadership.remote.HasRecords() &&
         now_->log->facts().log_start >
             std::max(leadership.remote.start, tier_.accepted_start());
}

bool Partition::KeepsRemoteRecords() const {
  const RemoteRange& remote = now_->leadership.remote;
  if (!remote.HasRecords()) return false;
  remote_expired_ = RemoteExpiredEnd(/*first_page=*/{}).value();
  return remote_expired_ < remote.end.value();
}

void Partition::CompleteLog(LogSyncer::Work work, LogSyncer::Done done) {
  if (!now_->closed.ok() || !now_->incomplete || syncer_.lent())
    return done(Downloading());
  const RemoteRange& remote = now_->leadership.remote;
  if (!remote.IsReachedBy(*now_->log)) {
    const auto manifest = tier_.manifest();
    if (manifest == nullptr || manifest->end != remote.end)
      return done(Downloading());
    const Offset from = EndOfUploaded(*now_->log, *manifest);
    LOG(INFO) << "Partition " << key_ << " (" << topic_
              << ") begins its log at offset " << remote.end
              << ", where the object store ends";
    SetVisible(std::min(now_->log->facts().log_start, high_watermark()),
               /*end_known=*/false);
    work = [this, manifest, from,
            rest = std::move(work)](log::PartitionLog* log) mutable {
      if (from < log->facts().log_end)
        RETURN_IF_ERROR(KeepBatches(
            *log, from, "the object store has other records at these offsets"));
      RETURN_IF_ERROR(log->RestartWith(manifest->end, manifest->producers));
      return rest(log);
    };
  }
  syncer_.RunAlone(std::move(work), [this, done = std::move(done)](
                                        const absl::Status& result) mutable {
    // As a follower, it would wait for the end of a truncation of its own.
    follower_.Stop();
    if (now_->closed.ok()) ApplyLeadership();
    done(result);
  });
}

}  // namespace barnabas::broker
