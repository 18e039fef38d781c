// DescribeGroups: the members of groups, with their subscriptions and
// assignments as bytes.
#include <utility>
#include <vector>

#include "broker/kafka/api/coordinator_call.h"
#include "broker/kafka/api/group_apis.h"
#include "broker/kafka/rights.h"
#include "proto/kafka/consumer_protocol.h"

namespace barnabas::broker {
namespace {

// The data of an assignor may name topics too, so it goes with a hidden one.
void HideTopicsOf(const KafkaCall& call,
                  kafka::DescribeGroupsResponse::Member& member) {
  const auto is_hidden = [&](const std::string& topic) {
    return !MaySee(call, access::Topic(topic));
  };
  auto subscription = kafka::DecodeConsumerBytes<kafka::ConsumerSubscription>(
      member.member_metadata);
  if (subscription.has_value() &&
      std::erase_if(subscription->topics, is_hidden) > 0)
    member.member_metadata = kafka::EncodeConsumerBytes(
        kafka::ConsumerSubscription{.topics = subscription->topics});
  auto assignment = kafka::DecodeConsumerBytes<kafka::ConsumerAssignment>(
      member.member_assignment);
  if (assignment.has_value() &&
      std::erase_if(assignment->assigned_partitions, [&](const auto& each) {
        return is_hidden(each.topic);
      }) > 0)
    member.member_assignment =
        kafka::EncodeConsumerBytes(kafka::ConsumerAssignment{
            .assigned_partitions = assignment->assigned_partitions});
}

}  // namespace

void ServeDescribeGroups(const KafkaCallPtr& call,
                         kafka::DescribeGroupsRequest request) {
  using Response = kafka::DescribeGroupsResponse;
  CallForEachGroup<group::ClassicGroupLookup, Response::Group>(
      call, std::move(request.groups),
      [call, operations = request.include_authorized_operations](
          std::vector<Response::Group> groups) {
        for (Response::Group& group : groups) {
          if (group.protocol_type == kafka::kConsumerProtocolType) {
            for (Response::Member& member : group.members)
              HideTopicsOf(*call, member);
          }
          if (operations && group.error_code == kafka::Error::kNone)
            group.authorized_operations = OperationsOn(
                *call, access::Group(group.group_id), kAllGroupOperations);
        }
        call->Reply(Response{.groups = std::move(groups)});
      });
}

}  // namespace barnabas::broker
