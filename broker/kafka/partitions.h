// Finds topics, partitions and brokers as Kafka's requests and responses name
// them. Thread-safe. Errors: those of broker/requests/topic_lookup.h.
#ifndef BARNABAS_BROKER_KAFKA_PARTITIONS_H_
#define BARNABAS_BROKER_KAFKA_PARTITIONS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/kafka/call.h"
#include "broker/requests/topic_lookup.h"
#include "metadata/image/cluster_image.h"
#include "proto/kafka/record_messages.h"

namespace barnabas::broker {

// Everybody may do everything. The bits are Kafka's numbers of the operations
// that exist on a topic (3 to 8, 10, 11).
inline constexpr int32_t kAllTopicOperations = 0b1101'1111'1000;

// Uses `id` if `name` is empty and `id` is not nil.
absl::StatusOr<const image::TopicState*> FindKafkaTopic(
    const KafkaCall& call, v1::Operation operation,
    const image::ClusterImage& image, const std::string& name,
    const Uuid& id = {});
// The same without a check, for a caller whose right is checked. May be null.
inline const image::TopicState* KnownTopicOf(const image::ClusterImage& image,
                                             const std::string& name,
                                             const Uuid& id = {}) {
  return name.empty() ? image.FindTopic(id) : image.FindTopic(name);
}

// Returns the partition if `topic` was found and this broker has a replica.
absl::StatusOr<std::shared_ptr<Partition>> FindKafkaPartition(
    const KafkaCall& call, const image::ClusterImage& image,
    const absl::StatusOr<const image::TopicState*>& topic, int32_t partition);

// A request that knows no leader epoch has -1.
inline std::optional<LeaderEpoch> LeaderEpochOfRequest(int32_t epoch) {
  return epoch == -1 ? std::nullopt : std::make_optional(LeaderEpoch(epoch));
}

// Returns the address of a broker on the listener of the call, unless the
// broker is fenced or lacks that listener.
const image::BrokerEndpoint* LiveEndpointOf(const KafkaCall& call,
                                            const image::BrokerState* broker);

inline std::optional<std::string> RackOf(const image::BrokerState& broker) {
  return broker.rack.empty() ? std::nullopt : std::make_optional(broker.rack);
}

// Returns the leader of a partition if `error` sends the client there, and adds
// its address to `endpoints` (KIP-951). `status` is the cause of the error.
// `topic` may be null.
std::optional<kafka::CurrentLeader> RedirectionOf(
    const KafkaCall& call, kafka::Error error, const absl::Status& status,
    const image::ClusterImage& image, const image::TopicState* topic,
    int32_t partition,
    std::optional<std::vector<kafka::NodeEndpoint>>& endpoints);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_PARTITIONS_H_
