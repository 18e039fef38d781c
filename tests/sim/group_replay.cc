#include "tests/sim/group_replay.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "proto/kafka/consumer_protocol.h"
#include "proto/types/status_macros.h"

namespace barnabas::sim {
namespace {

using group::DecodeValue;
using group::MemberState;
using group::RecordType;

// The `reconnect_timeout_ms` that coordinators promise to members.
constexpr int64_t kReconnectMs = 3000;

std::string PartitionText(const group::RecordKey& key) {
  return absl::StrCat(key.name, "/", key.partition.value());
}

}  // namespace

bool ReplayedGroup::Member::Subscribes(const std::string& topic) const {
  return value.pattern == kAllTopics ||
         std::count(value.topics.begin(), value.topics.end(), topic) > 0;
}

bool ReplayedGroup::Subscribes(const std::string& topic) const {
  for (const group::ClassicValue::Member& member : classic.members) {
    const auto topics = kafka::DecodeConsumerBytes<kafka::ConsumerSubscription>(
                            member.subscription)
                            .value()
                            .topics;
    if (IsStableClassic() &&
        std::count(topics.begin(), topics.end(), topic) > 0)
      return true;
  }
  return std::any_of(members.begin(), members.end(), [&](const auto& member) {
    return member.second.Subscribes(topic);
  });
}

bool ReplayedGroup::IsStable() const {
  if (!classic.members.empty()) return IsStableClassic();
  return std::all_of(members.begin(), members.end(), [&](const auto& member) {
    return member.second.current.state == MemberState::kStable &&
           member.second.current.epoch == value.epoch;
  });
}

bool ReplayedGroup::IsStableClassic() const {
  return !classic.members.empty() && classic.generation == value.epoch.value();
}

bool ReplayedGroup::Has(const std::string& member) const {
  return members.contains(member) ||
         std::any_of(classic.members.begin(), classic.members.end(),
                     [&](const auto& each) { return each.id == member; });
}

int64_t ReplayedGroup::OffsetOf(const OffsetKey& key,
                                const std::string& topic_id) const {
  const auto found = offsets.find(key);
  if (found == offsets.end()) return -1;
  const std::optional<group::OffsetValue>& last = found->second.back().value;
  return last.has_value() && last->topic == TopicId::Parse(topic_id)
             ? last->offset.value()
             : -1;
}

void GroupReplay::Break(const char* invariant, const std::string& name,
                        const std::string& what) {
  checker_->Break(absl::StrCat(invariant, ": group ", name, ": ", what));
}

absl::Status GroupReplay::Replay(PartitionIndex index,
                                 const record::BatchView& batch) {
  Log& replayed = logs_[index];
  replayed.end = batch.header.NextOffset();
  if (batch.header.IsControl()) return absl::OkStatus();
  written_ms_ = batch.header.max_timestamp_ms;
  elected_ms_ = replayed.elected_ms[batch.header.leader_epoch];
  std::map<std::string, Before> changed;
  record::RecordReader reader;
  RETURN_IF_ERROR(reader.Open(batch, /*check_crc=*/true));
  for (record::RecordView view;;) {
    ASSIGN_OR_RETURN(const bool more, reader.Next(&view));
    if (!more) break;
    const std::string encoded(view.key.value_or(""));
    ASSIGN_OR_RETURN(const group::RecordKey key, group::DecodeKey(encoded));
    replayed.rows[encoded] = {view.offset,
                              std::optional<std::string>(view.value)};
    // Transactions and queues have their own checkers.
    if (std::count(std::begin(kSimGroups), std::end(kSimGroups), key.group) ==
        0)
      continue;
    ReplayedGroup& state = groups_[key.group];
    if (!changed.contains(key.group)) {
      changed[key.group] = {{state.value.epoch, state.value.topics, {}},
                            state.members};
      ++state.batches;
      state.written_in = batch.header.leader_epoch;
      for (const auto& [offset, versions] : state.offsets) {
        if (state.Subscribes(offset.first)) {
          state.subscribed_ms[offset.first] = written_ms_;
        }
      }
    }
    changed[key.group].members_written |= key.type == RecordType::kMember;
    RETURN_IF_ERROR(ReplayRecord(key, view.value));
  }
  for (const auto& [name, before] : changed) {
    if (!IsClassic(name)) CheckAssignments(name);
    if (IsClassic(name) && before.members.empty()) continue;
    CheckChange(name, before);
  }
  return absl::OkStatus();
}

absl::Status GroupReplay::ReplayRecord(const group::RecordKey& key,
                                       std::optional<std::string_view> bytes) {
  ReplayedGroup& state = groups_[key.group];
  if (!bytes.has_value()) {
    if (key.type == RecordType::kGroup) {
      state.value = {};
      state.generations.clear();
    }
    if (key.type == RecordType::kClassic) {
      if (!state.classic.members.empty()) ++mixed_;
      state.classic_until = std::exchange(state.classic, {}).generation;
    }
    if (key.type == RecordType::kMember) {
      state.members.erase(key.name);
      history_->members[key.name].removed = true;
    }
    if (key.type == RecordType::kOffset) {
      CheckDeletion(key);
      state.offsets[{key.name, key.partition.value()}].push_back(
          {state.batches, std::nullopt});
    }
    return absl::OkStatus();
  }
  switch (key.type) {
    case RecordType::kOffset: {
      ASSIGN_OR_RETURN(const auto value,
                       DecodeValue<group::OffsetValue>(*bytes));
      CheckCommit(key, value);
      state.offsets[{key.name, key.partition.value()}].push_back(
          {state.batches, value});
      break;
    }
    case RecordType::kGroup: {
      const group::GroupEpoch before = state.value.epoch;
      const bool was_stable = state.IsStableClassic();
      ASSIGN_OR_RETURN(state.value, DecodeValue<group::GroupValue>(*bytes));
      if (state.value.epoch < before) Break("G3", key.group, "its epoch falls");
      if (state.value.epoch > before) ++rebalances_;
      if (state.value.epoch > before && was_stable)
        CheckClassicRebalance(key.group);
      break;
    }
    case RecordType::kMember: {
      if (state.IsStableClassic())
        Break("G1", key.group, "it has two sets of members");
      ASSIGN_OR_RETURN(state.members[key.name].value,
                       DecodeValue<group::MemberValue>(*bytes));
      break;
    }
    case RecordType::kTarget: {
      ASSIGN_OR_RETURN(state.members[key.name].target,
                       DecodeValue<group::TargetValue>(*bytes));
      break;
    }
    case RecordType::kCurrent: {
      ReplayedGroup::Member& member = state.members[key.name];
      const group::GroupEpoch before = member.current.epoch;
      if (member.current.revoking.empty())
        member.revoking_since_ms = written_ms_;
      ASSIGN_OR_RETURN(member.current,
                       DecodeValue<group::CurrentValue>(*bytes));
      if (member.current.epoch < before) {
        Break("G3", key.group,
              absl::StrCat("the epoch of ", key.name, " falls"));
      }
      break;
    }
    case RecordType::kClassic: {
      ASSIGN_OR_RETURN(auto value, DecodeValue<group::ClassicValue>(*bytes));
      ReplayClassic(key.group, std::move(value));
      break;
    }
    case RecordType::kTargetEpoch:
    case RecordType::kStaged:
    case RecordType::kProgress:
    case RecordType::kProgressRow:
    case RecordType::kQueue:
      break;
  }
  return absl::OkStatus();
}

void GroupReplay::CheckCommit(const group::RecordKey& key,
                              const group::OffsetValue& value) {
  const ReplayedGroup& state = groups_[key.group];
  GroupHistory::Commit& commit = history_->commits.at(value.offset.value());
  commit.stored = true;
  if (IsClassic(key.group)) return CheckClassicCommit(key, commit);
  if (commit.member.empty() && state.members.empty()) return;
  const auto member = state.members.find(commit.member);
  if (member != state.members.end()) {
    const group::CurrentValue& current = member->second.current;
    for (const auto* owned : {&current.assigned, &current.revoking}) {
      const auto since = owned->find({value.topic, key.partition});
      if (since != owned->end() && since->second <= commit.epoch &&
          commit.epoch <= current.epoch) {
        return;
      }
    }
    commit.without_owning = true;
    if (member->second.value.uses_kafka && commit.epoch == current.epoch)
      return;
  }
  Break(
      "G4", key.group,
      absl::StrCat("offset ", value.offset.value(), " of ", PartitionText(key),
                   " is stored, but member \"", commit.member,
                   "\" has not owned the partition since epoch ",
                   commit.epoch.value()));
}

void GroupReplay::CheckClassicCommit(const group::RecordKey& key,
                                     const GroupHistory::Commit& commit) {
  const ReplayedGroup& state = groups_[key.group];
  const group::GroupEpoch stored(state.classic.generation);
  // During a rebalance, the log has neither the members nor the generation. The
  // generation of the present epoch still waits for its assignments.
  const bool valid =
      commit.member.empty() ? !state.IsStableClassic()
      : stored == state.value.epoch
          ? commit.epoch == stored && state.Has(commit.member)
          : stored <= commit.epoch && commit.epoch < state.value.epoch;
  if (valid) return;
  Break("G14", key.group,
        absl::StrCat("a commit of member \"", commit.member,
                     "\" in generation ", commit.epoch.value(),
                     " is stored in epoch ", state.value.epoch.value(),
                     ", after the assignments of generation ", stored.value()));
}

void GroupReplay::ReplayClassic(const std::string& name,
                                group::ClassicValue value) {
  ReplayedGroup& state = groups_[name];
  if (value.generation < state.classic.generation ||
      value.generation > state.value.epoch.value()) {
    Break("G13", name,
          absl::StrCat("generation ", value.generation, " follows generation ",
                       state.classic.generation, " in epoch ",
                       state.value.epoch.value()));
  }
  // Only a group that was mixed is stored without a leader.
  if (value.leader == "") {
    ++classic_again_;
    state.generations.erase(value.generation);
  }
  std::set<std::string> instances;
  for (const group::ClassicValue::Member& member : value.members) {
    history_->members[member.id].removed = false;
    auto& assignments = state.generations[value.generation].assignments;
    if (assignments.try_emplace(member.id, member.assignment).first->second !=
        member.assignment) {
      Break("G13", name,
            absl::StrCat(member.id, " has two assignments in generation ",
                         value.generation));
    }
    if (member.instance_id.has_value() &&
        !instances.insert(*member.instance_id).second) {
      Break("G15", name,
            "two members have the instance " + *member.instance_id);
    }
  }
  state.classic = std::move(value);
}

void GroupReplay::CheckClassicRebalance(const std::string& name) {
  ReplayedGroup& state = groups_[name];
  for (const GroupHistory::Change& call : history_->changes) {
    if (call.group == name && call.begin_ms <= written_ms_ &&
        written_ms_ <= call.end_ms)
      return;
  }
  for (const group::ClassicValue::Member& member : state.classic.members) {
    const int64_t heard_ms =
        std::max(history_->members[member.id].heard_ms, elected_ms_);
    if (written_ms_ >= heard_ms + member.session_timeout_ms ||
        !state.generations[state.classic.generation].synced.contains(member.id))
      return;
  }
  Break("G12", name,
        "it rebalances although no member has joined, left or been silent: " +
            state.value.rebalances.back().reason());
}

void GroupReplay::CheckDeletion(const group::RecordKey& key) {
  ReplayedGroup& state = groups_[key.group];
  const auto& versions = state.offsets[{key.name, key.partition.value()}];
  if (versions.empty() || !versions.back().value.has_value()) {
    return Break(
        "G7", key.group,
        absl::StrCat("the coordinator deletes an offset of ",
                     PartitionText(key), " that the log does not have"));
  }
  const group::OffsetValue& last = *versions.back().value;
  if (image_->FindTopic(last.topic) == nullptr) return;
  if (state.Subscribes(key.name)) {
    return Break("G10", key.group,
                 absl::StrCat("the offset of ", PartitionText(key),
                              " is deleted during a subscription"));
  }
  for (const GroupHistory::Deletion& call : history_->deletions) {
    if (call.group == key.group &&
        (call.topic.empty() || call.topic == key.name) &&
        call.begin_ms <= written_ms_ && written_ms_ <= call.end_ms) {
      return;
    }
  }
  ++expired_offsets_;
  const int64_t unused_ms =
      written_ms_ -
      std::max(last.commit_time_ms, state.subscribed_ms[key.name]);
  if (unused_ms >= retention_ms_) return;
  Break("G10", key.group,
        absl::StrCat("the offset of ", PartitionText(key), " expires after ",
                     unused_ms, " of ", retention_ms_, " ms"));
}

void GroupReplay::CheckChange(const std::string& name, const Before& before) {
  const ReplayedGroup& state = groups_[name];
  for (const auto& [id, member] : before.members) {
    if (!state.Has(id)) CheckRemoval(name, id, member);
  }
  if (state.value.epoch > before.value.epoch && !before.members_written &&
      state.value.topics == before.value.topics) {
    Break("G12", name, "it rebalances although no member or topic has changed");
  }
}

void GroupReplay::CheckRemoval(const std::string& name, const std::string& id,
                               const ReplayedGroup::Member& member) {
  GroupHistory::Member& past = history_->members[id];
  if (past.removal_requested) return;
  const std::string& instance = member.value.instance_id;
  for (const auto& [other_id, other] : groups_[name].members) {
    if (instance.empty() || other.value.instance_id != instance) continue;
    ++takeovers_;
    past.unaware = true;
    return;
  }
  // All timeouts begin again with a new coordinator.
  const int64_t heard_ms = std::max(past.heard_ms, elected_ms_);
  if (written_ms_ >= heard_ms + member.value.session_timeout_ms) return;
  if (!member.current.revoking.empty() &&
      written_ms_ >= std::max(member.revoking_since_ms, elected_ms_) +
                         member.value.rebalance_timeout_ms) {
    return;
  }
  if (member.value.IsClassic() &&
      written_ms_ >= std::max(past.synced_ms, elected_ms_) +
                         member.value.rebalance_timeout_ms)
    return;
  for (const int64_t closed_ms : past.closed_ms) {
    if (instance.empty() && closed_ms >= heard_ms &&
        written_ms_ >= closed_ms + kReconnectMs) {
      return;
    }
  }
  Break("G12", name,
        absl::StrCat(id, " is removed ", written_ms_ - heard_ms,
                     " ms after its last request or the move of the "
                     "coordinator; its session lasts ",
                     member.value.session_timeout_ms, " ms"));
}

void GroupReplay::CheckAssignments(const std::string& name) {
  const ReplayedGroup& state = groups_[name];
  std::map<TopicPartition, const ReplayedGroup::Member*> owners;
  for (const auto& [id, member] : state.members) {
    const group::CurrentValue& current = member.current;
    std::set<TopicPartition> held;
    for (const auto* owned : {&current.assigned, &current.revoking}) {
      for (const auto& [key, since] : *owned) {
        held.insert(key);
        if (owners.emplace(key, &member).second) continue;
        return Break(
            "G1", name,
            absl::StrCat("the log gives ", key.ToString(), " to two members"));
      }
    }
    const std::set<TopicPartition>& target = member.target.partitions;
    const bool reached = current.epoch == state.value.epoch;
    if (current.epoch > state.value.epoch ||
        (reached && !std::includes(target.begin(), target.end(), held.begin(),
                                   held.end())) ||
        (current.state == MemberState::kStable &&
         (reached ? held != target : !member.value.uses_kafka))) {
      return Break(
          "G3", name,
          absl::StrCat("epoch ", current.epoch.value(), " and the state of ",
                       id, " do not fit its target of epoch ",
                       state.value.epoch.value()));
    }
  }
  if (!state.IsStable()) return;
  for (const auto& [id, topic] : state.value.topics) {
    if (!state.Subscribes(topic.name)) continue;
    for (int32_t i = 0; i < topic.partitions; ++i) {
      const auto owner = owners.extract({id, PartitionIndex(i)});
      if (!owner.empty() && owner.mapped()->Subscribes(topic.name)) continue;
      return Break("G2", name,
                   absl::StrCat("it is stable, but no subscriber has ",
                                topic.name, "/", i));
    }
  }
  if (!owners.empty()) {
    Break("G2", name,
          "it is stable, but has partitions without a subscription");
  }
}

}  // namespace barnabas::sim
