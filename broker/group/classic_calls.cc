// The part of GroupCore that validates the calls of classic members, and passes
// them to their ClassicGroup unless the group is mixed.
#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "broker/group/group_core.h"
#include "broker/group/join_rules.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/split_mix.h"
#include "proto/types/status_macros.h"

namespace barnabas::group {
namespace {

using kafka::Error;

// The part of a member id that names the client.
constexpr size_t kIdPrefixBytesMax = 200;

absl::StatusOr<ClassicMember> ClassicMemberOf(
    const KafkaRequest& envelope, const kafka::JoinGroupRequest& request) {
  ClassicMember member = {
      .instance_id = request.group_instance_id.value_or(""),
      .client_name = LabelOf(envelope.client_id),
      .host = envelope.host,
      .session_timeout_ms = request.session_timeout_ms,
      // Version 0 has no rebalance timeout.
      .rebalance_timeout_ms = request.rebalance_timeout_ms < 0
                                  ? request.session_timeout_ms
                                  : request.rebalance_timeout_ms};
  RETURN_IF_ERROR(CheckLabel("instance id", member.instance_id));
  RETURN_IF_ERROR(CheckLabel("protocol type", request.protocol_type));
  std::set<std::string_view> names;
  for (const auto& [name, metadata] : request.protocols) {
    RETURN_IF_ERROR(CheckLabel("name of a protocol", name));
    if (names.insert(name).second)
      member.protocols.emplace_back(name, metadata);
  }
  return member;
}

}  // namespace

std::string GroupCore::NewMemberId(const std::string& prefix) {
  const uint64_t high = SplitMix64(seed_ += kSplitMixStep);
  const Uuid id = Uuid::FromRandom(high, SplitMix64(seed_ += kSplitMixStep));
  std::string text = absl::BytesToHexString(
      {reinterpret_cast<const char*>(id.bytes().data()), id.bytes().size()});
  for (const size_t at : {20, 16, 12, 8}) text.insert(at, "-");
  return absl::StrCat(LabelOf(prefix, kIdPrefixBytesMax), "-", text);
}

absl::Status GroupCore::CheckRoomFor(const Group& group) const {
  if (!group.idle() || active_groups_ < kActiveGroupsMax)
    return absl::OkStatus();
  return MakeError(
      ErrorCode::kOverloaded,
      absl::StrCat(kActiveGroupsMax,
                   " groups in the same partition of __consumer_offsets have "
                   "members, which is the limit"),
      "stop the members of other groups");
}

GroupCore::KafkaAnswer GroupCore::Answer(
    const KafkaCalled& event, Group* group,
    const kafka::JoinGroupRequest& request) {
  const auto refuse = [&](Error error) {
    return kafka::JoinGroupResponse{.error_code = error,
                                    .member_id = request.member_id};
  };
  if (group == nullptr) return refuse(RefusalOfName(request.group_id));
  if (request.session_timeout_ms < kTimeoutMsMin ||
      request.session_timeout_ms > kSessionTimeoutMsMax)
    return refuse(Error::kInvalidSessionTimeout);
  if (!request.member_id.empty() && !group->exists() && group->idle())
    return refuse(Error::kUnknownMemberId);
  RETURN_IF_ERROR(CheckRoomFor(*group));
  auto member = ClassicMemberOf(*event.request, request);
  if (!member.ok()) return refuse(Error::kInvalidRequest);
  std::string new_id;
  if (request.member_id.empty()) {
    new_id = NewMemberId(member->instance_id.empty() ? member->client_name
                                                     : member->instance_id);
  }
  ClassicGroup::Joining joining = {
      .call = event.call,
      .version = event.request->version,
      .member_id = request.member_id,
      .new_id = std::move(new_id),
      .protocol_type = request.protocol_type,
      .member = *std::move(member),
      .reason = LabelOf(request.reason.value_or("")),
      .initial_delay = metadata_.initial_rebalance_delay};
  if (!group->members().empty())
    return JoinMixed(*group, joining, event.request->caller);
  group->classic().Join(std::move(joining), now_);
  return std::nullopt;
}

GroupCore::KafkaAnswer GroupCore::Answer(
    const KafkaCalled& event, Group* group,
    const kafka::SyncGroupRequest& request) {
  if (group == nullptr) {
    return kafka::SyncGroupResponse{.error_code =
                                        RefusalOfName(request.group_id)};
  }
  if (!group->members().empty()) return SyncMixed(*group, request);
  group->classic().Sync(event.call, request, now_);
  return std::nullopt;
}

GroupCore::KafkaAnswer GroupCore::Answer(
    const KafkaCalled&, Group* group, const kafka::HeartbeatRequest& request) {
  const KafkaSender sender = {request.member_id,
                              request.group_instance_id.value_or(""),
                              request.generation_id};
  return kafka::HeartbeatResponse{
      .error_code = group == nullptr ? RefusalOfName(request.group_id)
                    : group->members().empty()
                        ? group->classic().Heartbeat(sender, now_)
                        : HeartbeatMixed(*group, sender)};
}

GroupCore::KafkaAnswer GroupCore::Answer(
    const KafkaCalled&, Group* group, const kafka::LeaveGroupRequest& request) {
  kafka::LeaveGroupResponse response;
  if (group == nullptr) {
    response.error_code = RefusalOfName(request.group_id);
    return response;
  }
  // Kafka's admin client removes the members of all groups with this call.
  std::map<std::string, std::string> instances;
  for (const auto& [id, member] : group->members()) {
    if (!member.value.instance_id.empty())
      instances[member.value.instance_id] = id;
  }
  for (const auto& named : request.members) {
    const KafkaSender sender = {named.member_id,
                                named.group_instance_id.value_or("")};
    const auto holder = instances.find(sender.instance_id);
    const std::string& id =
        holder == instances.end() ? sender.member_id : holder->second;
    Error error = Error::kNone;
    if (!group->members().contains(id)) {
      error = group->classic().Leave(sender, LabelOf(named.reason.value_or("")),
                                     now_);
    } else if (!sender.member_id.empty() && sender.member_id != id) {
      error = Error::kFencedInstanceId;
    } else if (sender.member_id == id &&
               group->members().at(id).value.IsClassic()) {
      v1::LeaveGroup leave;
      leave.set_permanent(true);
      leave.set_reason(LabelOf(named.reason.value_or("")));
      Leave(*group, id, leave);
    } else {
      Fence(*group, id, v1::REBALANCE_CAUSE_MEMBER_FENCED,
            "was removed by an operator");
    }
    response.members.push_back(
        {named.member_id, named.group_instance_id, error});
  }
  return response;
}

}  // namespace barnabas::group
