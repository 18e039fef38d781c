#include "metadata/placement/replica_layout.h"

#include <algorithm>
#include <utility>

namespace barnabas::placement {

void ReplicaLayout::AddBroker(Broker broker, const std::string& rack) {
  broker.rack = racks_.emplace(rack, racks_.size()).first->second;
  brokers_.push_back(broker);
}

void ReplicaLayout::AddTopic() {
  const auto next = static_cast<int>(partitions_.size());
  topics_.push_back({next, next, {}});
}

void ReplicaLayout::AddPartition(const Replicas& replicas) {
  ++topics_.back().end;
  partitions_.push_back({static_cast<int>(topics_.size()) - 1, replicas});
  Count(partitions_.back(), 1);
}

bool ReplicaLayout::Has(int partition, int broker) const {
  const Replicas& replicas = ReplicasOf(partition);
  return std::find(replicas.begin(), replicas.end(), broker) != replicas.end();
}

int ReplicaLayout::CountOf(int topic, int broker) const {
  if (topic == kNoTopic) return 0;
  const auto found = topics_[topic].counts.find(broker);
  return found == topics_[topic].counts.end() ? 0 : found->second;
}

int ReplicaLayout::CountInRack(int partition, int rack, int except) const {
  int count = 0;
  for (const int each : ReplicasOf(partition)) {
    if (each != except && brokers_[each].rack == rack &&
        brokers_[each].role != Role::kDeparting)
      ++count;
  }
  return count;
}

Rank ReplicaLayout::RackLimit(int partition, int from) const {
  Rank limit = kAnyRank;
  limit.same_rack = CountInRack(partition, brokers_[from].rack, from);
  return limit;
}

int ReplicaLayout::Choose(int partition, int from, const Rank& limit,
                          Accepts accepts) {
  RankFor(partitions_[partition].topic);
  return ChooseIn(ranking_, partition, from, limit, accepts);
}

int ReplicaLayout::ChooseByTotal(int partition, int from, const Rank& limit,
                                 Accepts accepts) {
  RankFor(kNoTopic);
  return ChooseIn(ranking_, partition, from, limit, accepts);
}

int ReplicaLayout::ChooseIn(const BrokerRanking& ranking, int partition,
                            int from, const Rank& limit,
                            Accepts accepts) const {
  return ranking.Best(
      [&](int rack) { return CountInRack(partition, rack, from); }, limit,
      [&](int broker) { return !Has(partition, broker) && accepts(broker); });
}

void ReplicaLayout::Apply(const Step& step) {
  Partition& partition = partitions_[step.partition];
  Replicas& replicas = partition.replicas;
  Count(partition, -1);
  auto* const from = std::find(replicas.begin(), replicas.end(), step.from);
  auto* const to = std::find(replicas.begin(), replicas.end(), step.to);
  if (step.from == kNobody) {
    replicas.push_back(step.to);
  } else if (step.to == kNobody) {
    replicas.erase(from);
  } else if (to != replicas.end()) {
    std::swap(*from, *to);
  } else {
    *from = step.to;
  }
  Count(partition, 1);
  for (const int broker : {step.from, step.to}) {
    if (broker != kNobody) UpdateRank(broker);
  }
}

void ReplicaLayout::Count(const Partition& partition, int change) {
  if (partition.replicas.empty()) return;
  brokers_[partition.replicas[0]].leaders += change;
  for (const int broker : partition.replicas) {
    brokers_[broker].replicas += change;
    topics_[partition.topic].counts[broker] += change;
  }
}

void ReplicaLayout::RankFor(int topic) {
  if (!std::exchange(ranked_, true)) {
    for (int broker = 0; broker < std::ssize(brokers_); ++broker)
      UpdateRank(broker);
  }
  if (topic == ranked_topic_) return;
  for (const int each : {std::exchange(ranked_topic_, topic), topic}) {
    if (each == kNoTopic) continue;
    for (const auto& [broker, count] : topics_[each].counts) UpdateRank(broker);
  }
}

void ReplicaLayout::UpdateRank(int broker) {
  if (!IsMember(broker)) return;
  const Broker& member = brokers_[broker];
  ranking_.Set(
      broker, member.rack,
      {0, member.standing, CountOf(ranked_topic_, broker), member.replicas});
}

}  // namespace barnabas::placement
