#include "client/producer/leader_links.h"

#include <algorithm>

namespace barnabas::client {

LeaderLinks::Route LeaderLinks::RouteOf(ProducerPartition* partition) {
  const std::string* endpoint =
      cluster_.EndpointOf(partition->topic, partition->index);
  if (endpoint == nullptr) return {};
  std::unique_ptr<ProduceLink>& link = links_[*endpoint];
  if (link == nullptr) link = std::make_unique<ProduceLink>(&deps_, *endpoint);
  const std::string& topic_id = cluster_.Find(partition->topic)->id;
  const bool moved =
      partition->link != link.get() || partition->topic_id != topic_id;
  if (moved && partition->window.IsInFlight()) return {nullptr, true};
  if (partition->topic_id != topic_id) {
    partitions_.erase({partition->topic_id, partition->index});
    partition->topic_id = topic_id;
    partitions_[{topic_id, partition->index}] = partition;
  }
  return {link.get(), false};
}

ProducerPartition* LeaderLinks::Find(const ProduceLink* link,
                                     const std::string& topic_id,
                                     int32_t index) const {
  const auto found = partitions_.find({topic_id, index});
  if (found == partitions_.end() || found->second->link != link) return nullptr;
  return found->second;
}

ProducerPartition* LeaderLinks::FindRefused(
    const ProduceLink* link, const v1::ProduceFailure& failure) const {
  if (partitions_.contains({failure.topic_id(), failure.partition()})) {
    return Find(link, failure.topic_id(), failure.partition());
  }
  for (ProducerPartition* partition : PartitionsOn(link)) {
    if (partition->index == failure.partition() &&
        (failure.topic().empty() || failure.topic() == partition->topic) &&
        partition->window.IsInFlight(failure.sequence())) {
      return partition;
    }
  }
  return nullptr;
}

std::vector<ProducerPartition*> LeaderLinks::PartitionsOn(
    const ProduceLink* link) const {
  std::vector<ProducerPartition*> partitions;
  for (const auto& [key, partition] : partitions_) {
    if (partition->link == link) partitions.push_back(partition);
  }
  return partitions;
}

bool LeaderLinks::IsSilent(const std::string& endpoint) const {
  const auto found = links_.find(endpoint);
  return found != links_.end() && found->second->IsSilent();
}

bool LeaderLinks::IsLedElsewhere(const ProducerPartition& partition) const {
  if (partition.link == nullptr || !partition.link->IsSilent()) return false;
  const std::string* leader =
      cluster_.EndpointOf(partition.topic, partition.index);
  return leader != nullptr && *leader != partition.link->endpoint();
}

std::vector<ProducerPartition*> LeaderLinks::LedElsewhere() const {
  std::vector<ProducerPartition*> moved;
  const bool any_silent =
      std::any_of(links_.begin(), links_.end(),
                  [](const auto& link) { return link.second->IsSilent(); });
  if (!any_silent) return moved;
  for (const auto& [key, partition] : partitions_) {
    if (IsLedElsewhere(*partition)) moved.push_back(partition);
  }
  return moved;
}

void LeaderLinks::Leave(ProducerPartition* partition) {
  ProduceLink* const link = partition->link;
  std::erase(link->ready_partitions, partition);
  std::erase(link->gathering_partitions, partition);
  partition->ready = false;
  partition->gathering = false;
  for (const uint64_t frame : partition->window.FramesInFlight()) {
    link->Resolve(frame);
  }
  partition->window.OnBroken();
  partition->link = nullptr;
}

void LeaderLinks::Close() {
  for (auto& [endpoint, link] : links_) link->Close();
}

bool LeaderLinks::AnyEnding() const {
  for (const auto& [endpoint, link] : links_) {
    if (link->IsEnding()) return true;
  }
  return false;
}

}  // namespace barnabas::client
