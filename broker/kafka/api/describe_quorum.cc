// DescribeQuorum: the controllers, as the active one sees them. Kafka's clients
// name the metadata log as partition 0 of the topic __cluster_metadata.
#include <cstdint>
#include <memory>
#include <utility>

#include "barnabas/v1/quorum_admin.pb.h"
#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/api/admin_items.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

constexpr char kKafkaMetadataTopic[] = "__cluster_metadata";

kafka::DescribeQuorumResponse KafkaQuorumOf(
    const v1::DescribeQuorumResponse& quorum, int64_t now_ms) {
  kafka::DescribeQuorumResponse response;
  kafka::DescribeQuorumResponse::Partition log{
      .leader_id = quorum.leader_id(),
      .leader_epoch = quorum.term(),
      .high_watermark = quorum.committed_end()};
  for (const v1::QuorumReplica& replica : quorum.replicas()) {
    const int64_t heard_ms = replica.leader() ? now_ms
                             : replica.silent_ms() < 0
                                 ? -1
                                 : now_ms - replica.silent_ms();
    // The leader does not record when a lagging controller last was complete.
    const bool caught_up = replica.log_end() >= quorum.committed_end();
    (replica.voter() ? log.current_voters : log.observers)
        .push_back({.replica_id = replica.id(),
                    .replica_directory_id =
                        Uuid::Parse(replica.directory_id()).value_or(Uuid()),
                    .log_end_offset = replica.log_end(),
                    .last_fetch_timestamp = heard_ms,
                    .last_caught_up_timestamp = caught_up ? heard_ms : -1});
    if (!replica.voter()) continue;
    response.nodes.push_back({.node_id = replica.id()});
    response.nodes.back().listeners.push_back(
        {"CONTROLLER", replica.host(), static_cast<uint16_t>(replica.port())});
  }
  response.topics.push_back({kKafkaMetadataTopic, {std::move(log)}});
  return response;
}

void RefuseOtherLogs(KafkaCall& call,
                     const kafka::DescribeQuorumRequest& request) {
  const absl::Status reason =
      MakeError(ErrorCode::kUnknownPartition, "only the metadata has a quorum",
                "name only partition 0 of __cluster_metadata");
  kafka::DescribeQuorumResponse response;
  ItemErrors errors(&call);
  for (const auto& [name, partitions] : request.topics) {
    response.topics.push_back({.topic_name = name});
    for (const auto& [index] : partitions) {
      response.topics.back().partitions.push_back({.partition_index = index});
      errors.Set(reason, response.topics.back().partitions.back());
    }
  }
  call.Reply(response);
}

}  // namespace

void ServeDescribeQuorum(const KafkaCallPtr& call,
                         const kafka::DescribeQuorumRequest& request) {
  const auto& topics = request.topics;
  if (topics.size() != 1 || topics[0].topic_name != kKafkaMetadataTopic ||
      topics[0].partitions.size() != 1 ||
      topics[0].partitions[0].partition_index != 0) {
    return RefuseOtherLogs(*call, request);
  }
  const auto quorum = std::make_shared<v1::DescribeQuorumResponse>();
  call->context().read_at_controller(
      call->caller(), v1::DescribeQuorumRequest(), quorum.get(),
      AdminTimeoutOf(0), [call, quorum](const absl::Status& status) {
        kafka::DescribeQuorumResponse response;
        if (status.ok()) {
          response = KafkaQuorumOf(*quorum, call->context().clock->WallMs());
        } else {
          ItemErrors(call.get()).Set(status, response);
        }
        call->Reply(response);
      });
}

}  // namespace barnabas::broker
