// DescribeTopicPartitions (KIP-966): topics in the order of their names, in
// pages. Unlike Metadata, it shows the eligible leader replicas and never
// creates a topic. A request without names asks for all topics.
#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/api/admin_items.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/rights.h"
#include "metadata/view/topic_ref.h"
#include "proto/types/offsets_topic.h"

namespace barnabas::broker {
namespace {

using TopicPage = kafka::DescribeTopicPartitionsResponse;

// Kafka's limit.
constexpr int32_t kPartitionsPerPageMax = 2000;

TopicPage::Partition DescribeForPage(const KafkaCall& call,
                                     const image::ClusterImage& image,
                                     const image::PartitionState& state,
                                     int32_t index) {
  const auto is_listed = [&](BrokerId broker) {
    return LiveEndpointOf(call, image.FindBroker(broker)) != nullptr;
  };
  TopicPage::Partition partition{
      .partition_index = index,
      .leader_id = is_listed(state.leader) ? state.leader.value() : -1,
      .leader_epoch = state.leader_epoch.value(),
      .replica_nodes = NumbersOfBrokers(state.replicas),
      .isr_nodes = NumbersOfBrokers(state.isr),
      .eligible_leader_replicas = NumbersOfBrokers(state.elr),
      .last_known_elr = std::vector<int32_t>()};
  for (const BrokerId replica : state.replicas) {
    if (!is_listed(replica))
      partition.offline_replicas.push_back(replica.value());
  }
  return partition;
}

TopicPage PageOf(const KafkaCall& call, const image::ClusterImage& image,
                 const std::set<std::string_view>& names,
                 const kafka::PartitionCursor& begin, int32_t room,
                 bool named) {
  TopicPage page;
  for (const std::string_view name : names) {
    if (name < begin.topic_name) continue;
    if (room == 0) {
      page.next_cursor = {std::string(name), 0};
      break;
    }
    page.topics.push_back(
        {.name = std::string(name),
         .is_internal = IsInternalTopic(name),
         .topic_authorized_operations =
             OperationsOn(call, access::Topic(name), kAllTopicOperations)});
    TopicPage::Topic& entry = page.topics.back();
    if (named)
      entry.error_code = call.ErrorOf(
          Authorize(call, v1::OPERATION_DESCRIBE, access::Topic(name)));
    if (entry.error_code != kafka::Error::kNone) continue;
    const image::TopicState* topic = image.FindTopic(name);
    if (topic == nullptr) {
      entry.error_code = call.Count(view::CheckTopicSyntax(name).ok()
                                        ? kafka::Error::kUnknownTopicOrPartition
                                        : kafka::Error::kInvalidTopicException);
      continue;
    }
    entry.topic_id = topic->id;
    for (int32_t index = name == begin.topic_name ? begin.partition_index : 0;
         index < std::ssize(topic->partitions); ++index) {
      if (room-- == 0) {
        page.next_cursor = {topic->name, index};
        return page;
      }
      entry.partitions.push_back(
          DescribeForPage(call, image, topic->partitions[index], index));
    }
  }
  return page;
}

}  // namespace

void ServeDescribeTopicPartitions(
    const KafkaCallPtr& call,
    const kafka::DescribeTopicPartitionsRequest& request) {
  const image::ClusterImage image = call->context().table->image();
  const kafka::PartitionCursor begin =
      request.cursor.value_or(kafka::PartitionCursor());
  std::set<std::string_view> names;
  for (const auto& [name] : request.topics) names.insert(name);
  if (begin.partition_index < 0 ||
      (request.cursor.has_value() && !names.empty() &&
       !names.contains(begin.topic_name))) {
    TopicPage refusal;
    for (const auto& [name] : request.topics) {
      refusal.topics.push_back(
          {call->Count(kafka::Error::kInvalidRequest), name});
    }
    return call->Reply(refusal);
  }
  if (request.topics.empty()) {
    // Each topic has a partition, so further ones could not be on the page.
    image.ForEachTopic([&](const image::TopicState& topic) {
      if (topic.name >= begin.topic_name &&
          std::ssize(names) < kPartitionsPerPageMax + 2 &&
          MaySee(*call, access::Topic(topic.name))) {
        names.insert(topic.name);
      }
    });
  }
  call->Reply(PageOf(
      *call, image, names, begin,
      std::clamp(request.response_partition_limit, 1, kPartitionsPerPageMax),
      !request.topics.empty()));
}

}  // namespace barnabas::broker
