// AlterReplicaLogDirs. A broker has one data directory, so the only valid
// request names the directory in which the replica already is.
#include <map>
#include <string>

#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/rights.h"
#include "proto/types/text.h"

namespace barnabas::broker {

void ServeAlterReplicaLogDirs(
    const KafkaCallPtr& call,
    const kafka::AlterReplicaLogDirsRequest& request) {
  // As in Kafka, the last directory counts if a partition is repeated.
  std::map<std::string, std::map<int32_t, bool>> names_own_directory;
  for (const auto& [path, topics] : request.dirs) {
    const bool is_own = path == ToUtf8(call->context().data_dir);
    for (const auto& [name, partitions] : topics) {
      auto& of_topic = names_own_directory[name];
      for (const int32_t index : partitions) of_topic[index] = is_own;
    }
  }
  const image::ClusterImage image = call->context().table->image();
  const bool allowed =
      Authorize(*call, v1::OPERATION_ALTER, access::Cluster()).ok();
  kafka::AlterReplicaLogDirsResponse response;
  for (const auto& [name, partitions] : names_own_directory) {
    if (partitions.empty()) continue;
    const image::TopicState* topic = image.FindTopic(name);
    response.results.push_back({.topic_name = name});
    for (const auto& [index, is_own] : partitions) {
      kafka::Error error = kafka::Error::kNone;
      if (!allowed) {
        error = kafka::Error::kClusterAuthorizationFailed;
      } else if (!is_own) {
        error = kafka::Error::kLogDirNotFound;
      } else if (topic == nullptr || index < 0 ||
                 index >= std::ssize(topic->partitions)) {
        error = kafka::Error::kUnknownTopicOrPartition;
      } else if (call->context().table->Find(
                     {topic->id, PartitionIndex(index)}) == nullptr) {
        error = kafka::Error::kReplicaNotAvailable;
      }
      response.results.back().partitions.push_back({index, call->Count(error)});
    }
  }
  call->Reply(response);
}

}  // namespace barnabas::broker
