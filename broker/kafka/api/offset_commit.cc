// OffsetCommit and TxnOffsetCommit: store the positions of a group, at once or
// with a transaction.
#include <map>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "broker/group/join_rules.h"
#include "broker/kafka/api/coordinator_call.h"
#include "broker/kafka/api/group_apis.h"
#include "broker/kafka/api/transaction_apis.h"
#include "broker/kafka/rights.h"
#include "proto/types/error_proto.h"
#include "proto/types/text.h"

namespace barnabas::broker {
namespace {

// Gives the result of the coordinator to the partitions without an error.
template <typename Response>
void AddCommitResult(const KafkaCall& call, const group::KafkaCommitted& result,
                     Response& response) {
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
      // Producers know only this code for a member that has lost a partition.
      if (std::is_same_v<Response, kafka::TxnOffsetCommitResponse> &&
          error == kafka::Error::kStaleMemberEpoch)
        error = kafka::Error::kIllegalGeneration;
    }
  }
}

// Returns the offsets of known partitions, and adds all partitions to
// `response`.
template <typename Request, typename Response>
google::protobuf::RepeatedPtrField<v1::GroupOffset> OffsetsIn(
    const KafkaCall& call, const Request& request, bool by_id,
    const absl::Status& of_group, Response& response) {
  const image::ClusterImage image = call.context().table->image();
  google::protobuf::RepeatedPtrField<v1::GroupOffset> offsets;
  for (const auto& named : request.topics) {
    const image::TopicState* topic = image.FindTopic(named.name);
    auto& answer = response.topics.emplace_back();
    if constexpr (requires { named.topic_id; }) {
      if (by_id) topic = image.FindTopic(named.topic_id);
      answer.topic_id = named.topic_id;
    }
    answer.name = topic == nullptr ? named.name : topic->name;
    const absl::Status allowed =
        !of_group.ok() || (by_id && topic == nullptr)
            ? of_group
            : Authorize(call, v1::OPERATION_READ, access::Topic(answer.name));
    for (const auto& partition : named.partitions) {
      const int32_t index = partition.partition_index;
      auto& [echoed, error] = answer.partitions.emplace_back();
      echoed = index;
      if (!allowed.ok()) {
        error = call.ErrorOf(allowed);
        continue;
      }
      if (topic == nullptr || index < 0 ||
          index >= std::ssize(topic->partitions)) {
        error = call.Count(topic == nullptr && by_id
                               ? kafka::Error::kUnknownTopicId
                               : kafka::Error::kUnknownTopicOrPartition);
        continue;
      }
      // The coordinator refuses the commit anyway.
      if (offsets.size() > kPartitionsPerGroupMax) continue;
      v1::GroupOffset* offset = offsets.Add();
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
  return offsets;
}

}  // namespace

void ServeOffsetCommit(const KafkaCallPtr& call,
                       kafka::OffsetCommitRequest request) {
  constexpr kafka::Version kTopicIdsSince = 10;
  const bool by_id = call->version() >= kTopicIdsSince;
  group::KafkaCommit commit = {
      .group_id = std::move(request.group_id),
      .sender = {std::move(request.member_id),
                 request.group_instance_id.value_or(""),
                 request.generation_id_or_member_epoch},
      .retention_ms = request.retention_time_ms};
  kafka::OffsetCommitResponse response;
  commit.offsets = OffsetsIn(
      *call, request, by_id,
      Authorize(*call, v1::OPERATION_READ, access::Group(commit.group_id)),
      response);
  if (commit.offsets.empty()) return call->Reply(response);
  CallCoordinator<group::KafkaCommitted>(
      call, std::move(commit),
      [call, response = std::move(response)](
          const group::KafkaCommitted& result) mutable {
        AddCommitResult(*call, result, response);
        call->Reply(response);
      });
}

void ServeTxnOffsetCommit(const KafkaCallPtr& call,
                          const kafka::TxnOffsetCommitRequest& request) {
  constexpr kafka::Version kAddsGroupSince = 5;
  const bool adds = call->version() >= kAddsGroupSince;
  transaction::Call staging =
      ProducerCall(*call, request.transactional_id, request.producer_id,
                   request.producer_epoch, /*old_client=*/!adds);
  internal::v1::StageCall* const stage = staging.mutable_stage();
  stage->set_kafka(true);
  stage->set_add(adds);
  stage->set_instance_id(ToUtf8(request.group_instance_id.value_or("")));
  stage->mutable_request()->set_member_id(ToUtf8(request.member_id));
  stage->mutable_request()->set_member_epoch(request.generation_id);
  absl::Status allowed = AuthorizeTransaction(*call, request.transactional_id);
  if (allowed.ok())
    allowed =
        Authorize(*call, v1::OPERATION_READ, access::Group(request.group_id));
  kafka::TxnOffsetCommitResponse response;
  *stage->mutable_request()->mutable_offsets() =
      OffsetsIn(*call, request, /*by_id=*/false, allowed, response);
  const auto name =
      group::GroupOfKafkaId(call->context().table->image(), request.group_id);
  if (!name.has_value()) {
    AddCommitResult(*call, {call->Count(kafka::Error::kInvalidGroupId)},
                    response);
    return call->Reply(response);
  }
  if (stage->request().offsets().empty()) return call->Reply(response);
  stage->mutable_request()->set_group(*name);
  CallTransactionCoordinator(
      call, std::move(staging),
      [call, response = std::move(response)](const auto& answer) mutable {
        // A live client repeats the request on a new connection.
        if (CodeOf(answer.status()) == ErrorCode::kSessionExpired)
          return call->Close(std::string(answer.status().message()));
        AddCommitResult(
            *call,
            answer.ok() ? group::KafkaCommitted{static_cast<kafka::Error>(
                                                    answer->kafka_error()),
                                                answer->refused()}
                        : group::KafkaCommitted{call->ErrorOf(answer.status())},
            response);
        call->Reply(response);
      });
}

}  // namespace barnabas::broker
