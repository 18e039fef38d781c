#include "broker/replication/follower_comparison.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/partition/core/log_comparison.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/record/batch_header.h"

namespace barnabas::broker {
namespace {

// Returns the base of the batch that contains `offset`, or `offset` in an empty
// log or a damaged batch.
absl::StatusOr<Offset> BatchAt(const Partition& partition, LeaderEpoch epoch,
                               Offset offset) {
  std::string bytes;
  const absl::StatusOr<log::ReadOutcome> read = partition.ReadToEnd(
      epoch, offset, /*bytes_max=*/1, nullptr, [&bytes](size_t size) {
        bytes.resize(size);
        return bytes.data();
      });
  // The read has reported it. A follower that has this batch can go on.
  if (CodeOf(read.status()) == ErrorCode::kCorruptRecord) return offset;
  RETURN_IF_ERROR(read.status());
  const std::optional<record::BatchHeader> header =
      record::BatchHeader::Parse(read->bytes);
  return header.has_value() ? header->base_offset : offset;
}

// Unlike Partition::EndOfEpoch, it never returns an estimate.
std::optional<std::pair<LeaderEpoch, Offset>> EndOfEpochFor(
    const log::PartitionLog& log, const RemoteRange& remote,
    LeaderEpoch epoch) {
  const auto local = log.EndOfEpoch(epoch);
  if (local.has_value() || !remote.HasRecords() || epoch < remote.last_epoch ||
      log.facts().log_start != remote.end)
    return local;
  return std::pair(remote.last_epoch, remote.end);
}

}  // namespace

absl::StatusOr<std::optional<Agreement>> CompareFollower(
    Partition& partition, const Partition::Positions& now,
    const internal::v1::ReplicaStart& start,
    internal::v1::ReplicaAnswer* answer) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const log::PartitionLog> log,
                   partition.Log());
  const replica::LogSummary follower{
      .log_end = Offset(start.log_end()),
      .last_epoch = LeaderEpoch(start.last_epoch()),
      .tombstone_floor = Offset(start.tombstone_floor())};
  const Offset tombstone_floor = log->facts().tombstone_floor;
  ASSIGN_OR_RETURN(const Offset begin,
                   BatchAt(partition, now.epoch, now.local_start));
  replica::LogComparison comparison = replica::CompareLogs(
      follower,
      {.begin = begin,
       .log_end = now.log_end,
       .tombstone_floor = tombstone_floor},
      EndOfEpochFor(*log, now.remote, follower.last_epoch));
  // After a loss, such a follower may still have to learn the tombstone floor.
  const bool is_empty_within = follower.last_epoch == kNoLeaderEpoch &&
                               begin <= follower.log_end &&
                               follower.log_end <= now.log_end;
  // The follower needs evicted records. It decides where it begins instead.
  const bool evicted =
      now.log_start < now.local_start && !is_empty_within &&
      comparison.result == replica::LogComparison::Result::kRestart;
  if (now.remote.HasRecords() && begin <= now.remote.end && evicted) {
    answer->mutable_restart()->set_remote_end(
        std::max(begin, now.log_start.Next()).value());
    return std::nullopt;
  }
  // An empty log may begin at a trim inside a batch, and cannot append that.
  if (comparison.result == replica::LogComparison::Result::kAgreed &&
      follower.last_epoch == kNoLeaderEpoch && follower.log_end > begin) {
    ASSIGN_OR_RETURN(const Offset base,
                     BatchAt(partition, now.epoch,
                             std::max(follower.log_end, now.local_start)));
    if (base < follower.log_end)
      comparison.result = replica::LogComparison::Result::kRestart;
  }
  switch (comparison.result) {
    case replica::LogComparison::Result::kDiverged:
      answer->mutable_diverged()->set_epoch(comparison.epoch.value());
      answer->mutable_diverged()->set_end(comparison.epoch_end.value());
      return std::nullopt;
    case replica::LogComparison::Result::kRestart:
      answer->mutable_restart()->set_begin(begin.value());
      answer->mutable_restart()->set_tombstone_floor(tombstone_floor.value());
      if (comparison.diverged_at.has_value()) {
        answer->mutable_restart()->set_diverged_at(
            comparison.diverged_at->value());
      }
      return std::nullopt;
    case replica::LogComparison::Result::kAgreed:
      break;
  }
  return Agreement{begin, tombstone_floor};
}

void ExchangeCopies(const std::shared_ptr<Partition>& partition,
                    BrokerId follower, const internal::v1::ReplicaStart& start,
                    internal::v1::ReplicaMark* agreed) {
  if (start.has_copy()) {
    partition->loop()->PostAlways([partition, follower, start] {
      if (!partition->Serve(LeaderEpoch(start.leader_epoch())).ok()) return;
      const internal::v1::WantedBatches& copy = start.copy();
      const Offset end(std::max(copy.begin(), copy.complete_end()));
      replica::BlockedLog log{.end = Offset(start.log_end())};
      for (const auto& [first, producer] : copy.open_transactions())
        log.open.emplace(first, producer);
      partition->damage().repair()->OnCopy(
          follower, log, {{Offset(copy.begin()), end}, copy.encoded()});
    });
  }
  const std::optional<OffsetRange> wanted =
      partition->damage().repair()->Wanted(
          start.has_copy() ? Offset(start.copy().begin()) : kNoOffset);
  if (!wanted.has_value()) return;
  agreed->mutable_wanted()->set_begin(wanted->begin.value());
  agreed->mutable_wanted()->set_end(wanted->end.value());
}

}  // namespace barnabas::broker
