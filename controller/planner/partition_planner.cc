#include "controller/planner/partition_planner.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "metadata/image/broker_state.h"
#include "metadata/image/features.h"
#include "metadata/image/topic_state.h"
#include "metadata/placement/striped_placer.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/topic_partition.h"

namespace barnabas::planner {
namespace {

constexpr std::string_view kPartitionHint = "barnabas broker list";

absl::Status BadAssignment(const std::string& what) {
  return MakeError(ErrorCode::kInvalidReplicaAssignment, what, kPartitionHint);
}

absl::Status CheckReplicaList(const image::ClusterImage& image, int index,
                              const v1::ReplicaAssignment& list) {
  const std::string where = absl::StrCat("replicas of list ", index);
  std::set<int32_t> seen;
  bool live = false;
  for (int32_t id : list.brokers()) {
    const image::BrokerState* broker = image.FindBroker(BrokerId(id));
    if (!seen.insert(id).second) {
      return BadAssignment(absl::StrCat(where, " name broker ", id, " twice"));
    }
    if (broker == nullptr) {
      return BadAssignment(absl::StrCat(where, " name broker ", id,
                                        ", which is not registered"));
    }
    if (broker->draining) {
      return BadAssignment(
          absl::StrCat(where, " name broker ", id, ", which drains"));
    }
    live = live || broker->IsEligible();
  }
  if (!live) {
    return BadAssignment(absl::StrCat(where, " name no live broker"));
  }
  return absl::OkStatus();
}

// Returns for example "3 live brokers (1 more drains)".
std::string CandidateText(int32_t live, int32_t draining, int32_t down) {
  std::string text = absl::StrCat(live, " live broker", live == 1 ? "" : "s");
  if (draining > 0) {
    absl::StrAppend(&text, " that take", live == 1 ? "s" : "", " replicas (",
                    draining, " more drain", draining == 1 ? "s" : "", ")");
  }
  if (down > 0)
    absl::StrAppend(&text, " and ", down, " that ", down == 1 ? "is" : "are",
                    " down");
  return text;
}

// Removes `broker` as leader and from the in-sync set of one partition, if
// another replica can lead.
void PlanTakeover(const PlanContext& context, BrokerId broker,
                  const TopicPartition& key, ElectionSettings& settings,
                  Records& records) {
  const image::ClusterImage& image = context.image;
  const auto may_lead = [&](BrokerId id) {
    return id != broker && IsLive(image, id) &&
           (context.is_stalled == nullptr || !context.is_stalled(id));
  };
  const image::PartitionState& before = *image.FindPartition(key);
  if (!before.HasLeader() || !Contains(before.isr, broker)) return;
  const BrokerId next_leader = ChooseNextLeader(image, before, may_lead);
  if (next_leader == kNoBroker) return;
  image::PartitionState after = before;
  LeaveInSync(broker, settings.MinInSync(key.topic, before), after);
  if (after.leader == broker) after.leader = next_leader;
  AddDifference(key, before, after, records);
}

}  // namespace

absl::StatusOr<placement::Assignment> PlaceReplicas(
    const image::ClusterImage& image, int32_t partitions, int32_t factor,
    uint64_t seed, absl::FunctionRef<placement::Rank(BrokerId)> rank_of) {
  placement::PlacementRequest request;
  int32_t draining = 0;
  image.ForEachBroker([&](const image::BrokerState& broker) {
    if (broker.draining) {
      if (broker.IsEligible()) ++draining;
      return;
    }
    request.candidates.push_back(
        {broker.id, broker.rack, broker.IsEligible(), rank_of(broker.id)});
  });
  const int32_t live = image::LiveBrokerCount(image);
  const int32_t down = static_cast<int32_t>(request.candidates.size()) - live;
  if (live == 0) {
    return WithRetryAfter(
        MakeError(ErrorCode::kBrokerNotAvailable,
                  draining == 0
                      ? std::string("no broker is live")
                      : absl::StrCat("all ", draining, " live brokers drain"),
                  kPartitionHint),
        1000);
  }
  if (factor < 1 || factor > kReplicationFactorMax) {
    return MakeError(ErrorCode::kInvalidReplicationFactor,
                     absl::StrCat("replication factor ", factor,
                                  " is not in 1…", kReplicationFactorMax),
                     kPartitionHint);
  }
  if (factor > live + down) {
    return MakeError(ErrorCode::kInvalidReplicationFactor,
                     absl::StrCat("replication factor ", factor, " > ",
                                  CandidateText(live, draining, down)),
                     kPartitionHint);
  }
  request.partitions = partitions;
  request.factor = factor;
  request.seed = seed;
  return placement::StripedPlacer().Place(request);
}

absl::StatusOr<placement::Assignment> NewReplicas::Place(
    const PlanContext& context, const image::TopicState* topic,
    int32_t partitions, int32_t factor, uint64_t seed) {
  std::map<BrokerId, int64_t> of_topic;
  for (size_t i = 0; topic != nullptr && i < topic->partitions.size(); ++i) {
    for (const BrokerId id : topic->partitions[i].replicas) ++of_topic[id];
  }
  auto assignment =
      PlaceReplicas(context.image, partitions, factor, seed, [&](BrokerId id) {
        return placement::Rank{
            0, context.disk_of(id), of_topic[id],
            context.image.CountPartitionsOn(id) + placed_[id]};
      });
  if (!assignment.ok()) return assignment;
  for (const std::vector<BrokerId>& replicas : *assignment) {
    for (const BrokerId id : replicas) ++placed_[id];
  }
  return assignment;
}

absl::StatusOr<placement::Assignment> CheckAssignment(
    const image::ClusterImage& image, const ManualAssignment& manual) {
  placement::Assignment assignment;
  for (int i = 0; i < manual.size(); ++i) {
    const v1::ReplicaAssignment& list = manual.Get(i);
    if (list.brokers_size() != manual.Get(0).brokers_size()) {
      return BadAssignment(
          absl::StrCat("list ", i, " has ", list.brokers_size(),
                       " replicas, list 0 has ", manual.Get(0).brokers_size()));
    }
    if (list.brokers_size() < 1 ||
        list.brokers_size() > kReplicationFactorMax) {
      return BadAssignment(
          absl::StrCat("list ", i, " has ", list.brokers_size(),
                       " replicas, not 1…", kReplicationFactorMax));
    }
    const absl::Status checked = CheckReplicaList(image, i, list);
    if (!checked.ok()) return checked;
    std::vector<BrokerId>& replicas = assignment.emplace_back();
    for (int32_t id : list.brokers()) replicas.push_back(BrokerId(id));
  }
  return assignment;
}

internal::v1::ClusterRecord NewPartition(const image::ClusterImage& image,
                                         const TopicId& topic,
                                         PartitionIndex partition,
                                         const std::vector<BrokerId>& replicas,
                                         int32_t in_sync_max, bool synced,
                                         LeaderEpoch epoch,
                                         const image::Placement& placement) {
  internal::v1::ClusterRecord record;
  internal::v1::PartitionRecord* added = record.mutable_partition();
  added->set_topic_id(topic.ToString());
  added->set_partition(partition.value());
  added->set_leader(kNoBroker.value());
  added->set_leader_epoch(epoch.value());
  for (BrokerId id : replicas) {
    added->add_replicas(id.value());
    if (!IsLive(image, id) || added->isr_size() >= in_sync_max) continue;
    if (added->isr_size() == 0) added->set_leader(id.value());
    added->add_isr(id.value());
  }
  if (image::Replicates(image)) added->set_synced(synced);
  if (image::Balances(image) && placement != image::Placement())
    placement.WriteTo(added->mutable_placement());
  return record;
}

void PlanLeaving(const image::ClusterImage& image, BrokerId broker,
                 LogState logs, Records& records) {
  const auto may_lead = [&](BrokerId id) {
    return id != broker && IsLive(image, id);
  };
  ElectionSettings settings(image);
  for (const TopicPartition& key : image.PartitionsOn(broker)) {
    const image::PartitionState& before = *image.FindPartition(key);
    if (!Contains(before.isr, broker) && !Contains(before.elr, broker)) {
      continue;
    }
    image::PartitionState after = before;
    const int32_t min_in_sync = settings.MinInSync(key.topic, before);
    // After a recovery, running brokers register like crashed ones. The
    // election tells them apart by their reports.
    if (logs == LogState::kReplaced ||
        (logs == LogState::kUnproven && !before.synced && !before.unproven)) {
      DiscardLog(broker, min_in_sync, after);
    }
    // The last in-sync replica stays, because only its log has all acknowledged
    // records.
    LeaveInSync(broker, min_in_sync, after);
    if (before.isr.size() == 1 && image::ComparesLogs(image)) {
      // An eligible replica leads only after a comparison of the logs.
      if (after.leader == broker) after.leader = kNoBroker;
    } else if (after.leader == broker) {
      ElectLeader(image, may_lead, min_in_sync, after);
      if (settings.AllowsUnclean(key.topic)) {
        ElectUnclean(image, may_lead, after);
      }
    }
    AddDifference(key, before, after, records);
  }
}

void PlanStalled(const PlanContext& context, BrokerId broker,
                 Records& records) {
  ElectionSettings settings(context.image);
  for (const TopicPartition& key : context.image.PartitionsOn(broker))
    PlanTakeover(context, broker, key, settings, records);
}

void PlanOffline(const PlanContext& context, BrokerId broker,
                 const internal::v1::BrokerFaults& faults, Records& records) {
  std::set<TopicPartition> keys;
  for (const internal::v1::OfflinePartitions& offline : faults.offline()) {
    const std::optional<TopicId> topic = TopicId::Parse(offline.topic_id());
    if (!topic.has_value()) continue;
    for (const int32_t index : offline.partitions())
      keys.insert({*topic, PartitionIndex(index)});
  }
  ElectionSettings settings(context.image);
  for (const TopicPartition& key : keys) {
    // The topic may have been deleted since the heartbeat was sent.
    if (context.image.FindPartition(key) != nullptr)
      PlanTakeover(context, broker, key, settings, records);
  }
}

void PlanReturning(const image::ClusterImage& image, BrokerId broker,
                   Records& records) {
  const auto may_lead = [&](BrokerId id) {
    return id == broker || IsLive(image, id);
  };
  ElectionSettings settings(image);
  for (const TopicPartition& key : image.PartitionsOn(broker)) {
    const image::PartitionState& before = *image.FindPartition(key);
    if (before.HasLeader()) continue;
    image::PartitionState after = before;
    ElectLeader(image, may_lead, settings.MinInSync(key.topic, before), after);
    if (settings.AllowsUnclean(key.topic)) ElectUnclean(image, may_lead, after);
    AddDifference(key, before, after, records);
  }
}

}  // namespace barnabas::planner
