#include "broker/group/group_view.h"

#include <map>
#include <string>
#include <utility>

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

v1::GroupMember DescribeMember(const Group& group, const std::string& id,
                               const Member& member) {
  v1::GroupMember view;
  view.set_member_id(id);
  view.set_instance_id(member.value.instance_id);
  view.set_client_name(member.value.client_name);
  view.set_host(member.value.host);
  view.set_rack(member.value.rack);
  view.set_member_epoch(member.current.epoch.value());
  view.set_connected(member.session != 0);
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

v1::DescribeGroupResponse Describe(const Group& group, GroupOffsets offsets,
                                   bool with_partitions) {
  v1::DescribeGroupResponse view;
  view.set_group(group.name());
  view.set_state(group.state());
  view.set_group_epoch(group.value().epoch.value());
  view.set_assignor(group.assignor());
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
