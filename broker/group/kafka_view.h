// Converts the state of a group to the messages of Kafka's protocol.
#ifndef BARNABAS_BROKER_GROUP_KAFKA_VIEW_H_
#define BARNABAS_BROKER_GROUP_KAFKA_VIEW_H_

#include <optional>
#include <string>

#include "broker/group/group.h"
#include "broker/group/kafka_request.h"

namespace barnabas::group {

kafka::ListGroupsResponse::Group ListingOf(const Group& group);
// Describes a group of any type, because older tools know no other call.
kafka::DescribeGroupsResponse::Group DescribeAsClassic(const Group& group);
// For a group that is not classic.
kafka::ConsumerGroupDescribeResponse::Group DescribeAsConsumerGroup(
    const Group& group);
kafka::MemberAssignment KafkaAssignmentOf(const Member& member);
// The bytes that the classic protocol has for any member of Group::members().
std::string ClassicSubscriptionOf(const Member& member);
std::string ClassicAssignmentOf(const Group& group, const Member& member,
                                std::optional<std::string> user_data = "");

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_KAFKA_VIEW_H_
