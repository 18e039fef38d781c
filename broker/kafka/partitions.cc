#include "broker/kafka/partitions.h"

#include <algorithm>

#include "broker/requests/topic_lookup.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::broker {

absl::StatusOr<const image::TopicState*> FindKafkaTopic(
    const KafkaCall& call, v1::Operation operation,
    const image::ClusterImage& image, const std::string& name, const Uuid& id) {
  const bool by_id = name.empty() && !id.IsNil();
  if (const image::TopicState* topic = KnownTopicOf(image, name, id)) {
    RETURN_IF_ERROR((by_id ? access::CheckUnnamed : access::Check)(
        image.rules(), call.caller(), operation, access::Topic(topic->name)));
    return topic;
  }
  if (name.empty() && !by_id)
    return MakeError(ErrorCode::kUnknownTopic, "the request names no topic",
                     "set the name of the topic");
  // The lookup of gRPC calls gives the error.
  v1::TopicRef reference;
  reference.set_name(
      ToUtf8(std::string_view(name).substr(0, kTopicNameLengthMax + 1)));
  if (by_id) reference.set_id(id.ToString());
  return FindTopic(call.caller(), operation, image, reference);
}

absl::StatusOr<std::shared_ptr<Partition>> FindKafkaPartition(
    const KafkaCall& call, const image::ClusterImage& image,
    const absl::StatusOr<const image::TopicState*>& topic, int32_t partition) {
  RETURN_IF_ERROR(topic.status());
  return FindPartition(*call.context().table, image, **topic, partition);
}

const image::BrokerEndpoint* LiveEndpointOf(const KafkaCall& call,
                                            const image::BrokerState* broker) {
  return broker == nullptr || broker->fenced
             ? nullptr
             : broker->FindEndpoint(call.context().listener);
}

std::optional<kafka::CurrentLeader> RedirectionOf(
    const KafkaCall& call, kafka::Error error, const absl::Status& status,
    const image::ClusterImage& image, const image::TopicState* topic,
    int32_t partition,
    std::optional<std::vector<kafka::NodeEndpoint>>& endpoints) {
  if (topic == nullptr || (error != kafka::Error::kNotLeaderOrFollower &&
                           error != kafka::Error::kFencedLeaderEpoch))
    return std::nullopt;
  const image::PartitionState* const state =
      image.FindPartition({topic->id, PartitionIndex(partition)});
  if (state == nullptr) return std::nullopt;
  // A partition learns of a new leader before the image has it.
  const LeaderHint hint =
      LeaderOf(status).value_or(LeaderHint{.broker = state->leader,
                                           .epoch = state->leader_epoch,
                                           .endpoint = "",
                                           .metadata_version = {}});
  const image::BrokerState* const leader = image.FindBroker(hint.broker);
  const image::BrokerEndpoint* const address = LiveEndpointOf(call, leader);
  if (address == nullptr) return std::nullopt;
  const int32_t id = leader->id.value();
  if (!endpoints.has_value()) endpoints.emplace();
  if (std::none_of(endpoints->begin(), endpoints->end(),
                   [id](const auto& each) { return each.node_id == id; })) {
    endpoints->push_back({id, address->host, address->port, RackOf(*leader)});
  }
  return kafka::CurrentLeader{id, hint.epoch.value()};
}

}  // namespace barnabas::broker
