// ListPartitionReassignments: the moves in the image of this broker. As in
// Kafka, unknown topics and partitions are left out, and `replicas` contains
// both the replicas that are added and those that are removed.
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/api/admin_items.h"
#include "broker/kafka/rights.h"

namespace barnabas::broker {

void ServeListPartitionReassignments(
    const KafkaCallPtr& call,
    kafka::ListPartitionReassignmentsRequest request) {
  if (RefusesCluster<kafka::ListPartitionReassignmentsResponse>(
          *call, v1::OPERATION_DESCRIBE))
    return;
  const bool all = !request.topics.has_value();
  std::map<std::string_view, std::set<int32_t>> wanted;
  if (!all) {
    for (const auto& [name, partitions] : *request.topics) {
      wanted[name].insert(partitions.begin(), partitions.end());
    }
  }
  kafka::ListPartitionReassignmentsResponse response;
  response.error_message.reset();
  const image::ClusterImage image = call->context().table->image();
  image.ForEachTopic([&](const image::TopicState& topic) {
    const auto named = wanted.find(topic.name);
    if (!all && named == wanted.end()) return;
    std::vector<kafka::ListPartitionReassignmentsResponse::Partition> moves;
    for (int32_t i = 0; i < std::ssize(topic.partitions); ++i) {
      const image::PartitionState& partition = topic.partitions[i];
      if (partition.adding.empty() && partition.removing.empty()) continue;
      if (!all && !named->second.contains(i)) continue;
      moves.push_back({i, NumbersOfBrokers(partition.replicas),
                       NumbersOfBrokers(partition.adding),
                       NumbersOfBrokers(partition.removing)});
    }
    if (!moves.empty())
      response.topics.push_back({topic.name, std::move(moves)});
  });
  call->Reply(response);
}

}  // namespace barnabas::broker
