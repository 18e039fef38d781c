#include "broker/group/group_view.h"

#include <map>
#include <set>
#include <string>
#include <utility>

#include "broker/group/join_rules.h"
#include "proto/kafka/consumer_protocol.h"

namespace barnabas::group {
namespace {

// Returns null for a deleted topic.
const KnownTopic* FindKnown(const Group& group, const TopicId& id) {
  const auto known = group.value().topics.find(id);
  return known == group.value().topics.end() ? nullptr : &known->second;
}

// The partitions of a topic must be added one after the other.
void AddPartition(const Group& group, const TopicPartition& key,
                  GroupOffsets::List<v1::PartitionList>* lists) {
  const KnownTopic* topic = FindKnown(group, key.topic);
  if (topic == nullptr) return;
  if (lists->empty() || lists->rbegin()->topic() != topic->name)
    lists->Add()->set_topic(topic->name);
  lists->rbegin()->add_partitions(key.partition.value());
}

v1::GroupProtocol ProtocolOf(const Member& member) {
  if (member.value.IsClassic()) return v1::GROUP_PROTOCOL_KAFKA_CLASSIC;
  return member.value.uses_kafka ? v1::GROUP_PROTOCOL_KAFKA_CONSUMER
                                 : v1::GROUP_PROTOCOL_GRPC;
}

v1::GroupMember DescribeMember(const Group& group, const std::string& id,
                               const ClassicMember& member) {
  const ClassicGroup& classic = group.classic();
  v1::GroupMember view;
  view.set_member_id(id);
  view.set_instance_id(member.instance_id);
  view.set_client_name(member.client_name);
  view.set_host(member.host);
  view.set_member_epoch(classic.generation().value());
  view.set_connected(true);
  view.set_protocol(v1::GROUP_PROTOCOL_KAFKA_CLASSIC);
  if (classic.protocol_type() != kafka::kConsumerProtocolType) return view;
  // The members can write any bytes where the name of a topic belongs.
  if (const auto subscription =
          kafka::DecodeConsumerBytes<kafka::ConsumerSubscription>(
              member.SubscriptionFor(classic.protocol()))) {
    for (const std::string& topic : subscription->topics) {
      if (IsTopicName(topic)) view.mutable_subscription()->add_topics(topic);
    }
  }
  if (const auto assignment =
          kafka::DecodeConsumerBytes<kafka::ConsumerAssignment>(
              member.assignment)) {
    for (const auto& [topic, partitions] : assignment->assigned_partitions) {
      if (!IsTopicName(topic) || partitions.empty()) continue;
      v1::PartitionList* list = view.add_assigned();
      list->set_topic(topic);
      for (const int32_t index :
           std::set<int32_t>(partitions.begin(), partitions.end()))
        list->add_partitions(index);
    }
  }
  // Only the leader knows the next assignment.
  *view.mutable_target() = view.assigned();
  return view;
}

v1::GroupMember DescribeMember(const Group& group, const std::string& id,
                               const Member& member) {
  v1::GroupMember view;
  view.set_member_id(id);
  view.set_instance_id(member.value.instance_id);
  view.set_client_name(member.value.client_name);
  view.set_host(member.value.host);
  view.set_rack(member.value.rack);
  view.set_member_epoch(member.current.epoch.value());
  view.set_connected(member.IsConnected());
  view.set_protocol(ProtocolOf(member));
  view.mutable_subscription()->set_pattern(member.value.pattern);
  for (const std::string& topic : member.value.topics)
    view.mutable_subscription()->add_topics(topic);
  for (const auto& owned : member.current.assigned)
    AddPartition(group, owned.first, view.mutable_assigned());
  for (const auto& owned : member.current.revoking)
    AddPartition(group, owned.first, view.mutable_revoking());
  for (const TopicPartition& key : member.target.partitions)
    AddPartition(group, key, view.mutable_target());
  return view;
}

}  // namespace

v1::MemberAssignment AssignmentOf(const Group& group, const Member& member,
                                  GroupOffsets offsets) {
  v1::MemberAssignment assignment;
  assignment.set_member_epoch(member.current.epoch.value());
  if (!group.value().rebalances.empty())
    assignment.set_reason(group.value().rebalances.back().reason());
  for (const auto& [key, since] : member.current.assigned) {
    const KnownTopic* topic = FindKnown(group, key.topic);
    if (topic == nullptr) continue;
    v1::AssignedPartition* partition = assignment.add_partitions();
    partition->set_topic(topic->name);
    partition->set_topic_id(key.topic.ToString());
    partition->set_partition(key.partition.value());
    partition->set_added_later(key.partition.value() >=
                               topic->first_partitions);
    const auto committed = offsets.Find(topic->name, key);
    if (!committed.has_value()) continue;
    partition->set_committed_offset(committed->offset.value());
    partition->set_commit_time_ms(committed->commit_time_ms);
    partition->set_annotated(!committed->metadata.empty());
    if (committed->leader_epoch.has_value())
      partition->set_committed_leader_epoch(committed->leader_epoch->value());
  }
  return assignment;
}

v1::GroupSummary SummaryOf(const Group& group) {
  v1::GroupSummary summary;
  summary.set_group(group.name());
  summary.set_state(group.state());
  summary.set_members(static_cast<int32_t>(group.size()));
  std::set<v1::GroupProtocol> protocols;
  for (const auto& [id, member] : group.members())
    protocols.insert(ProtocolOf(member));
  if (!group.classic().members().empty())
    protocols.insert(v1::GROUP_PROTOCOL_KAFKA_CLASSIC);
  for (const v1::GroupProtocol protocol : protocols)
    summary.add_protocols(protocol);
  const bool mixed = !group.members().empty() &&
                     protocols.contains(v1::GROUP_PROTOCOL_KAFKA_CLASSIC);
  summary.set_protocol_type(mixed ? kafka::kConsumerProtocolType
                                  : group.classic().protocol_type());
  return summary;
}

v1::DescribeGroupResponse Describe(const Group& group, GroupOffsets offsets,
                                   bool with_partitions) {
  v1::DescribeGroupResponse view;
  view.set_group(group.name());
  const v1::GroupSummary summary = SummaryOf(group);
  view.set_state(summary.state());
  *view.mutable_protocols() = summary.protocols();
  view.set_protocol_type(summary.protocol_type());
  view.set_group_epoch(group.value().epoch.value());
  view.set_assignor(group.IsClassic() ? group.classic().protocol()
                                      : group.assignor());
  for (const auto& [id, member] : group.classic().members())
    *view.add_members() = DescribeMember(group, id, member);
  for (const auto& [id, member] : group.members())
    *view.add_members() = DescribeMember(group, id, member);
  for (const v1::Rebalance& rebalance : group.value().rebalances)
    *view.add_rebalances() = rebalance;
  if (!with_partitions) return view;

  std::map<std::pair<std::string, int32_t>, v1::PartitionLag> partitions;
  for (const v1::GroupOffset& offset : offsets.Read({})) {
    partitions[{offset.topic(), offset.partition()}].set_committed_offset(
        offset.offset());
  }
  for (const auto& [id, topic] : group.value().topics) {
    if (!group.Subscribes(id)) continue;
    for (int32_t i = 0; i < topic.partitions; ++i) {
      partitions[{topic.name, i}].set_member_id(
          group.OwnerOf({id, PartitionIndex(i)}));
    }
  }
  for (auto& [key, partition] : partitions) {
    partition.set_topic(key.first);
    partition.set_partition(key.second);
    *view.add_partitions() = std::move(partition);
  }
  return view;
}

}  // namespace barnabas::group
