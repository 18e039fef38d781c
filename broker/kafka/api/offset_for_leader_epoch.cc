// OffsetForLeaderEpoch: says where a leader epoch ends, so that a consumer can
// check its position after a change of the leader (KIP-320).
#include <memory>
#include <utility>

#include "broker/kafka/api/record_apis.h"
#include "broker/kafka/partitions.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

absl::Status FindEndOfEpoch(
    const Partition& partition,
    const kafka::OffsetForLeaderEpochRequest::Partition& asked,
    kafka::OffsetForLeaderEpochResponse::Partition* result) {
  ASSIGN_OR_RETURN(
      const Partition::Positions now,
      partition.Serve(LeaderEpochOfRequest(asked.current_leader_epoch)));
  const LeaderEpoch epoch(asked.leader_epoch);
  // The consumer may have read from a later leader.
  if (epoch > now.epoch) RETURN_IF_ERROR(partition.CheckNotReplaced());
  // Only these have no answer, because Java's consumer then resets its
  // position.
  if (epoch < LeaderEpoch(0) || epoch > now.epoch) return absl::OkStatus();

  const std::pair<LeaderEpoch, Offset> end =
      epoch == now.epoch ? std::pair(epoch, now.log_end)
                         : partition.EndOfEpoch(epoch).value_or(
                               std::pair(epoch, now.log_start));
  result->leader_epoch = end.first.value();
  result->end_offset = end.second.value();
  return absl::OkStatus();
}

}  // namespace

void ServeOffsetForLeaderEpoch(const KafkaCallPtr& call,
                               kafka::OffsetForLeaderEpochRequest request) {
  const image::ClusterImage image = call->context().table->image();
  kafka::OffsetForLeaderEpochResponse response;
  for (kafka::OffsetForLeaderEpochRequest::Topic& named : request.topics) {
    const auto topic =
        FindKafkaTopic(*call, v1::OPERATION_DESCRIBE, image, named.topic);
    response.topics.push_back({std::move(named.topic)});
    for (const auto& asked : named.partitions) {
      kafka::OffsetForLeaderEpochResponse::Partition result{
          .partition = asked.partition};
      const auto partition =
          FindKafkaPartition(*call, image, topic, asked.partition);
      const absl::Status status =
          partition.ok() ? FindEndOfEpoch(**partition, asked, &result)
                         : partition.status();
      result.error_code = call->ErrorOf(status);
      response.topics.back().partitions.push_back(result);
    }
  }
  call->Reply(response);
}

}  // namespace barnabas::broker
