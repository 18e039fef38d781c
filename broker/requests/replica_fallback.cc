#include "broker/requests/replica_fallback.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "broker/partition/batch_verification.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

// Another replica usually leads after a few tens of milliseconds.
constexpr int64_t kFallbackRetryMs = 100;
// A follower needs some attempts to take a damaged batch from its set-aside.
constexpr absl::Duration kFollowerPatience = absl::Seconds(3);

absl::Status AwaitReplica(const Partition& partition, BrokerId self,
                          BrokerId other, const absl::Status& damage) {
  return WithRetryAfter(
      MakeError(
          ErrorCode::kLeaderNotAvailable,
          absl::StrCat("partition ", partition.key().partition.value(), " of ",
                       partition.topic(), " is damaged on broker ",
                       self.value(), " and waits for the replica on broker ",
                       other.value(), ": ", damage.message()),
          absl::StrCat("try again; if this lasts, start broker ", other.value(),
                       ", or move the partition off it if it is lost; if it "
                       "runs, see barnabas partition verify ",
                       partition.topic(), ":",
                       partition.key().partition.value())),
      kFallbackRetryMs);
}

}  // namespace

absl::Status ReplicaFallback::ForReader(
    const std::shared_ptr<Partition>& partition, const absl::Status& error) {
  if (error.ok()) return error;
  const bool unopened = CodeOf(error) == ErrorCode::kCorruptLog;
  if (!unopened && !IsConfirmedDamage(error)) return error;
  const image::ClusterImage image = deps_.image();
  const image::PartitionState* const state =
      image.FindPartition(partition->key());
  if (state == nullptr) return error;
  const OffsetRange range = OffsetRangeOf(error).value_or(OffsetRange{});
  std::map<BrokerId, Offset> ends;
  if (!unopened) ends = Remember(partition, range, state->leader_epoch);
  if (!image::Replicates(image)) return error;
  for (const std::vector<BrokerId>* complete : {&state->isr, &state->elr}) {
    for (const BrokerId broker : *complete) {
      if (broker == deps_.self) continue;
      return AwaitReplica(*partition, deps_.self, broker, error);
    }
  }
  // No follower can catch up with a log that is not open.
  if (unopened) return error;
  std::vector<BrokerId> candidates = state->replicas;
  std::erase_if(candidates, [&](BrokerId broker) {
    return broker == deps_.self ||
           (ends.contains(broker) && ends[broker] <= range.begin);
  });
  if (candidates.empty()) return error;
  // If the loop is busy, the reader's next attempt asks again.
  static_cast<void>(partition->loop()->Post(
      [this, partition, candidates, epoch = state->leader_epoch] {
        CollectFollowerEnds(partition.get(), candidates, epoch);
      }));
  return AwaitReplica(*partition, deps_.self, candidates.front(), error);
}

std::map<BrokerId, Offset> ReplicaFallback::Remember(
    const std::shared_ptr<Partition>& partition, OffsetRange range,
    LeaderEpoch epoch) {
  std::map<BrokerId, Offset> ends;
  bool first = false;
  {
    absl::MutexLock lock(&mutex_);
    std::erase_if(damaged_, [](const auto& entry) {
      return entry.second.partition.expired();
    });
    DamagedLog& log = damaged_[partition->key()];
    first = log.partition.lock() != partition;
    if (first || log.epoch != epoch) log = {partition, range, epoch, {}};
    log.range = range;
    for (const auto& [broker, follower] : log.follower_ends) {
      if (follower.last) ends[broker] = follower.end;
    }
  }
  if (first && deps_.on_damage != nullptr) {
    deps_.on_damage(partition, range.begin);
  }
  return ends;
}

void ReplicaFallback::CollectFollowerEnds(
    Partition* partition, const std::vector<BrokerId>& followers,
    LeaderEpoch epoch) {
  if (!partition->Serve(epoch).ok() || !partition->leader()->leading()) return;
  absl::MutexLock lock(&mutex_);
  const auto found = damaged_.find(partition->key());
  if (found == damaged_.end() || found->second.epoch != epoch) return;
  for (const BrokerId broker : followers) {
    const replica::FollowerPosition position =
        partition->leader()->state().PositionOf(broker);
    if (!position.ends.has_value()) continue;
    const FollowerEnd now{position.ends->written,
                          partition->loop()->clock().Monotonic()};
    FollowerEnd& known =
        found->second.follower_ends.try_emplace(broker, now).first->second;
    if (known.end != now.end) known = now;
    known.last = now.since - known.since >= kFollowerPatience;
  }
}

absl::Status ReplicaFallback::CheckStart(
    const std::shared_ptr<Partition>& partition, Offset from) {
  {
    absl::MutexLock lock(&mutex_);
    const auto found = damaged_.find(partition->key());
    if (found == damaged_.end() || !found->second.range.Contains(from) ||
        found->second.partition.lock() != partition) {
      return absl::OkStatus();
    }
  }
  const absl::Status status =
      ForReader(partition, VerifyBatchesAt(*partition, from, /*bytes_max=*/1));
  // Other errors come from the first read, when the session has its position.
  return CodeOf(status) == ErrorCode::kLeaderNotAvailable ? status
                                                          : absl::OkStatus();
}

}  // namespace barnabas::broker
