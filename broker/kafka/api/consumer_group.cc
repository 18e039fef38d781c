// ConsumerGroupHeartbeat and ConsumerGroupDescribe: the groups of KIP-848.
#include <utility>
#include <vector>

#include "broker/kafka/api/coordinator_call.h"
#include "broker/kafka/api/group_apis.h"
#include "broker/kafka/rights.h"

namespace barnabas::broker {

void ServeConsumerGroupHeartbeat(const KafkaCallPtr& call,
                                 kafka::ConsumerGroupHeartbeatRequest request) {
  ReplyFromCoordinator<kafka::ConsumerGroupHeartbeatResponse>(
      call, std::move(request));
}

void ServeConsumerGroupDescribe(const KafkaCallPtr& call,
                                kafka::ConsumerGroupDescribeRequest request) {
  using Response = kafka::ConsumerGroupDescribeResponse;
  CallForEachGroup<group::ConsumerGroupLookup, Response::Group>(
      call, std::move(request.group_ids),
      [call, operations = request.include_authorized_operations](
          std::vector<Response::Group> groups) {
        for (Response::Group& group : groups) {
          const auto is_hidden = [&](const std::string& topic) {
            return !MaySee(*call, access::Topic(topic));
          };
          for (auto& member : group.members) {
            std::erase_if(member.subscribed_topic_names, is_hidden);
            for (auto* each : {&member.assignment, &member.target_assignment})
              std::erase_if(each->topic_partitions, [&](const auto& topic) {
                return is_hidden(topic.topic_name);
              });
          }
          if (operations && group.error_code == kafka::Error::kNone)
            group.authorized_operations = OperationsOn(
                *call, access::Group(group.group_id), kAllGroupOperations);
        }
        call->Reply(Response{.groups = std::move(groups)});
      });
}

}  // namespace barnabas::broker
