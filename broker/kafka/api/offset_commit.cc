// OffsetCommit: stores the positions of a group.
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/kafka/api/coordinator_call.h"
#include "broker/kafka/api/group_apis.h"
#include "proto/types/error_proto.h"
#include "proto/types/text.h"

namespace barnabas::broker {
namespace {

// Gives the result of the coordinator to the partitions without an error.
void AddCommitResult(const KafkaCall& call, const group::KafkaCommitted& result,
                     kafka::OffsetCommitResponse& response) {
  std::map<std::pair<std::string, int32_t>, kafka::Error> refused;
  for (const v1::RefusedOffset& offset : result.refused) {
    refused[{offset.topic(), offset.partition()}] =
        call.ErrorOf(FromProto(offset.error()));
  }
  for (auto& topic : response.topics) {
    for (auto& [index, error] : topic.partitions) {
      if (error != kafka::Error::kNone) continue;
      const auto found =
          refused.empty() ? refused.end() : refused.find({topic.name, index});
      error = found == refused.end() ? result.error_code : found->second;
      // The topic was deleted and created again since this broker looked.
      if (error == kafka::Error::kInconsistentTopicId)
        error = kafka::Error::kUnknownTopicId;
    }
  }
}

}  // namespace

void ServeOffsetCommit(const KafkaCallPtr& call,
                       kafka::OffsetCommitRequest request) {
  constexpr kafka::Version kTopicIdsSince = 10;
  const bool by_id = call->version() >= kTopicIdsSince;
  const image::ClusterImage image = call->context().table->image();
  group::KafkaCommit commit = {
      .group_id = std::move(request.group_id),
      .sender = {std::move(request.member_id),
                 request.group_instance_id.value_or(""),
                 request.generation_id_or_member_epoch}};
  kafka::OffsetCommitResponse response;
  for (auto& named : request.topics) {
    const image::TopicState* topic =
        by_id ? image.FindTopic(named.topic_id) : image.FindTopic(named.name);
    auto& answer = response.topics.emplace_back();
    answer.name = topic == nullptr ? std::move(named.name) : topic->name;
    answer.topic_id = named.topic_id;
    for (const auto& partition : named.partitions) {
      const int32_t index = partition.partition_index;
      auto& [echoed, error] = answer.partitions.emplace_back();
      echoed = index;
      if (topic == nullptr || index < 0 ||
          index >= std::ssize(topic->partitions)) {
        error = call->Count(topic == nullptr && by_id
                                ? kafka::Error::kUnknownTopicId
                                : kafka::Error::kUnknownTopicOrPartition);
        continue;
      }
      // The coordinator refuses the commit anyway.
      if (commit.offsets.size() > kPartitionsPerGroupMax) continue;
      v1::GroupOffset* offset = commit.offsets.Add();
      offset->set_topic(topic->name);
      if (by_id) offset->set_topic_id(topic->id.ToString());
      offset->set_partition(index);
      offset->set_offset(partition.committed_offset);
      offset->set_leader_epoch(partition.committed_leader_epoch);
      // One byte more than the limit suffices for the refusal.
      offset->set_metadata(
          ToUtf8(partition.committed_metadata.value_or("").substr(
              0, kCommitMetadataBytesMax + 1)));
    }
  }
  if (commit.offsets.empty()) return call->Reply(response);
  CallCoordinator<group::KafkaCommitted>(
      call, std::move(commit),
      [call, response = std::move(response)](
          const group::KafkaCommitted& result) mutable {
        AddCommitResult(*call, result, response);
        call->Reply(response);
      });
}

}  // namespace barnabas::broker
