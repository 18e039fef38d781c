// The part of GroupCore that answers ConsumerGroupHeartbeat (KIP-848).
//
// Such a member has no stream. It learns of changes only in the answers to its
// heartbeats, so it moves towards its target only when it sends one.
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/group/group_core.h"
#include "broker/group/join_rules.h"
#include "broker/group/kafka_view.h"
#include "metadata/config/effective.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::group {
namespace {

using ConsumerHeartbeat = kafka::ConsumerGroupHeartbeatRequest;

constexpr int32_t kLeavingMemberEpoch = -1;
constexpr int32_t kHeartbeatsPerTimeoutMin = 3;
constexpr int32_t kReconcilingIntervalMs = 100;
// An unconfirmed assignment is repeated after this time. librdkafka does not
// ask for it again when the answer has timed out.
constexpr absl::Duration kAssignmentRepeat = absl::Seconds(1);
constexpr char kJoinWithEpochZero[] =
    "give up all partitions, and join with epoch 0";

absl::Status CheckHeartbeat(const ConsumerHeartbeat& request,
                            kafka::Version version) {
  const auto invalid = [](const char* what) {
    return MakeError(ErrorCode::kInvalidRequest, what,
                     "send the fields that KIP-848 requires");
  };
  const bool joins = request.member_epoch == 0;
  // In version 0, the coordinator chooses the member id.
  if (request.member_id.empty() && (version > 0 || !joins))
    return invalid("the member id is empty");
  if (request.instance_id == "") return invalid("the instance id is empty");
  if (request.rack_id == "") return invalid("the rack is empty");
  if (request.member_epoch < kAwayMemberEpoch)
    return invalid("the member epoch is below -2");
  if (request.member_epoch == kAwayMemberEpoch &&
      !request.instance_id.has_value())
    return invalid("the member epoch is -2, but there is no instance id");
  if (joins && request.rebalance_timeout_ms == -1)
    return invalid("a join has no rebalance timeout");
  if (joins && (!request.topic_partitions.has_value() ||
                !request.topic_partitions->empty()))
    return invalid("a join must have an empty list of owned partitions");
  if (joins && !request.subscribed_topic_names.has_value() &&
      !request.subscribed_topic_regex.has_value())
    return invalid("a join has neither topics nor a pattern");
  RETURN_IF_ERROR(CheckAssignor(request.server_assignor.value_or("")));
  RETURN_IF_ERROR(CheckLabel("member id", request.member_id));
  RETURN_IF_ERROR(CheckLabel("rack", request.rack_id.value_or("")));
  return CheckLabel("instance id", request.instance_id.value_or(""));
}

// Null fields leave `member` as it is.
absl::StatusOr<MemberValue> ApplyHeartbeat(MemberValue member,
                                           const ConsumerHeartbeat& request) {
  member.rack = request.rack_id.value_or(member.rack);
  member.assignor = request.server_assignor.value_or(member.assignor);
  if (request.rebalance_timeout_ms != -1)
    member.rebalance_timeout_ms = request.rebalance_timeout_ms;
  v1::Subscription subscription;
  subscription.set_pattern(
      request.subscribed_topic_regex.value_or(member.pattern));
  // Kafka accepts the names that no topic can have.
  for (const std::string& name :
       request.subscribed_topic_names.value_or(member.topics)) {
    if (IsTopicName(name)) subscription.add_topics(name);
  }
  return WithSubscription(std::move(member), subscription);
}

Report ReportOf(const ConsumerHeartbeat& request) {
  Report report = {.epoch = GroupEpoch(request.member_epoch)};
  if (!request.topic_partitions.has_value()) return report;
  report.owned.emplace();
  for (const auto& [topic, partitions] : *request.topic_partitions) {
    for (const int32_t index : partitions)
      report.owned->insert({topic, PartitionIndex(index)});
  }
  return report;
}

bool HasConfirmed(const Member& member) {
  const auto& assigned = member.current.assigned;
  return std::equal(member.reported.begin(), member.reported.end(),
                    assigned.begin(), assigned.end(),
                    [](const TopicPartition& key, const auto& entry) {
                      return key == entry.first;
                    });
}

absl::Status UnknownKafkaMember(const Group& group, const std::string& id) {
  return MakeError(ErrorCode::kUnknownMember,
                   absl::StrCat("group ", group.name(), " has no member ", id),
                   kJoinWithEpochZero);
}

// For all heartbeats except joins.
absl::Status CheckSender(const Group& group, const ConsumerHeartbeat& request,
                         const Report& report) {
  const std::string& id = request.member_id;
  const auto found = group.members().find(id);
  const bool known = found != group.members().end() &&
                     found->second.value.uses_kafka &&
                     !found->second.value.IsClassic();
  if (request.instance_id.has_value() &&
      (!known || found->second.value.instance_id != request.instance_id)) {
    const std::string holder =
        group.IsClassic() ? group.classic().FindInstance(*request.instance_id)
                          : group.FindInstance(*request.instance_id);
    if (holder.empty()) return UnknownKafkaMember(group, id);
    return MakeError(ErrorCode::kMemberReplaced,
                     absl::StrCat("member ", holder, " has the instance id ",
                                  *request.instance_id),
                     "give each process its own instance id");
  }
  if (!known) return UnknownKafkaMember(group, id);
  if (request.member_epoch < 0) return absl::OkStatus();
  const CurrentValue& current = found->second.current;
  const auto has = [&](const TopicPartition& key) {
    return current.assigned.contains(key) || current.revoking.contains(key);
  };
  // The answer with the present epoch may have been lost.
  const bool missed_answer =
      current.previous_epoch <= report.epoch && report.epoch < current.epoch &&
      report.owned.has_value() &&
      std::all_of(report.owned->begin(), report.owned->end(), has);
  if (!found->second.away && (report.epoch == current.epoch || missed_answer))
    return absl::OkStatus();
  return MakeError(ErrorCode::kFencedMemberEpoch,
                   absl::StrCat("member ", id, " names epoch ",
                                request.member_epoch, ", but has epoch ",
                                found->second.away ? kAwayMemberEpoch
                                                   : current.epoch.value()),
                   kJoinWithEpochZero);
}

// Returns an error of Group::Put in the form that Kafka's clients expect.
absl::StatusOr<KafkaResponse> RefusalOfMember(const absl::Status& status) {
  if (CodeOf(status) == ErrorCode::kInconsistentGroupProtocol)
    return MakeError(ErrorCode::kUnknownGroup, AsStd(status.message()),
                     HintOf(status));
  if (CodeOf(status) != ErrorCode::kCoordinatorNotAvailable) return status;
  // The client then repeats its request without a search for the coordinator.
  return kafka::ConsumerGroupHeartbeatResponse{
      .error_code = kafka::Error::kCoordinatorLoadInProgress,
      .error_message = std::string(status.message())};
}

}  // namespace

GroupCore::KafkaAnswer GroupCore::Answer(const KafkaCalled& event, Group* group,
                                         const ConsumerHeartbeat& request) {
  if (group == nullptr) {
    const absl::Status named = CheckGroupName(request.group_id);
    return MakeError(ErrorCode::kInvalidRequest, AsStd(named.message()),
                     HintOf(named));
  }
  RETURN_IF_ERROR(CheckHeartbeat(request, event.request->version));
  const bool joins = request.member_epoch == 0;
  Report report = ReportOf(request);
  if (joins) {
    RETURN_IF_ERROR(CheckRoomFor(*group));
  } else {
    RETURN_IF_ERROR(UseExisting(group->name()).status());
    RETURN_IF_ERROR(CheckSender(*group, request, report));
  }
  const std::string id = request.member_id.empty()
                             ? NewMemberId(event.request->client_id)
                             : request.member_id;
  if (request.member_epoch < 0) {
    group->members().at(id).Prolong(now_);
    v1::LeaveGroup leave;
    leave.set_permanent(request.member_epoch == kLeavingMemberEpoch);
    Leave(*group, id, leave);
    return kafka::ConsumerGroupHeartbeatResponse{
        .member_id = id, .member_epoch = request.member_epoch};
  }

  const v1::GroupConfig settings =
      config::GroupConfigOf(metadata_.image, group->name());
  const int32_t timeout_ms = settings.consumer_session_timeout_ms();
  const bool subscribes = request.subscribed_topic_names.has_value() ||
                          request.subscribed_topic_regex.has_value();
  if (subscribes || request.rebalance_timeout_ms != -1 ||
      request.rack_id.has_value() || request.server_assignor.has_value() ||
      group->members().at(id).value.session_timeout_ms != timeout_ms) {
    MemberValue value = joins ? MemberValue() : group->members().at(id).value;
    if (joins) value.instance_id = request.instance_id.value_or("");
    value.client_name = LabelOf(event.request->client_id);
    value.host = event.request->host;
    value.session_timeout_ms = timeout_ms;
    value.uses_kafka = true;
    ASSIGN_OR_RETURN(value, ApplyHeartbeat(std::move(value), request));
    const absl::Status put =
        group->Put(id, std::move(value), metadata_.image, now_);
    if (!put.ok()) return RefusalOfMember(put);
  }
  group->SetReader(id, event.request->caller, metadata_.image);
  Member& member = group->members().at(id);
  member.away = false;
  member.Prolong(now_);
  // A client sends all fields after an error, and may have missed an answer.
  const bool full = subscribes && request.rebalance_timeout_ms != -1 &&
                    report.owned.has_value();
  if (report.owned.has_value()) member.reported = *report.owned;
  heartbeats_.push_back({event.call, group, id, report.epoch, full,
                         std::min(settings.consumer_heartbeat_interval_ms(),
                                  timeout_ms / kHeartbeatsPerTimeoutMin)});
  group->OnReport(id, std::move(report));
  return std::nullopt;
}

void GroupCore::AnswerHeartbeats() {
  std::map<const Group*, int32_t> intervals;
  for (const Heartbeat& heartbeat : std::exchange(heartbeats_, {})) {
    Group& group = *heartbeat.group;
    const auto found = group.members().find(heartbeat.member);
    if (found == group.members().end()) {
      replies_.kafka.emplace_back(heartbeat.call,
                                  UnknownKafkaMember(group, heartbeat.member));
      continue;
    }
    const auto [interval, added] =
        intervals.try_emplace(&group, heartbeat.interval_ms);
    if (added && group.state() != v1::GROUP_STATE_STABLE)
      interval->second = kReconcilingIntervalMs;
    Member& member = found->second;
    kafka::ConsumerGroupHeartbeatResponse response = {
        .member_id = heartbeat.member,
        .member_epoch = member.current.epoch.value(),
        .heartbeat_interval_ms = interval->second};
    std::optional<absl::Duration>& since = member.unconfirmed_since;
    if (since.has_value() && HasConfirmed(member)) since.reset();
    if (std::exchange(member.outdated, false) || heartbeat.full ||
        heartbeat.epoch != member.current.epoch ||
        (since.has_value() && now_.monotonic >= *since + kAssignmentRepeat)) {
      response.assignment = KafkaAssignmentOf(member);
      since = now_.monotonic;
    }
    replies_.kafka.emplace_back(heartbeat.call, std::move(response));
  }
}

}  // namespace barnabas::group
