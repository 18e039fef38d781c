#include "controller/planner/yield_planner.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "metadata/image/broker_state.h"
#include "metadata/image/features.h"

namespace barnabas::planner {
namespace {

void AddYield(const TopicPartition& key, const image::PartitionState& partition,
              BrokerId successor, Yields& yields) {
  internal::v1::YieldLeadership& yield = yields.emplace_back();
  yield.set_topic_id(key.topic.ToString());
  yield.set_partition(key.partition.value());
  yield.set_leader_epoch(partition.leader_epoch.value());
  yield.set_successor(successor.value());
}

bool IsFull(const Yields& yields) {
  return yields.size() >= static_cast<size_t>(kYieldsMax);
}

bool AcceptsLeadership(const image::ClusterImage& image, BrokerId id) {
  const image::BrokerState* broker = image.FindBroker(id);
  return broker != nullptr && broker->AcceptsNewReplicas();
}

template <typename Visit>
void ForEachPartition(const image::ClusterImage& image, Visit visit) {
  image.ForEachTopic([&](const image::TopicState& topic) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      visit(TopicPartition{topic.id, PartitionIndex(static_cast<int32_t>(i))},
            topic.partitions[i]);
    }
  });
}

}  // namespace

void PlanNextLeader(const PlanContext& context, const TopicPartition& key,
                    BrokerId successor, Records& records, Yields& yields) {
  const image::PartitionState& partition = *context.image.FindPartition(key);
  const image::BrokerState* leader = context.image.FindBroker(partition.leader);
  if (image::Replicates(context.image) && leader != nullptr &&
      !leader->fenced && context.can_yield != nullptr &&
      context.can_yield(partition.leader)) {
    return AddYield(key, partition, successor, yields);
  }
  AddPartitionChange(key, records)->set_leader(successor.value());
}

Departure PlanDeparture(const image::ClusterImage& image, BrokerId broker) {
  const auto may_lead = [&](BrokerId id) {
    return id != broker && IsLive(image, id);
  };
  Departure departure;
  for (const TopicPartition& key : image.PartitionsOn(broker)) {
    const image::PartitionState& partition = *image.FindPartition(key);
    if (partition.leader != broker ||
        std::none_of(partition.replicas.begin(), partition.replicas.end(),
                     may_lead)) {
      continue;
    }
    ++departure.remaining;
    const BrokerId successor = ChooseNextLeader(image, partition, may_lead);
    if (successor == kNoBroker || IsFull(departure.yields)) continue;
    AddYield(key, partition, successor, departure.yields);
  }
  return departure;
}

Yields PlanDrainingYields(const image::ClusterImage& image, BrokerId broker) {
  const auto may_lead = [&](BrokerId id) {
    return id != broker && AcceptsLeadership(image, id);
  };
  Yields yields;
  for (const TopicPartition& key : image.PartitionsOn(broker)) {
    if (IsFull(yields)) break;
    const image::PartitionState& partition = *image.FindPartition(key);
    if (partition.leader != broker) continue;
    const BrokerId successor = ChooseNextLeader(image, partition, may_lead);
    if (successor != kNoBroker) AddYield(key, partition, successor, yields);
  }
  return yields;
}

void PlanMoveYield(const image::ClusterImage& image, const TopicPartition& key,
                   const image::PartitionState& partition, Yields& yields) {
  if (!Contains(partition.removing, partition.leader) ||
      !IsMoveCopied(partition,
                    ElectionSettings(image).MinInSync(key.topic, partition)))
    return;
  const BrokerId successor =
      ChooseNextLeader(image, partition, [&](BrokerId id) {
        return !Contains(partition.removing, id) && IsLive(image, id);
      });
  if (successor != kNoBroker) AddYield(key, partition, successor, yields);
}

Yields PlanMoveYields(const image::ClusterImage& image) {
  Yields yields;
  ForEachPartition(image, [&](const TopicPartition& key,
                              const image::PartitionState& partition) {
    PlanMoveYield(image, key, partition, yields);
  });
  return yields;
}

Yields PlanBalance(const image::ClusterImage& image,
                   absl::FunctionRef<bool(BrokerId)> is_steady) {
  Yields yields;
  ForEachPartition(image, [&](const TopicPartition& key,
                              const image::PartitionState& partition) {
    const BrokerId preferred = partition.replicas[0];
    if (!partition.HasLeader() || partition.leader == preferred ||
        !Contains(partition.isr, preferred) ||
        Contains(partition.removing, preferred) ||
        !AcceptsLeadership(image, preferred) || !is_steady(preferred)) {
      return;
    }
    AddYield(key, partition, preferred, yields);
  });
  return yields;
}

Yields PlanPeriodicYields(const image::ClusterImage& image,
                          const std::set<BrokerId>& steady) {
  Yields yields = PlanMoveYields(image);
  const Yields preferred =
      PlanBalance(image, [&](BrokerId id) { return steady.contains(id); });
  yields.insert(yields.end(), preferred.begin(), preferred.end());
  return yields;
}

bool IsCurrent(const image::ClusterImage& image,
               const internal::v1::YieldLeadership& yield) {
  const std::optional<TopicId> topic = TopicId::Parse(yield.topic_id());
  if (!topic.has_value()) return false;
  const image::PartitionState* partition =
      image.FindPartition({*topic, PartitionIndex(yield.partition())});
  const BrokerId successor(yield.successor());
  return partition != nullptr &&
         partition->leader_epoch.value() == yield.leader_epoch() &&
         partition->HasLeader() && partition->leader != successor &&
         Contains(partition->isr, successor) && IsLive(image, successor);
}

}  // namespace barnabas::planner
