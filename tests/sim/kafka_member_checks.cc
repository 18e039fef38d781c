// The part of GroupChecker that checks the answers to Kafka's clients.
#include <algorithm>
#include <variant>

#include "absl/strings/str_cat.h"
#include "proto/kafka/consumer_protocol.h"
#include "proto/types/error_proto.h"
#include "tests/sim/group_checker.h"

namespace barnabas::sim {

Arrival GroupChecker::OnKafkaCall(BrokerNode* broker, const std::string& name,
                                  const group::KafkaRequest& request) {
  Arrival arrival = OnArrival(broker, name);
  if (const auto* join = std::get_if<kafka::JoinGroupRequest>(&request.body)) {
    AddChange(arrival, join->member_id.empty()
                           ? join->group_instance_id.value_or("")
                           : "");
  } else if (const auto* leave =
                 std::get_if<kafka::LeaveGroupRequest>(&request.body)) {
    HistoryOf(leave->members.at(0).member_id).removal_requested = true;
    AddChange(arrival, "");
  } else if (const auto* heartbeat =
                 std::get_if<kafka::ConsumerGroupHeartbeatRequest>(
                     &request.body)) {
    if (heartbeat->member_epoch == -1)
      HistoryOf(heartbeat->member_id).removal_requested = true;
  }
  return arrival;
}

void GroupChecker::OnKafkaResponse(
    const Arrival& arrival, const group::KafkaRequest& request,
    const absl::StatusOr<group::KafkaResponse>& response) {
  if (arrival.change.has_value())
    history_.changes[*arrival.change].end_ms = clock_->WallMs();
  const auto& body = request.body;
  const auto* heartbeat =
      std::get_if<kafka::ConsumerGroupHeartbeatRequest>(&body);
  if (!response.ok()) {
    if (heartbeat != nullptr)
      OnFailed(arrival, heartbeat->member_id, ToProto(response.status()));
    return;
  }
  CheckCoordinator(arrival);
  if (const auto* commit = std::get_if<group::KafkaCommit>(&body)) {
    const auto& answer = std::get<group::KafkaCommitted>(*response);
    CheckInstance(arrival, commit->sender.member_id, answer.error_code);
    if (answer.error_code == kafka::Error::kNone) {
      CheckCommitted(arrival.group, commit->offsets, answer.refused);
    } else if (answer.error_code == kafka::Error::kIllegalGeneration) {
      ++counts_[GroupCounts::kOldGenerationCommit];
    }
  } else if (const auto* read = std::get_if<group::KafkaOffsets>(&*response)) {
    ++counts_[GroupCounts::kRead];
    CheckOffsets(arrival, "", {read->offsets.begin(), read->offsets.end()});
  } else if (heartbeat != nullptr) {
    CheckAnswer(arrival, *heartbeat,
                std::get<kafka::ConsumerGroupHeartbeatResponse>(*response));
  } else if (const auto* join = std::get_if<kafka::JoinGroupRequest>(&body)) {
    CheckAnswer(arrival, *join, std::get<kafka::JoinGroupResponse>(*response));
  } else if (const auto* sync = std::get_if<kafka::SyncGroupRequest>(&body)) {
    CheckAnswer(arrival, *sync, std::get<kafka::SyncGroupResponse>(*response));
  } else if (const auto* beat = std::get_if<kafka::HeartbeatRequest>(&body)) {
    CheckAnswer(arrival, *beat, std::get<kafka::HeartbeatResponse>(*response));
  }
}

void GroupChecker::AddChange(Arrival& arrival, const std::string& instance_id) {
  arrival.change = history_.changes.size();
  history_.changes.push_back({arrival.group, instance_id, arrival.time_ms});
}

void GroupChecker::OnHeard(const Arrival& arrival, const std::string& member) {
  int64_t& heard_ms = HistoryOf(member).heard_ms;
  heard_ms = std::max(heard_ms, arrival.time_ms);
}

void GroupChecker::CheckInstance(const Arrival& arrival,
                                 const std::string& member,
                                 kafka::Error error) {
  const std::optional<size_t> own = HistoryOf(member).first_join;
  if (error != kafka::Error::kFencedInstanceId || !own.has_value()) return;
  ++counts_[GroupCounts::kFencedInstance];
  const GroupHistory::Change& joined = history_.changes[*own];
  for (const GroupHistory::Change& other : history_.changes) {
    if (&other != &joined && other.instance_id == joined.instance_id &&
        other.end_ms >= joined.begin_ms)
      return;
  }
  replay_.Break(
      "G15", arrival.group,
      absl::StrCat(member, " is fenced, but is the newest with its instance"));
}

void GroupChecker::CheckAnswer(const Arrival& arrival,
                               const kafka::JoinGroupRequest& request,
                               const kafka::JoinGroupResponse& answer) {
  CheckInstance(arrival, request.member_id, answer.error_code);
  if (answer.error_code != kafka::Error::kNone) return;
  OnHeard(arrival, answer.member_id);
  if (request.member_id.empty())
    HistoryOf(answer.member_id).first_join = arrival.change;
  ReplayedGroup& state = replay_.Find(arrival.group);
  // A slow coordinator may complete its last round after it was replaced.
  if (state.written_in > arrival.epoch) return;
  if (answer.generation_id > state.value.epoch.value()) {
    return replay_.Break("G13", arrival.group,
                         absl::StrCat("generation ", answer.generation_id,
                                      " is given out before it is stored"));
  }
  if (answer.leader != answer.member_id || answer.skip_assignment) return;
  std::string plan = absl::StrCat("leader epoch ", arrival.epoch.value(), ", ",
                                  *answer.protocol_name, " by ", answer.leader);
  for (const auto& member : answer.members)
    absl::StrAppend(&plan, " ", member.member_id);
  std::string& first = state.generations[answer.generation_id].plan;
  if (first.empty()) {
    first = plan;
    ++counts_[GroupCounts::kGeneration];
  } else if (first != plan) {
    replay_.Break("G13", arrival.group,
                  absl::StrCat("generation ", answer.generation_id,
                               " is given out twice: ", first, "; ", plan));
  }
}

void GroupChecker::CheckAnswer(const Arrival& arrival,
                               const kafka::SyncGroupRequest& request,
                               const kafka::SyncGroupResponse& answer) {
  const std::string& id = request.member_id;
  CheckInstance(arrival, id, answer.error_code);
  if (answer.error_code != kafka::Error::kNone) return;
  OnHeard(arrival, id);
  HistoryOf(id).synced_ms = arrival.time_ms;
  // Leaders add user data. OnClassicOwns checks what the coordinator assigns.
  const auto decoded =
      kafka::DecodeConsumerBytes<kafka::ConsumerAssignment>(answer.assignment);
  if (decoded.has_value() && !decoded->user_data.has_value()) return;
  ReplayedGroup& state = replay_.Find(arrival.group);
  if (state.written_in > arrival.epoch) return;
  ReplayedGroup::Generation& generation =
      state.generations[request.generation_id];
  generation.synced.insert(id);
  // A leader that repeats its request sends the same assignments.
  for (const auto& [member, sent] : request.assignments) {
    if (generation.assignments[member] == sent) continue;
    replay_.Break("G13", arrival.group,
                  absl::StrCat("the log lacks the assignment for ", member));
  }
  const auto stored = generation.assignments.find(id);
  if (stored != generation.assignments.end() &&
      stored->second == answer.assignment)
    return;
  replay_.Break("G13", arrival.group,
                absl::StrCat(id,
                             " gets an assignment that the log does not "
                             "have in generation ",
                             request.generation_id));
}

void GroupChecker::CheckAnswer(const Arrival& arrival,
                               const kafka::HeartbeatRequest& request,
                               const kafka::HeartbeatResponse& answer) {
  CheckInstance(arrival, request.member_id, answer.error_code);
  if (answer.error_code != kafka::Error::kNone) return;
  OnHeard(arrival, request.member_id);
  if (request.generation_id >= arrival.group_epoch.value()) return;
  replay_.Break("G7", arrival.group,
                absl::StrCat(request.member_id, " stays in generation ",
                             request.generation_id, ", but the log has epoch ",
                             arrival.group_epoch.value()));
}

void GroupChecker::CheckAnswer(
    const Arrival& arrival, const kafka::ConsumerGroupHeartbeatRequest& request,
    const kafka::ConsumerGroupHeartbeatResponse& answer) {
  if (answer.error_code != kafka::Error::kNone) return;
  OnHeard(arrival, request.member_id);
  const ReplayedGroup& state = replay_.Find(arrival.group);
  if (request.member_epoch < 0 || state.written_in > arrival.epoch) return;
  const auto found = state.members.find(request.member_id);
  bool equal = found != state.members.end() &&
               found->second.current.epoch.value() == answer.member_epoch;
  if (equal && answer.assignment.has_value()) {
    ++counts_[GroupCounts::kHeartbeatAssignment];
    auto missing = found->second.current.assigned;
    for (const auto& [topic, indexes] : answer.assignment->topic_partitions) {
      for (const int32_t index : indexes)
        equal &= missing.erase({topic, PartitionIndex(index)}) == 1;
    }
    equal &= missing.empty();
  }
  if (equal) return;
  replay_.Break("G7", arrival.group,
                absl::StrCat("the answer to a heartbeat of ", request.member_id,
                             " differs from the log"));
}

void GroupChecker::OnClassicOwns(const group::KafkaSender& member,
                                 std::set<TopicPartition> partitions) {
  const ReplayedGroup& state = replay_.Find(kClassicGroup);
  if (!state.members.contains(member.member_id)) return;
  // A classic rebalance goes on without the static members that do not join.
  if (!member.instance_id.empty() && member.epoch < state.classic_until) return;
  // The classic protocol cannot tell topics of the same name apart.
  std::erase_if(partitions, [&](const TopicPartition& key) {
    const image::TopicState* topic = replication_->image().FindTopic(key.topic);
    return topic == nullptr || first_topics_[topic->name] != key.topic;
  });
  OnOwns(kClassicGroup, member.member_id, partitions);
}

void GroupChecker::OnOwns(const std::string& name, const std::string& member,
                          const std::set<TopicPartition>& partitions) {
  if (partitions.empty() || HistoryOf(member).removed) return;
  const group::CurrentValue& current =
      replay_.Find(name).members.at(member).current;
  for (const TopicPartition& key : partitions) {
    if (current.assigned.contains(key) || current.revoking.contains(key))
      continue;
    replay_.Break("G1", name,
                  absl::StrCat(member, " reads ", key.ToString(),
                               ", which the log has released"));
  }
}

}  // namespace barnabas::sim
