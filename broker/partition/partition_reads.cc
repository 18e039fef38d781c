// The methods of Partition that read its positions and its local batches. They
// run on any thread.
#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/partition/batch_verification.h"
#include "broker/partition/partition.h"
#include "proto/types/status_macros.h"
#include "storage/log/log_reader.h"

namespace barnabas::broker {
namespace {

bool MayBeEvicted(const Partition& partition, Offset from,
                  const absl::Status& error) {
  return CodeOf(error) == ErrorCode::kOffsetOutOfRange &&
         partition.remote().HasRecords() &&
         from < OffsetRangeOf(error).value_or(OffsetRange{}).begin;
}

// The log start that readers get. A leader with a full disk may be unable to
// store a recorded trim, but must not serve the trimmed records (P13).
Offset VisibleStart(const Leadership& leadership, Offset log_start,
                    Offset high_watermark) {
  if (!leadership.leading) return log_start;
  return std::max(log_start,
                  std::min(leadership.causes.trimmed, high_watermark));
}

}  // namespace

Offset Partition::StartOf(const Published& now, Offset local_start,
                          Offset high_watermark) const {
  const RemoteRange& remote = now.leadership.remote;
  // Retention may pass the remote end before a trim is recorded.
  const bool passed =
      local_start > remote.end && remote_expired_ >= remote.end.value();
  return VisibleStart(now.leadership,
                      remote.HasRecords() && !passed
                          ? std::min(local_start, remote.start)
                          : local_start,
                      high_watermark);
}

absl::StatusOr<Partition::Positions> Partition::Serve(
    std::optional<LeaderEpoch> epoch, ReadFrom from) const {
  const std::shared_ptr<const Published> now = Snapshot();
  RETURN_IF_ERROR(CheckServed(*now, epoch, from));
  const int64_t visible = visible_.load(std::memory_order_acquire);
  const log::PartitionLog::Facts facts = now->log->facts();
  const Offset start = StartOf(*now, facts.log_start, Offset(visible >> 1));
  const log::PartitionLog::Stable stable =
      now->log->StableEnd(Offset(visible >> 1));
  return Positions{
      .log_start = start,
      .high_watermark = Offset(visible >> 1),
      .log_end = facts.log_end,
      .durable_end = facts.durable_end,
      .epoch = now->leadership.epoch,
      .size_bytes = facts.size_bytes,
      .end_known = (visible & 1) != 0,
      // A trim may remove the first records of an open transaction.
      .stable_end =
          stable.held_by.has_value() ? std::max(stable.end, start) : stable.end,
      .held_by = stable.held_by,
      .local_start = std::max(start, facts.log_start),
      .remote = now->leadership.remote,
      .partition_epoch = now->leadership.members.partition_epoch,
  };
}

absl::StatusOr<log::BatchCopy> Partition::ReadIntact(OffsetRange range) const {
  ASSIGN_OR_RETURN(const std::shared_ptr<const log::PartitionLog> log, Log());
  const Offset from = std::max(range.begin, log->facts().log_start);
  log::BatchCopy copy{{from, from}};
  const auto add = [&](const record::BatchView& batch) {
    return copy.Add(batch, range.end);
  };
  ASSIGN_OR_RETURN(
      const log::CheckOutcome checked,
      log->Check({.from = from, .bytes_max = 2 * kMiB, .inspect = add},
                 nullptr));
  // Later damage is not reported yet, because this log would be replaced before
  // the leader has the intact batches.
  if (checked.bytes == 0)
    RETURN_IF_ERROR(VerifyBatchesAt(*this, from, /*bytes_max=*/1));
  return copy;
}

template <typename Outcome, typename ReadLog>
absl::StatusOr<Outcome> Partition::ReadCommitted(Offset from, ReadFrom source,
                                                 Isolation isolation,
                                                 ReadLog read) const {
  const std::shared_ptr<const Published> now = Snapshot();
  RETURN_IF_ERROR(CheckServed(*now, std::nullopt, source));
  Offset end = high_watermark();
  if (from < VisibleStart(now->leadership, from, end)) {
    log::PartitionLog::Facts facts = now->log->facts();
    facts.log_start = VisibleStart(now->leadership, facts.log_start, end);
    return log::OutOfRange(from, facts);
  }
  if (isolation == Isolation::kCommitted) {
    const Offset stable = now->log->StableEnd(end).end;
    if (stable < end) end = std::max(stable, now->log->facts().log_start);
  }
  // A reader may be above the high watermark if it was sent the log end, but
  // not above the log end. The log checks both limits.
  if (from >= end) {
    const log::PartitionLog::Facts facts = now->log->facts();
    if (from < facts.log_start && now->leadership.remote.HasRecords())
      return log::OutOfRange(from, facts);
    if (from > facts.log_end && source == ReadFrom::kAnyReplica) {
      return NotLedHere(now->leadership, key_.partition, topic_);
    }
    if (from > facts.log_end) {
      return WithOffsetRange(
          MakeError(
              ErrorCode::kOffsetOutOfRange,
              absl::StrCat("offset ", from.value(), " is above the log end ",
                           facts.log_end.value()),
              "seek to an offset in the range, or to start or end"),
          {StartOf(*now, facts.log_start, end), facts.log_end});
    }
    return Outcome{log::ReadOutcome{.bytes = {}, .next_offset = from}};
  }
  absl::StatusOr<Outcome> outcome = read(*now->log, end);
  if (outcome.ok()) {
    counters_.AddFetched(outcome->size());
  } else if (CodeOf(outcome.status()) == ErrorCode::kCorruptRecord) {
    deps_.metrics->corruptions()->Increment();
    damage_.ReportUnusable(outcome.status(), /*damaged=*/true);
  }
  return outcome;
}

absl::StatusOr<PartitionRead> Partition::Read(
    Offset from, int64_t bytes_max, log::ReadCursor* cursor,
    absl::FunctionRef<char*(size_t)> allocate, ReadFrom source,
    Isolation isolation) const {
  auto local = ReadCommitted<log::ReadOutcome>(
      from, source, isolation, [&](const log::PartitionLog& log, Offset end) {
        return log.Read(from, end, bytes_max, cursor, allocate);
      });
  if (local.ok()) return PartitionRead{*std::move(local)};
  if (!MayBeEvicted(*this, from, local.status())) return local.status();
  return ReadEvicted(from, bytes_max, cursor, allocate);
}

absl::StatusOr<log::RangeOutcome> Partition::ReadRange(
    Offset from, const log::RangeLimits& limits, log::ReadCursor* cursor,
    absl::FunctionRef<char*(size_t)> allocate, ReadFrom source,
    Isolation isolation) const {
  auto local = ReadCommitted<log::RangeOutcome>(
      from, source, isolation, [&](const log::PartitionLog& log, Offset end) {
        return log.ReadRange(from, end, limits, cursor, allocate);
      });
  if (local.ok() || !MayBeEvicted(*this, from, local.status())) return local;
  ASSIGN_OR_RETURN(
      log::ReadOutcome evicted,
      ReadEvicted(from, std::min(limits.bytes_max, limits.copied_bytes_max),
                  cursor, allocate));
  return log::RangeOutcome{std::move(evicted)};
}

absl::StatusOr<log::ReadOutcome> Partition::ReadToEnd(
    LeaderEpoch epoch, Offset from, int64_t bytes_max, log::ReadCursor* cursor,
    absl::FunctionRef<char*(size_t)> allocate) const {
  const std::shared_ptr<const Published> now = Snapshot();
  RETURN_IF_ERROR(CheckServed(*now, epoch));
  const Offset end = now->log->facts().log_end;
  // A follower drops a frame with a damaged batch, also the batches before it.
  const Offset damage = damage_.blocked_at();
  absl::StatusOr<log::ReadOutcome> outcome =
      now->log->Read(from, from < damage ? std::min(end, damage) : end,
                     bytes_max, cursor, allocate);
  // After a repair, that offset may lie inside the next batch.
  if (from < damage && outcome.ok() && outcome->bytes.empty())
    outcome = now->log->Read(from, end, bytes_max, cursor, allocate);
  if (CodeOf(outcome.status()) == ErrorCode::kCorruptRecord) {
    deps_.metrics->corruptions()->Increment();
    damage_.ReportBlockedFollower(outcome.status(), from);
  }
  return outcome;
}

CachedBatches Partition::ReadRecent(Offset from, int64_t bytes_max,
                                    Isolation isolation) const {
  recent_.NoteLiveReader();
  Offset end = high_watermark();
  if (isolation == Isolation::kCommitted) {
    const std::shared_ptr<const Published> now = Snapshot();
    if (now->log == nullptr) return {};
    end = now->log->StableEnd(end).end;
    // Only a read of the log tells which batches are aborted.
    if (from < now->log->facts().aborts_end) return {};
  }
  return ReadCache(std::nullopt, from, end, bytes_max);
}

CachedBatches Partition::ReadRecentToEnd(LeaderEpoch epoch, Offset from,
                                         int64_t bytes_max) const {
  return ReadCache(epoch, from, Offset(std::numeric_limits<int64_t>::max()),
                   bytes_max);
}

CachedBatches Partition::ReadCache(std::optional<LeaderEpoch> epoch,
                                   Offset from, Offset end,
                                   int64_t bytes_max) const {
  CachedBatches read = recent_.Read(from, end, bytes_max);
  if (read.empty()) return read;
  // After the read, so that the batches are those of this epoch.
  const std::shared_ptr<const Published> now = Snapshot();
  if (!CheckServed(*now, epoch).ok()) return {};
  const log::PartitionLog::Facts facts = now->log->facts();
  if (facts.failed ||
      from < VisibleStart(now->leadership, facts.log_start, high_watermark())) {
    return {};
  }
  if (!epoch.has_value()) counters_.AddFetched(read.bytes);
  deps_.metrics->cached_bytes_sent()->Add(read.bytes);
  return read;
}

}  // namespace barnabas::broker
