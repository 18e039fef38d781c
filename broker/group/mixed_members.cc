#include "broker/group/mixed_members.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/group/join_rules.h"
#include "broker/group/kafka_view.h"
#include "proto/kafka/consumer_protocol.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::group {
namespace {

// The assignor of Kafka Streams, whose assignments contain tasks.
constexpr char kStreamsProtocol[] = "stream";
// An older assignment with unknown partitions names a deleted topic, and not
// one that this broker has yet to learn of.
constexpr int64_t kMetadataLagMsMax = 10'000;

// Some libraries put user data into the assignments of these assignors, but
// their members also work without it.
bool IsStandardAssignor(const std::string& protocol) {
  return protocol == "range" || protocol == "roundrobin" ||
         protocol == "sticky" || protocol == "cooperative-sticky";
}

absl::Status CannotMix(const Group& group, absl::string_view why,
                       const char* hint = "stop them, or use another group") {
  return MakeError(
      ErrorCode::kInconsistentGroupProtocol,
      absl::StrCat(
          "the members of group ", group.name(),
          " use Kafka's classic protocol, and cannot share the group: ", why),
      hint);
}

// Returns the first protocol of the first member that all support, or nullopt.
std::optional<std::string> CommonProtocolOf(
    const std::vector<const MemberValue*>& members) {
  std::map<std::string_view, size_t> supporters;
  for (const MemberValue* member : members) {
    for (const std::string& name : member->classic_protocols)
      ++supporters[name];
  }
  for (const std::string& name : members.front()->classic_protocols) {
    if (supporters[name] == members.size()) return name;
  }
  return std::nullopt;
}

}  // namespace

std::set<TopicPartition> ExistingPartitionsOf(
    const std::vector<kafka::ConsumerAssignment::Topic>& topics,
    const image::ClusterImage& image) {
  std::set<TopicPartition> found;
  for (const auto& [name, partitions] : topics) {
    const image::TopicState* topic = image.FindTopic(name);
    if (topic == nullptr) continue;
    for (const int32_t index : partitions) {
      if (index >= 0 && index < std::ssize(topic->partitions))
        found.insert({topic->id, PartitionIndex(index)});
    }
  }
  return found;
}

absl::StatusOr<ClassicConsumer> ConsumerOf(const ClassicMember& member,
                                           const std::string& protocol,
                                           const image::ClusterImage& image) {
  const std::string& bytes = member.SubscriptionFor(protocol);
  const auto decoded =
      kafka::DecodeConsumerBytes<kafka::ConsumerSubscription>(bytes);
  if (!decoded.has_value() || protocol == kStreamsProtocol) {
    return MakeError(ErrorCode::kInconsistentGroupProtocol,
                     decoded.has_value() ? "Kafka Streams assigns its own tasks"
                                         : "a subscription is malformed",
                     "use another group");
  }
  MemberValue value;
  value.instance_id = member.instance_id;
  value.client_name = member.client_name;
  value.host = member.host;
  value.session_timeout_ms = member.session_timeout_ms;
  value.rebalance_timeout_ms = member.rebalance_timeout_ms;
  value.uses_kafka = true;
  value.classic_protocols = {protocol};
  for (const auto& other : member.protocols) {
    if (other.first != protocol) value.classic_protocols.push_back(other.first);
  }
  v1::Subscription subscription;
  for (const std::string& name : decoded->topics) {
    if (IsTopicName(name)) subscription.add_topics(name);
  }
  ClassicConsumer consumer;
  ASSIGN_OR_RETURN(consumer.value,
                   WithSubscription(std::move(value), subscription));
  const auto cooperative =
      kafka::DecodeConsumerBytes<kafka::CooperativeSubscription>(bytes);
  if (cooperative.has_value() && cooperative->version > 0)
    consumer.owned = ExistingPartitionsOf(cooperative->owned_partitions, image);
  return consumer;
}

absl::StatusOr<std::map<std::string, Member>> PlanMixedMembers(
    const Group& group, const image::ClusterImage& image, const Instant& now) {
  const ClassicGroup& classic = group.classic();
  if (classic.protocol_type() != kafka::kConsumerProtocolType)
    return CannotMix(group, "their type is " + classic.protocol_type());
  if (!MixesMembers(image)) {
    return CannotMix(
        group, "the feature level is too low",
        "stop them, or run barnabas cluster features upgrade metadata");
  }
  if (classic.state() != ClassicGroup::State::kStable) {
    return MakeError(ErrorCode::kCoordinatorNotAvailable,
                     absl::StrCat("the classic members of group ", group.name(),
                                  " are rebalancing"),
                     "join again when they have their partitions");
  }
  const GroupEpoch epoch = classic.generation();
  std::map<std::string, Member> members;
  std::set<TopicPartition> taken;
  for (const auto& [id, old] : classic.members()) {
    auto consumer = ConsumerOf(old, classic.protocol(), image);
    if (!consumer.ok()) return CannotMix(group, consumer.status().message());
    // A leader may leave out the members that get nothing.
    const auto assignment =
        old.assignment.empty()
            ? kafka::ConsumerAssignment()
            : kafka::DecodeConsumerBytes<kafka::ConsumerAssignment>(
                  old.assignment);
    if (!assignment.has_value() ||
        (!assignment->user_data.value_or("").empty() &&
         !IsStandardAssignor(classic.protocol()))) {
      return CannotMix(group, absl::StrCat("the assignor ", classic.protocol(),
                                           " sends them data of its own"));
    }
    Member& member = members[id];
    member.value = std::move(consumer->value);
    member.reported = std::move(consumer->owned);
    member.expires = old.expires;
    member.release_by =
        now.monotonic + absl::Milliseconds(old.rebalance_timeout_ms);
    member.current.epoch = member.current.previous_epoch = epoch;
    member.target.partitions =
        ExistingPartitionsOf(assignment->assigned_partitions, image);
    size_t assigned = 0;
    for (const auto& topic : assignment->assigned_partitions)
      assigned += topic.partitions.size();
    // Such a partition would get a second owner when the metadata arrives (G1).
    if (assigned > member.target.partitions.size() &&
        std::abs(now.wall_ms - classic.changed_ms()) < kMetadataLagMsMax) {
      return MakeError(
          ErrorCode::kCoordinatorNotAvailable,
          absl::StrCat("the classic members of group ", group.name(),
                       " read partitions that this broker does "
                       "not know yet"),
          "join again in a few seconds");
    }
    for (const TopicPartition& key : member.target.partitions) {
      if (!taken.insert(key).second)
        return CannotMix(group, "several of them read the same partition");
      member.current.assigned[key] = epoch;
    }
  }
  // A cooperative member may read what the last rebalance has taken from it,
  // until it joins again (G1).
  for (auto& [id, member] : members) {
    for (const TopicPartition& key : std::exchange(member.reported, {})) {
      if (!taken.insert(key).second) continue;
      member.current.revoking[key] = epoch;
      member.current.state = MemberState::kRevoking;
    }
  }
  return members;
}

kafka::Error CheckClassicJoin(const Group& group, const MemberValue& joining,
                              const std::string& replaced) {
  const auto old = group.members().find(replaced);
  if (old != group.members().end() && old->second.value == joining)
    return kafka::Error::kNone;
  std::vector<const MemberValue*> classic = {&joining};
  for (const auto& [id, member] : group.members()) {
    if (member.value.IsClassic() && id != replaced)
      classic.push_back(&member.value);
  }
  int64_t bytes = 0;
  for (const MemberValue* member : classic) {
    for (const auto* names : {&member->topics, &member->classic_protocols}) {
      for (const std::string& name : *names) bytes += 2 + std::ssize(name);
    }
  }
  if (bytes > kClassicGroupBytesMax) return kafka::Error::kGroupMaxSizeReached;
  return CommonProtocolOf(classic).has_value()
             ? kafka::Error::kNone
             : kafka::Error::kInconsistentGroupProtocol;
}

std::optional<ClassicValue> PlanClassicGroup(const Group& group) {
  if (group.members().empty()) return std::nullopt;
  const GroupEpoch epoch = group.members().begin()->second.current.epoch;
  std::vector<const MemberValue*> values;
  for (const auto& [id, member] : group.members()) {
    if (!member.value.IsClassic() || member.sync_by.has_value() ||
        member.current.epoch != epoch)
      return std::nullopt;
    values.push_back(&member.value);
  }
  ClassicValue classic = {.protocol_type = kafka::kConsumerProtocolType,
                          .generation = epoch.value(),
                          .protocol = CommonProtocolOf(values)};
  for (const auto& [id, member] : group.members()) {
    const MemberValue& value = member.value;
    classic.members.push_back(
        {.id = id,
         .instance_id = NullIfEmpty(value.instance_id),
         .client_name = value.client_name,
         .host = value.host,
         .rebalance_timeout_ms = value.rebalance_timeout_ms,
         .session_timeout_ms = value.session_timeout_ms,
         .subscription = ClassicSubscriptionOf(member),
         .assignment = ClassicAssignmentOf(group, member)});
  }
  return classic;
}

kafka::Error CheckClassicIds(const Group& group, const KafkaSender& sender) {
  const auto found = group.members().find(sender.member_id);
  if (found != group.members().end() && found->second.value.IsClassic() &&
      (sender.instance_id.empty() ||
       sender.instance_id == found->second.value.instance_id))
    return kafka::Error::kNone;
  const std::string holder = group.FindInstance(sender.instance_id);
  return holder.empty() || holder == sender.member_id
             ? kafka::Error::kUnknownMemberId
             : kafka::Error::kFencedInstanceId;
}

kafka::Error CheckClassicSender(const Group& group, const KafkaSender& sender) {
  const kafka::Error error = CheckClassicIds(group, sender);
  if (error != kafka::Error::kNone) return error;
  return group.members().at(sender.member_id).current.epoch ==
                 GroupEpoch(sender.epoch)
             ? kafka::Error::kNone
             : kafka::Error::kIllegalGeneration;
}

}  // namespace barnabas::group
