// AlterPartitionReassignments: begins moves of replicas. Null as the list of
// replicas cancels a move.
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/api/forwarded_items.h"
#include "broker/kafka/rights.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// The controller reports a partition that does not exist.
absl::Status CheckSameFactor(const image::ClusterImage& image,
                             std::string_view name, int32_t index,
                             size_t wanted) {
  const image::TopicState* topic = image.FindTopic(name);
  if (topic == nullptr || index < 0 || index >= std::ssize(topic->partitions)) {
    return absl::OkStatus();
  }
  const image::PartitionState& partition = topic->partitions[index];
  const size_t factor = partition.replicas.size() - partition.removing.size();
  if (wanted == factor) return absl::OkStatus();
  return MakeError(ErrorCode::kInvalidReplicationFactor,
                   absl::StrCat("the partition would have ", wanted,
                                " instead of ", factor, " replicas"),
                   "permit changes of the replication factor in the request");
}

class ReassignmentCall final
    : public ForwardedItems<v1::ReassignPartitionsRequest,
                            v1::ReassignPartitionsResponse> {
 public:
  ReassignmentCall(const KafkaCallPtr& call,
                   kafka::AlterPartitionReassignmentsRequest request)
      : ForwardedItems(call, request.timeout_ms), request_(std::move(request)) {
    response_.allow_replication_factor_change =
        request_.allow_replication_factor_change;
    response_.error_message.reset();
    for (const auto& [name, partitions] : request_.topics) {
      const size_t topic = response_.responses.size();
      response_.responses.push_back({.name = name});
      for (size_t i = 0; i < partitions.size(); ++i) {
        response_.responses[topic].partitions.push_back(
            {.partition_index = partitions[i].partition_index});
        items_.emplace_back(topic, i);
      }
    }
  }

 private:
  size_t CountItems() const override { return items_.size(); }

  absl::StatusOr<v1::ReassignPartitionsRequest> Convert(size_t index) override {
    const auto& [name, partitions] = request_.topics[items_[index].first];
    const auto& [partition, replicas] = partitions[items_[index].second];
    RETURN_IF_ERROR(CheckTopicMayExist(name));
    v1::ReassignPartitionsRequest item;
    v1::PartitionReassignment& move = *item.add_partitions();
    move.mutable_topic()->set_name(name);
    move.set_partition(partition);
    move.set_cancel(!replicas.has_value());
    if (!replicas.has_value()) return item;
    if (!request_.allow_replication_factor_change && !replicas->empty()) {
      RETURN_IF_ERROR(
          CheckSameFactor(LocalImage(), name, partition, replicas->size()));
    }
    move.mutable_replicas()->Add(replicas->begin(), replicas->end());
    return item;
  }

  void OnResult(size_t index, const absl::Status& status,
                const v1::ReassignmentResult&) override {
    const auto [topic, partition] = items_[index];
    errors_.Set(status, response_.responses[topic].partitions[partition]);
  }

  void Finish() override { call_->Reply(response_); }

  const kafka::AlterPartitionReassignmentsRequest request_;

  // The positions of topic and partition, in the request and in the response.
  std::vector<std::pair<size_t, size_t>> items_;
  kafka::AlterPartitionReassignmentsResponse response_;
};

}  // namespace

void ServeAlterPartitionReassignments(
    const KafkaCallPtr& call,
    kafka::AlterPartitionReassignmentsRequest request) {
  if (RefusesCluster<kafka::AlterPartitionReassignmentsResponse>(
          *call, v1::OPERATION_ALTER))
    return;
  std::make_shared<ReassignmentCall>(call, std::move(request))->Start();
}

}  // namespace barnabas::broker
