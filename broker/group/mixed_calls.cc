// The part of GroupCore that answers the classic members of a mixed group.
//
// No call waits for other members, and no member is the leader:
//
//   Heartbeat  asks the member to join if it can move towards its target
//   JoinGroup  releases what the member no longer owns, and takes that step
//   SyncGroup  returns the partitions that the member has after that step
#include <algorithm>
#include <string>
#include <utility>

#include "broker/group/group_core.h"
#include "broker/group/join_rules.h"
#include "broker/group/kafka_view.h"
#include "broker/group/mixed_members.h"
#include "metadata/access/authorizer.h"
#include "proto/kafka/consumer_protocol.h"
#include "proto/types/error.h"

namespace barnabas::group {
namespace {

using kafka::Error;

// An eager member stops all its partitions to join, so a waiting one joins only
// when it can get its whole target.
bool ShouldJoin(const Group& group, const std::string& id,
                const Member& member) {
  const CurrentValue& current = member.current;
  if (current.epoch != group.value().epoch ||
      current.state == MemberState::kRevoking)
    return true;
  return current.state == MemberState::kWaiting &&
         std::all_of(member.target.partitions.begin(),
                     member.target.partitions.end(),
                     [&](const TopicPartition& key) {
                       const std::string owner = group.OwnerOf(key);
                       return owner.empty() || owner == id;
                     });
}

// Classic clients know only these errors.
Error JoinErrorOf(const absl::Status& status) {
  const ErrorCode code = CodeOf(status);
  if (code == ErrorCode::kGroupFull || code == ErrorCode::kLimitExceeded)
    return Error::kGroupMaxSizeReached;
  // The client repeats its request until that gRPC member is gone.
  if (code == ErrorCode::kUnreleasedInstanceId)
    return Error::kCoordinatorLoadInProgress;
  return Error::kInconsistentGroupProtocol;
}

}  // namespace

kafka::JoinGroupResponse GroupCore::JoinMixed(
    Group& group, const ClassicGroup::Joining& joining,
    const access::Identity& caller) {
  const auto refuse = [&](Error error) {
    return kafka::JoinGroupResponse{.error_code = error,
                                    .member_id = joining.member_id};
  };
  const image::ClusterImage& image = metadata_.image;
  if (!MixesMembers(image) ||
      joining.protocol_type != kafka::kConsumerProtocolType ||
      joining.member.protocols.empty())
    return refuse(Error::kInconsistentGroupProtocol);
  const std::string& protocol = joining.member.protocols.front().first;
  auto consumer = ConsumerOf(joining.member, protocol, image);
  if (!consumer.ok()) return refuse(JoinErrorOf(consumer.status()));
  MemberValue& value = consumer->value;
  // An assignment would show the partitions of a hidden topic.
  for (const std::string& topic : value.topics) {
    if (!access::MaySee(image.rules(), caller, access::Topic(topic)))
      return refuse(Error::kTopicAuthorizationFailed);
  }
  const bool has_id = !joining.member_id.empty();
  const std::string& id = has_id ? joining.member_id : joining.new_id;
  if (has_id && !group.classic().TakeReservedId(joining)) {
    const Error error = CheckClassicIds(group, {id, value.instance_id});
    if (error != Error::kNone) return refuse(error);
    value.instance_id = group.members().at(id).value.instance_id;
  }
  const Error error = CheckClassicJoin(
      group, value, has_id ? id : group.FindInstance(value.instance_id));
  if (error != Error::kNone) return refuse(error);
  if (joining.NeedsId()) return group.classic().ReserveId(joining, now_);

  const absl::Status put = group.Put(id, std::move(value), image, now_);
  if (!put.ok()) return refuse(JoinErrorOf(put));
  Member& member = group.members().at(id);
  member.away = false;
  member.Prolong(now_);
  member.join_by.reset();
  member.sync_by =
      now_.monotonic + absl::Milliseconds(member.value.rebalance_timeout_ms);
  group.OnReport(id, {member.current.epoch, std::move(consumer->owned)});
  Settle(group);
  return {.generation_id = member.current.epoch.value(),
          .protocol_type = kafka::kConsumerProtocolType,
          .protocol_name = protocol,
          .member_id = id};
}

kafka::SyncGroupResponse GroupCore::SyncMixed(
    Group& group, const kafka::SyncGroupRequest& request) {
  const Error error = CheckClassicSender(
      group, {request.member_id, request.group_instance_id.value_or(""),
              request.generation_id});
  if (error != Error::kNone) return {.error_code = error};
  Member& member = group.members().at(request.member_id);
  const std::string& protocol = member.value.classic_protocols.front();
  if (request.protocol_name.value_or(protocol) != protocol ||
      request.protocol_type.value_or(kafka::kConsumerProtocolType) !=
          kafka::kConsumerProtocolType)
    return {.error_code = Error::kInconsistentGroupProtocol};
  member.Prolong(now_);
  member.sync_by.reset();
  // The user data is null, as on Kafka. Sarama would pass empty data on to its
  // sticky assignor, which cannot decode it.
  return {.protocol_type = kafka::kConsumerProtocolType,
          .protocol_name = protocol,
          .assignment = ClassicAssignmentOf(group, member, std::nullopt)};
}

Error GroupCore::HeartbeatMixed(Group& group, const KafkaSender& sender) {
  const Error error = CheckClassicSender(group, sender);
  if (error != Error::kNone) return error;
  Member& member = group.members().at(sender.member_id);
  member.Prolong(now_);
  if (!ShouldJoin(group, sender.member_id, member)) return Error::kNone;
  member.join_by = member.join_by.value_or(
      now_.monotonic + absl::Milliseconds(member.value.rebalance_timeout_ms));
  return Error::kRebalanceInProgress;
}

}  // namespace barnabas::group
