#include "broker/group/kafka_view.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "broker/group/join_rules.h"
#include "proto/kafka/consumer_protocol.h"

namespace barnabas::group {
namespace {

using Described = kafka::ConsumerGroupDescribeResponse;

// The member types of KIP-1099.
constexpr int8_t kClassicMemberType = 0;
constexpr int8_t kConsumerMemberType = 1;

const char* KafkaStateOf(const Group& group) {
  switch (group.classic().state()) {
    case ClassicGroup::State::kPreparing:
      return "PreparingRebalance";
    case ClassicGroup::State::kCompleting:
      return "CompletingRebalance";
    case ClassicGroup::State::kStable:
      return "Stable";
    case ClassicGroup::State::kEmpty:
      break;
  }
  if (group.members().empty()) return "Empty";
  return group.state() == v1::GROUP_STATE_STABLE ? "Stable" : "Reconciling";
}

// Kafka prints addresses as Java does, and tools show the text unchanged.
std::string KafkaHostOf(const std::string& host) { return "/" + host; }

// The partitions of a topic must be added one after the other.
void AddTo(std::vector<kafka::TopicPartitions>& topics,
           const TopicPartition& key) {
  if (topics.empty() || topics.back().topic_id != key.topic)
    topics.push_back({.topic_id = key.topic});
  topics.back().partitions.push_back(key.partition.value());
}

// Leaves out deleted topics.
Described::Assignment WithNames(const Group& group,
                                std::vector<kafka::TopicPartitions> topics) {
  Described::Assignment named;
  for (kafka::TopicPartitions& topic : topics) {
    const auto known = group.value().topics.find(topic.topic_id);
    if (known == group.value().topics.end()) continue;
    named.topic_partitions.push_back(
        {topic.topic_id, known->second.name, std::move(topic.partitions)});
  }
  return named;
}

}  // namespace

kafka::MemberAssignment KafkaAssignmentOf(const Member& member) {
  kafka::MemberAssignment assignment;
  for (const auto& owned : member.current.assigned)
    AddTo(assignment.topic_partitions, owned.first);
  return assignment;
}

std::string ClassicSubscriptionOf(const Member& member) {
  // Some clients cannot decode null as user data.
  return kafka::EncodeConsumerBytes(kafka::ConsumerSubscription{
      .topics = member.value.topics, .user_data = ""});
}

std::string ClassicAssignmentOf(const Group& group, const Member& member,
                                std::optional<std::string> user_data) {
  const std::vector<std::string>& subscribed = member.value.topics;
  kafka::ConsumerAssignment assignment{.user_data = std::move(user_data)};
  for (Described::Topic& topic :
       WithNames(group, KafkaAssignmentOf(member).topic_partitions)
           .topic_partitions) {
    // Java's client discards an assignment with a topic that it has given up,
    // and would then never release the partitions that are being revoked.
    if (member.value.IsClassic() &&
        !std::binary_search(subscribed.begin(), subscribed.end(),
                            topic.topic_name))
      continue;
    assignment.assigned_partitions.push_back(
        {std::move(topic.topic_name), std::move(topic.partitions)});
  }
  return kafka::EncodeConsumerBytes(assignment);
}

kafka::ListGroupsResponse::Group ListingOf(const Group& group) {
  return {.group_id = group.name() == kNamelessGroup ? "" : group.name(),
          .protocol_type = group.IsClassic() ? group.classic().protocol_type()
                                             : kafka::kConsumerProtocolType,
          .group_state = KafkaStateOf(group),
          .group_type = group.IsClassic() ? "classic" : "consumer"};
}

kafka::DescribeGroupsResponse::Group DescribeAsClassic(const Group& group) {
  kafka::ListGroupsResponse::Group listed = ListingOf(group);
  kafka::DescribeGroupsResponse::Group view = {
      .group_id = group.name(),
      .group_state = listed.group_state == "Reconciling" ? "CompletingRebalance"
                                                         : listed.group_state,
      .protocol_type = listed.protocol_type,
      .protocol_data = group.assignor()};
  const ClassicGroup& classic = group.classic();
  const bool stable = classic.state() == ClassicGroup::State::kStable;
  if (stable) view.protocol_data = classic.protocol();
  for (const auto& [id, member] : classic.members()) {
    view.members.push_back(
        {id, NullIfEmpty(member.instance_id), member.client_name,
         KafkaHostOf(member.host),
         stable ? member.SubscriptionFor(classic.protocol()) : "",
         stable ? member.assignment : ""});
  }
  for (const auto& [id, member] : group.members()) {
    const MemberValue& value = member.value;
    view.members.push_back({id, NullIfEmpty(value.instance_id),
                            value.client_name, KafkaHostOf(value.host),
                            ClassicSubscriptionOf(member),
                            ClassicAssignmentOf(group, member)});
  }
  return view;
}

Described::Group DescribeAsConsumerGroup(const Group& group) {
  Described::Group view = {
      .group_id = group.name(),
      .group_state = KafkaStateOf(group),
      .group_epoch = group.value().epoch.value(),
      .assignment_epoch = group.value().epoch.value(),
      .assignor_name = group.members().empty() ? "uniform" : group.assignor()};
  for (const auto& [id, member] : group.members()) {
    std::vector<kafka::TopicPartitions> target;
    for (const TopicPartition& key : member.target.partitions)
      AddTo(target, key);
    const MemberValue& value = member.value;
    view.members.push_back(
        {.member_id = id,
         .instance_id = NullIfEmpty(value.instance_id),
         .rack_id = NullIfEmpty(value.rack),
         .member_epoch =
             member.away ? kAwayMemberEpoch : member.current.epoch.value(),
         .client_id = value.client_name,
         .client_host = KafkaHostOf(value.host),
         .subscribed_topic_names = value.topics,
         .subscribed_topic_regex = value.pattern,
         .assignment =
             WithNames(group, KafkaAssignmentOf(member).topic_partitions),
         .target_assignment = WithNames(group, std::move(target)),
         .member_type =
             value.IsClassic() ? kClassicMemberType : kConsumerMemberType});
  }
  return view;
}

}  // namespace barnabas::group
