#include "broker/group/queue_members.h"

#include <algorithm>
#include <limits>

#include "absl/strings/str_cat.h"
#include "broker/group/join_rules.h"
#include "broker/queue/queue_types.h"
#include "metadata/config/effective.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::group {
namespace {

int32_t NextQueueEpoch(int32_t epoch) {
  return epoch == std::numeric_limits<int32_t>::max() ? 1 : epoch + 1;
}

absl::Status CheckShareMember(const v1::QueueMember& member) {
  if (member.id().empty() || member.epoch() < -1) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the heartbeat lacks a member id or a valid epoch",
                     "join with a new id and the epoch 0");
  }
  RETURN_IF_ERROR(CheckLabel("member id", member.id()));
  RETURN_IF_ERROR(CheckLabel("rack", member.rack()));
  for (const std::string& topic : member.topics()) {
    if (topic.size() > kTopicNameLengthMax) {
      return MakeError(
          ErrorCode::kInvalidRequest,
          absl::StrCat("a topic name has ", topic.size(),
                       " bytes; the limit is ", kTopicNameLengthMax),
          "correct the subscription");
    }
  }
  if (member.topics_size() <= queue::kPartitionsMax) return absl::OkStatus();
  return MakeError(
      ErrorCode::kGroupFull,
      absl::StrCat("the member names ", member.topics_size(),
                   " topics; the limit is ", queue::kPartitionsMax),
      "use several queues");
}

}  // namespace

absl::Status CheckNotRead(const v1::QueueMember& member,
                          const TopicNames& topics) {
  const auto read =
      std::find_first_of(topics.begin(), topics.end(), member.topics().begin(),
                         member.topics().end());
  if (read == topics.end()) return absl::OkStatus();
  return MakeError(ErrorCode::kGroupNotEmpty,
                   absl::StrCat("the share consumer ", member.id(), " on ",
                                member.host(), " reads topic ", *read),
                   "stop it first; one that was killed is removed after "
                   "share.session.timeout.ms");
}

const QueueMembers::Member* QueueMembers::FindMember(
    const std::string& name, const std::string& id) const {
  const auto found = queues_.find(name);
  if (found == queues_.end()) return nullptr;
  const auto member = found->second.members.find(id);
  return member == found->second.members.end() ? nullptr : &member->second;
}

absl::Status QueueMembers::Check(const std::string& name,
                                 const Heartbeat& heartbeat) const {
  const v1::QueueMember& sent = heartbeat.member();
  RETURN_IF_ERROR(CheckShareMember(sent));
  if (const Member* const member = FindMember(name, sent.id())) {
    // A lower epoch only means that the member has missed an answer.
    if (sent.epoch() <= member->value.epoch()) return absl::OkStatus();
    return MakeError(
        ErrorCode::kFencedMemberEpoch,
        absl::StrCat("member ", sent.id(), " names epoch ", sent.epoch(),
                     ", but has epoch ", member->value.epoch()),
        "join again");
  }
  if (!heartbeat.subscribes() || sent.epoch() < 0) {
    return MakeError(ErrorCode::kUnknownMember,
                     absl::StrCat("queue ", name, " has no member ", sent.id()),
                     "join again");
  }
  if (Count(name) < queue::kMembersMax && all_members_ < kAllMembersMax)
    return absl::OkStatus();
  return MakeError(
      ErrorCode::kGroupFull,
      absl::StrCat("a queue may have ", queue::kMembersMax,
                   " members, and the queues of one partition of its "
                   "coordinator ",
                   kAllMembersMax),
      "stop members, or use native workers, which are no members");
}

QueueMembers::Answer QueueMembers::Apply(const std::string& name,
                                         const Heartbeat& heartbeat,
                                         const image::ClusterImage& image,
                                         const table::Instant& now) {
  const v1::QueueMember& sent = heartbeat.member();
  Answer answer;
  if (sent.epoch() < 0) {
    Remove(name, sent.id());
    return answer;
  }
  Queue& joined = queues_[name];
  const auto [entry, added] = joined.members.try_emplace(sent.id());
  Member& member = entry->second;
  if (added) {
    ++all_members_;
    member.value = sent;
    member.value.set_client_name(LabelOf(sent.client_name()));
  } else if (heartbeat.subscribes()) {
    *member.value.mutable_topics() = sent.topics();
  }
  std::vector<std::pair<TopicId, size_t>> assigned;
  for (const std::string& topic : member.value.topics()) {
    if (const image::TopicState* const state = image.FindTopic(topic))
      assigned.emplace_back(state->id, state->partitions.size());
  }
  // The epoch of a member from an earlier coordinator must change too.
  if (added || assigned != member.assigned)
    joined.epoch = NextQueueEpoch(std::max(joined.epoch, sent.epoch()));
  member.assigned = std::move(assigned);
  member.value.set_epoch(joined.epoch);
  member.expires =
      now.monotonic +
      absl::Milliseconds(
          config::GroupConfigOf(image, name).share_session_timeout_ms());
  *answer.add_members() = member.value;
  answer.set_group_epoch(joined.epoch);
  return answer;
}

void QueueMembers::Remove(const std::string& name, const std::string& id) {
  Queue& left = queues_.at(name);
  left.members.erase(id);
  left.epoch = NextQueueEpoch(left.epoch);
  --all_members_;
  if (left.members.empty()) queues_.erase(name);
}

size_t QueueMembers::Count(const std::string& name) const {
  const auto found = queues_.find(name);
  return found == queues_.end() ? 0 : found->second.members.size();
}

void QueueMembers::Describe(const std::string& name, Answer* answer) const {
  const auto found = queues_.find(name);
  if (found == queues_.end()) return;
  answer->set_group_epoch(found->second.epoch);
  for (const auto& [id, member] : found->second.members)
    *answer->add_members() = member.value;
}

absl::Status QueueMembers::CheckEmpty(const std::string& name) const {
  const auto found = queues_.find(name);
  if (found == queues_.end()) return absl::OkStatus();
  const v1::QueueMember& first = found->second.members.begin()->second.value;
  return MakeError(ErrorCode::kGroupNotEmpty,
                   absl::StrCat("queue ", name, " has ", Count(name),
                                " of Kafka's share consumers, such as ",
                                first.id(), " on ", first.host()),
                   "stop them first; one that was killed is removed after "
                   "share.session.timeout.ms");
}

void QueueMembers::Expire(absl::Duration now) {
  std::vector<std::pair<std::string, std::string>> silent;
  for (const auto& [name, each] : queues_) {
    for (const auto& [id, member] : each.members) {
      if (member.expires <= now) silent.emplace_back(name, id);
    }
  }
  for (const auto& [name, id] : silent) Remove(name, id);
}

void QueueMembers::ExtendTimeouts(absl::Duration by) {
  for (auto& [name, each] : queues_) {
    for (auto& [id, member] : each.members) member.expires += by;
  }
}

}  // namespace barnabas::group
