#include "tests/sim/tiered_faults.h"

#include <algorithm>

#include "broker/coordinator/coordinator.h"
#include "tests/storage/remote/memory_log.h"

namespace barnabas::sim {
namespace {

// They equal the sizes of BrokerNode, so that a witness builds equal objects.
constexpr remote::ChunkSizes kForgedSizes = {
    .chunk_bytes = 4 * kKiB, .block_bytes = 512, .page_chunks = 3};

void ProposeToWitness(BrokerNode& leader, BrokerId witness,
                      const remote::ExtensionPlan& plan,
                      const remote::Extension& extension) {
  const TopicPartition& key = extension.manifest.key;
  internal::v1::RemoteCall call;
  call.set_version(leader.image().version().value());
  call.set_partition(key.ToString());
  call.set_leader_epoch(
      leader.image().FindPartition(key)->leader_epoch.value());
  internal::v1::WitnessCall& asked = *call.mutable_witness();
  asked.set_previous(leader.image().RemoteOf(key).manifest());
  asked.set_manifest(extension.objects.back().ref.Encode());
  asked.set_start(extension.manifest.start.value());
  asked.set_end(extension.manifest.end.value());
  asked.set_time_ms(plan.time_ms);
  asked.set_producer_expiration_ms(plan.producer_expiration_ms);
  internal::v1::SubjectCall envelope;
  envelope.set_subject(internal::v1::SubjectCall::SUBJECT_REMOTE);
  envelope.set_broker_id(witness.value());
  envelope.set_once(true);
  envelope.set_body(call.SerializeAsString());
  // The committed metadata shows the result.
  leader.coordinator().peers()->CallSubject(
      std::move(envelope), absl::Seconds(5), [](const auto&) {});
}

}  // namespace

void TieredFaults::OnTask() {
  const TieredChecker::Deps& run = checker_.deps();
  for (const SimPartition& partition : *run.partitions) {
    const TopicPartition& key = partition.key;
    if (!forbidden_.empty() &&
        forbidden_.contains(run.replicas->image().RemoteOf(key).manifest()))
      run.violations->Break("O4: a wrong upload is committed for " +
                            partition.name);
    if (!compacts_at_cuts_ || !partition.compacted) continue;
    for (const auto& broker : *run.brokers) CompactIfHeld(*broker, key);
  }
}

void TieredFaults::CompactIfHeld(BrokerNode& broker,
                                 const TopicPartition& key) {
  const auto replica = broker.up() ? broker.Find(key) : nullptr;
  if (replica == nullptr ||
      replica->tier().compaction_limit() == Offset(INT64_MAX)) {
    held_.erase({broker.id(), key});
    return;
  }
  const auto now = replica->Serve(std::nullopt, broker::ReadFrom::kAnyReplica);
  if (!now.ok()) return;
  const auto [held, is_new] =
      held_.try_emplace({broker.id(), key}, now->stable_end);
  if (std::exchange(held->second, now->stable_end) < now->stable_end)
    broker.Compact(key, /*rolls=*/false);
  if (!is_new) return;
  replica->loop()->PostAlways([replica] {
    const auto roll = [](const broker::PartitionSettings&, Offset,
                         log::PartitionLog* log) {
      return log->cleaning().RollActive(log::RollWhen::kAlways).status();
    };
    // The leader may have changed, or its disk may be full.
    replica->RunOnLog(roll).IgnoreError();
  });
}

void TieredFaults::Step(bool has_wrong_leader) {
  if (decisions_.Chance(compacts_at_cuts_ ? 0.02 : 0.1) &&
      decisions_.Take(compacts_at_cuts_ ? "stop compacting at cuts"
                                        : "compact at cuts"))
    compacts_at_cuts_ = !compacts_at_cuts_;
  if (!has_wrong_leader) return;
  const TieredChecker::Deps& run = checker_.deps();
  for (const SimPartition& partition : *run.partitions) {
    const image::PartitionState& state =
        *run.replicas->image().FindPartition(partition.key);
    const int64_t kind =
        decisions_.Draw(0, static_cast<int>(Wrong::kFutureVersion) + 1);
    const BrokerId witness =
        state.replicas[decisions_.Draw(0, std::ssize(state.replicas))];
    if (partition.compacted || witness == state.leader) continue;
    for (const auto& broker : *run.brokers) {
      if (broker->id() == state.leader && broker->up() &&
          decisions_.Take("upload wrongly", state.leader.value(), kind))
        UploadWrongly(*broker, witness, partition.key,
                      static_cast<Wrong>(kind));
    }
  }
}

absl::StatusOr<remote::Extension> TieredFaults::ExtendWithChangedRecords(
    const remote::Manifest& manifest, const remote::ExtensionPlan& plan) const {
  remote::MemoryLog copy(&checker_.deps().loop->clock(), kMiB);
  for (const auto& [next, batch] : checker_.BatchesOf(manifest.key)) {
    if (next <= manifest.end) continue;
    record::BatchHeader header = batch.header;
    std::string bytes = batch.bytes;
    ++header.base_timestamp_ms;
    ++header.max_timestamp_ms;
    support::Reseal(header, &bytes);
    copy.Append(bytes);
  }
  return remote::Extend(manifest, *copy.log, plan, kForgedSizes);
}

void TieredFaults::UploadWrongly(BrokerNode& leader, BrokerId witness,
                                 const TopicPartition& key, Wrong wrong) {
  const auto replica = leader.Find(key);
  if (replica == nullptr) return;
  const auto now = replica->Serve(std::nullopt);
  const auto manifest = replica->tier().manifest();
  if (!now.ok() || manifest == nullptr) return;
  remote::ExtensionPlan plan{
      .upload = {leader.image().version(), forged_.size()},
      .start = std::max(manifest->start,
                        leader.image().FindPartition(key)->log_start),
      .end = now->stable_end,
      .time_ms = checker_.deps().loop->clock().WallMs()};
  switch (wrong) {
    case Wrong::kRecords:
      break;
    case Wrong::kTail:
      plan.end = now->log_end;
      break;
    case Wrong::kStart:
      plan.start = plan.start.Plus(5);
      break;
    case Wrong::kClock:
      plan.time_ms += 100 * kHourMs;
      break;
    case Wrong::kOldVersion:
      if (leader.image().RemoteOf(key).version() == 0) return;
      plan.upload.stamp = LogIndex(leader.image().RemoteOf(key).version() - 1);
      break;
    case Wrong::kFutureVersion:
      plan.upload.stamp = plan.upload.stamp.Plus(1000);
      break;
  }
  if (plan.end <= std::max(plan.start, manifest->end)) return;
  const auto extension =
      wrong == Wrong::kRecords
          ? ExtendWithChangedRecords(*manifest, plan)
          : remote::Extend(*manifest, **replica->Log(), plan, kForgedSizes);
  // The leader may have trimmed the records already.
  if (!extension.ok()) return;
  for (const remote::NewObject& each : extension->objects) {
    store_.objects[each.ref.NameIn(key)] = each.bytes;
    forged_.insert(each.ref.NameIn(key));
  }
  // A later commit or trim can make these two right, so TieredChecker decides.
  if (wrong != Wrong::kTail && wrong != Wrong::kStart)
    forbidden_.insert(extension->objects.back().ref.Encode());
  ++checker_.counts()["wrong uploads"];
  ProposeToWitness(leader, witness, plan, *extension);
}

}  // namespace barnabas::sim
