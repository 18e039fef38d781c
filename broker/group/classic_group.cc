#include "broker/group/classic_group.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "proto/kafka/consumer_protocol.h"
#include "proto/types/limits.h"

namespace barnabas::group {
namespace {

using kafka::Error;

// The first rebalance waits for at most this many initial delays.
constexpr int kInitialDelaysMax = 10;
// The versions of JoinGroup from which on clients know MEMBER_ID_REQUIRED
// (KIP-394) and `skip_assignment` (KIP-814).
constexpr kafka::Version kIdRequiredSince = 4;
constexpr kafka::Version kSkipAssignmentSince = 9;

// At least the size of the member in the record, without its assignment.
int64_t BytesOf(const ClassicMember& member) {
  constexpr size_t kFixedBytes = kGroupNameBytesMax + 32;
  constexpr size_t kProtocolBytes = 64;
  size_t bytes = kFixedBytes + member.instance_id.size() +
                 member.client_name.size() + member.host.size();
  for (const auto& [name, subscription] : member.protocols)
    bytes += kProtocolBytes + name.size() + subscription.size();
  return static_cast<int64_t>(bytes);
}

void Prolong(ClassicMember& member, const Instant& now) {
  member.expires =
      now.monotonic + absl::Milliseconds(member.session_timeout_ms);
}

std::string WithReason(const std::string& text, const std::string& reason) {
  return reason.empty() ? text : absl::StrCat(text, ": ", reason);
}

}  // namespace

const std::string& ClassicMember::SubscriptionFor(
    const std::string& protocol) const {
  static const std::string kNone;
  for (const auto& [name, subscription] : protocols) {
    if (name == protocol) return subscription;
  }
  return kNone;
}

bool ClassicGroup::Joining::NeedsId() const {
  return member_id.empty() && member.instance_id.empty() &&
         version >= kIdRequiredSince;
}

void ClassicGroup::LoadMembers(ClassicValue value, bool doubtful,
                               const Instant& now) {
  generation_ = GroupEpoch(value.generation);
  protocol_type_ = std::move(value.protocol_type);
  protocol_ = value.protocol.value_or("");
  leader_ = value.leader.value_or("");
  changed_ms_ = value.changed_ms;
  for (ClassicValue::Member& stored : value.members) {
    ClassicMember member = {.instance_id = stored.instance_id.value_or(""),
                            .client_name = std::move(stored.client_name),
                            .host = std::move(stored.host),
                            .session_timeout_ms = stored.session_timeout_ms,
                            .rebalance_timeout_ms = stored.rebalance_timeout_ms,
                            .assignment = std::move(stored.assignment),
                            .doubtful = doubtful};
    member.protocols.emplace_back(protocol_, std::move(stored.subscription));
    Prolong(Insert(stored.id, std::move(member)), now);
  }
}

void ClassicGroup::Load(ClassicValue value, const Instant& now) {
  const bool interrupted = group_->epoch > GroupEpoch(value.generation);
  LoadMembers(std::move(value), interrupted, now);
  if (members_.empty()) return;
  state_ = State::kStable;
  if (!interrupted) return;
  BeginRebalance(group_->rebalances.empty() ? v1::REBALANCE_CAUSE_MEMBER_JOINED
                                            : group_->rebalances.back().cause(),
                 "the coordinator moved during a rebalance", now);
}

void ClassicGroup::Resume(ClassicValue value, v1::RebalanceCause cause,
                          const std::string& reason, const Instant& now) {
  LoadMembers(std::move(value), /*doubtful=*/true, now);
  BeginRebalance(cause, reason, now);
  changes_.subscribed = true;
  Store();
}

void ClassicGroup::Forget() {
  ClassicGroup empty(group_);
  empty.pending_ = std::move(pending_);
  *this = std::move(empty);
}

kafka::JoinGroupResponse ClassicGroup::ReserveId(const Joining& joining,
                                                 const Instant& now) {
  if (pending_.size() >= kMembersPerGroupMax)
    return {.error_code = Error::kGroupMaxSizeReached};
  // A client that repeats its first request thus adds no further members.
  pending_[joining.new_id] =
      now.monotonic + absl::Milliseconds(joining.member.session_timeout_ms);
  return {.error_code = Error::kMemberIdRequired, .member_id = joining.new_id};
}

bool ClassicGroup::TakeReservedId(const Joining& joining) {
  return joining.member.instance_id.empty() &&
         pending_.erase(joining.member_id) > 0;
}

std::string ClassicGroup::FindInstance(const std::string& instance_id) const {
  const auto found = instances_.find(instance_id);
  return found == instances_.end() ? "" : found->second;
}

std::optional<std::set<std::string>> ClassicGroup::SubscribedTopics() const {
  std::set<std::string> topics;
  for (const auto& [id, member] : members_) {
    if (protocol_type_ != kafka::kConsumerProtocolType) return std::nullopt;
    // A new member may lack the protocol of the last generation.
    const std::string& bytes = member.SubscriptionFor(protocol_);
    const auto decoded =
        kafka::DecodeConsumerBytes<kafka::ConsumerSubscription>(
            bytes.empty() ? member.protocols.front().second : bytes);
    if (!decoded.has_value()) return std::nullopt;
    topics.insert(decoded->topics.begin(), decoded->topics.end());
  }
  return topics;
}

Error ClassicGroup::CheckMember(const KafkaSender& sender) const {
  if (!sender.instance_id.empty()) {
    const std::string holder = FindInstance(sender.instance_id);
    if (holder.empty()) return Error::kUnknownMemberId;
    if (holder != sender.member_id) {
      // FENCED_INSTANCE_ID ends a client, and the sender may be the newer one.
      return members_.at(holder).doubtful ? Error::kUnknownMemberId
                                          : Error::kFencedInstanceId;
    }
  }
  const auto member = members_.find(sender.member_id);
  if (member == members_.end()) return Error::kUnknownMemberId;
  return Error::kNone;
}

Error ClassicGroup::CheckGeneration(const KafkaSender& sender) const {
  if (const Error error = CheckMember(sender); error != Error::kNone)
    return error;
  return GroupEpoch(sender.epoch) == generation_ ? Error::kNone
                                                 : Error::kIllegalGeneration;
}

Error ClassicGroup::Admit(const Joining& joining) const {
  const ClassicMember& member = joining.member;
  const std::string old_id = joining.member_id.empty()
                                 ? FindInstance(member.instance_id)
                                 : joining.member_id;
  const auto old = members_.find(old_id);
  if (old_id.empty() &&
      members_.size() + pending_.size() >= kMembersPerGroupMax)
    return Error::kGroupMaxSizeReached;
  const int64_t freed = old == members_.end() ? 0 : BytesOf(old->second);
  if (bytes_ - freed + BytesOf(member) > kClassicGroupBytesMax)
    return Error::kGroupMaxSizeReached;

  const auto common = [&](const auto& protocol) {
    const auto count = supporters_.find(protocol.first);
    return members_.empty() ||
           (count != supporters_.end() && count->second == members_.size());
  };
  if (joining.protocol_type.empty() ||
      (!members_.empty() && joining.protocol_type != protocol_type_) ||
      std::none_of(member.protocols.begin(), member.protocols.end(), common))
    return Error::kInconsistentGroupProtocol;

  if (joining.member_id.empty() ||
      (member.instance_id.empty() && pending_.contains(joining.member_id)))
    return Error::kNone;
  return CheckMember({joining.member_id, member.instance_id});
}

void ClassicGroup::Join(Joining joining, const Instant& now) {
  if (const Error error = Admit(joining); error != Error::kNone) {
    answers_.emplace_back(
        joining.call,
        kafka::JoinGroupResponse{
            .error_code = error,
            .member_id =
                error == Error::kGroupMaxSizeReached ? "" : joining.member_id});
    return;
  }
  if (members_.contains(joining.member_id))
    return JoinAgain(std::move(joining), now);
  if (TakeReservedId(joining)) {
    joining.new_id = joining.member_id;
    return JoinAsNew(std::move(joining), now);
  }
  const std::string& instance_id = joining.member.instance_id;
  if (const std::string old_id = FindInstance(instance_id); !old_id.empty())
    return Replace(old_id, std::move(joining), now);
  if (!joining.NeedsId()) return JoinAsNew(std::move(joining), now);
  answers_.emplace_back(joining.call, ReserveId(joining, now));
}

void ClassicGroup::JoinAsNew(Joining joining, const Instant& now) {
  const bool first = members_.empty();
  if (first) {
    protocol_type_ = joining.protocol_type;
    leader_ = joining.new_id;
  }
  ClassicMember& member = Insert(joining.new_id, std::move(joining.member));
  changes_.subscribed |= first;
  BeginRebalance(v1::REBALANCE_CAUSE_MEMBER_JOINED,
                 absl::StrCat("member ", joining.new_id, " joined"), now);
  member.waiting = joining.call;
  if (first && joining.initial_delay > absl::ZeroDuration()) {
    delay_limit_ = std::min(
        deadline_, now.monotonic + kInitialDelaysMax * joining.initial_delay);
  }
  if (delay_limit_.has_value())
    deadline_ = std::min(*delay_limit_, now.monotonic + joining.initial_delay);
  TryEndJoins(now);
}

void ClassicGroup::JoinAgain(Joining joining, const Instant& now) {
  const std::string& id = joining.member_id;
  ClassicMember& known = members_.at(id);
  const bool same = known.protocols == joining.member.protocols;
  // The leader of a stable group joins when the partitions of a topic change.
  if (same && (state_ == State::kCompleting ||
               (state_ == State::kStable && id != leader_))) {
    Prolong(known, now);
    answers_.emplace_back(joining.call, JoinResponseFor(id));
    return;
  }
  ClassicMember old = Extract(id, Error::kRebalanceInProgress);
  joining.member.instance_id = std::move(old.instance_id);
  joining.member.assignment = std::move(old.assignment);
  ClassicMember& member = Insert(id, std::move(joining.member));
  BeginRebalance(
      v1::REBALANCE_CAUSE_SUBSCRIPTION_CHANGED,
      WithReason(absl::StrCat("member ", id, " joined again"), joining.reason),
      now);
  member.waiting = joining.call;
  TryEndJoins(now);
}

void ClassicGroup::Replace(const std::string& old_id, Joining joining,
                           const Instant& now) {
  const std::string& id = joining.new_id;
  joining.member.assignment = members_.at(old_id).assignment;
  Extract(old_id, Error::kFencedInstanceId);
  ClassicMember& member = Insert(id, std::move(joining.member));
  if (leader_ == old_id) leader_ = id;
  // While the group is completing, the leader assigns to the old id.
  if (state_ != State::kStable || ChooseProtocol() != protocol_) {
    BeginRebalance(v1::REBALANCE_CAUSE_MEMBER_JOINED,
                   absl::StrCat("member ", id, " replaced ", old_id), now);
    member.waiting = joining.call;
    return TryEndJoins(now);
  }
  Prolong(member, now);
  Store();
  changes_.subscribed = true;
  kafka::JoinGroupResponse response = JoinResponseFor(id);
  // A stable group takes no assignments, so the leader must not compute any.
  if (leader_ == id && joining.version >= kSkipAssignmentSince) {
    response.skip_assignment = true;
  } else if (leader_ == id) {
    response.leader = old_id;
    response.members.clear();
  }
  answers_.emplace_back(joining.call, std::move(response));
}

ClassicMember& ClassicGroup::Insert(const std::string& id,
                                    ClassicMember member) {
  if (!member.instance_id.empty()) instances_[member.instance_id] = id;
  for (const auto& protocol : member.protocols) ++supporters_[protocol.first];
  bytes_ += BytesOf(member);
  return members_[id] = std::move(member);
}

ClassicMember ClassicGroup::Extract(const std::string& id, Error error) {
  auto node = members_.extract(id);
  ClassicMember& member = node.mapped();
  Refuse(node.key(), member, error);
  instances_.erase(member.instance_id);
  for (const auto& protocol : member.protocols) {
    if (--supporters_[protocol.first] == 0) supporters_.erase(protocol.first);
  }
  bytes_ -= BytesOf(member);
  return std::move(member);
}

void ClassicGroup::Refuse(const std::string& id, ClassicMember& member,
                          Error error) {
  const std::optional<CallId> call = std::exchange(member.waiting, {});
  if (!call.has_value()) return;
  if (state_ == State::kPreparing) {
    answers_.emplace_back(
        *call, kafka::JoinGroupResponse{.error_code = error, .member_id = id});
  } else {
    answers_.emplace_back(*call, kafka::SyncGroupResponse{.error_code = error});
  }
}

void ClassicGroup::Sync(CallId call, const kafka::SyncGroupRequest& request,
                        const Instant& now) {
  const std::string& id = request.member_id;
  Error error = CheckGeneration(
      {id, request.group_instance_id.value_or(""), request.generation_id});
  if (error == Error::kNone &&
      (request.protocol_type.value_or(protocol_type_) != protocol_type_ ||
       request.protocol_name.value_or(protocol_) != protocol_))
    error = Error::kInconsistentGroupProtocol;
  if (error == Error::kNone && state_ == State::kPreparing)
    error = Error::kRebalanceInProgress;
  if (error != Error::kNone) {
    answers_.emplace_back(call, kafka::SyncGroupResponse{.error_code = error});
    return;
  }
  ClassicMember& member = members_.at(id);
  member.synced = true;
  Prolong(member, now);
  if (state_ == State::kStable) {
    answers_.emplace_back(call, SyncResponseFor(member));
    return;
  }
  Refuse(id, member, Error::kRebalanceInProgress);
  member.waiting = call;
  if (id != leader_ || TryAssign(request, now)) return;
  Refuse(id, member, Error::kGroupMaxSizeReached);
  BeginRebalance(v1::REBALANCE_CAUSE_MEMBER_FENCED,
                 absl::StrCat("the assignments of member ", id,
                              " make the group larger than ",
                              kClassicGroupBytesMax, " bytes"),
                 now);
}

bool ClassicGroup::TryAssign(const kafka::SyncGroupRequest& request,
                             const Instant& now) {
  std::map<std::string_view, std::string_view> assignments;
  for (const auto& each : request.assignments) {
    if (members_.contains(each.member_id))
      assignments[each.member_id] = each.assignment;
  }
  int64_t bytes = bytes_;
  for (const auto& [id, assignment] : assignments)
    bytes += std::ssize(assignment);
  if (bytes > kClassicGroupBytesMax) return false;
  for (auto& [id, member] : members_) {
    member.assignment = assignments[id];
    const std::optional<CallId> call = std::exchange(member.waiting, {});
    if (!call.has_value()) continue;
    Prolong(member, now);
    answers_.emplace_back(*call, SyncResponseFor(member));
  }
  SetState(State::kStable, now);
  changes_.assigned = true;
  Store();
  return true;
}

Error ClassicGroup::Heartbeat(const KafkaSender& sender, const Instant& now) {
  if (const Error error = CheckGeneration(sender); error != Error::kNone)
    return error;
  Prolong(members_.at(sender.member_id), now);
  return state_ == State::kPreparing ? Error::kRebalanceInProgress
                                     : Error::kNone;
}

Error ClassicGroup::CheckCommit(const KafkaSender& sender, const Instant& now) {
  const Error error = CheckGeneration(sender);
  if (error != Error::kNone) return error;
  // The member has joined this generation, but does not know its partitions.
  if (state_ == State::kCompleting) return Error::kRebalanceInProgress;
  Prolong(members_.at(sender.member_id), now);
  return Error::kNone;
}

Error ClassicGroup::Leave(const KafkaSender& sender, const std::string& reason,
                          const Instant& now) {
  if (sender.member_id.empty()) {
    const std::string id = FindInstance(sender.instance_id);
    if (id.empty()) return Error::kUnknownMemberId;
    Remove(id, v1::REBALANCE_CAUSE_MEMBER_FENCED,
           WithReason("was removed by an operator", reason), now);
  } else if (pending_.erase(sender.member_id) == 0) {
    if (const Error error = CheckMember(sender); error != Error::kNone)
      return error;
    Remove(sender.member_id, v1::REBALANCE_CAUSE_MEMBER_LEFT,
           WithReason("left", reason), now);
  }
  return Error::kNone;
}

void ClassicGroup::Remove(const std::string& id, v1::RebalanceCause cause,
                          const std::string& what, const Instant& now) {
  const std::string reason = absl::StrCat("member ", id, " ", what);
  Extract(id, Error::kUnknownMemberId);
  BeginRebalance(cause, reason, now);
  TryEndJoins(now);
}

void ClassicGroup::BeginRebalance(v1::RebalanceCause cause,
                                  const std::string& reason,
                                  const Instant& now) {
  if (state_ == State::kPreparing) return;
  for (auto& [id, member] : members_) {
    if (member.waiting.has_value()) Prolong(member, now);
    Refuse(id, member, Error::kRebalanceInProgress);
  }
  SetState(State::kPreparing, now);
  deadline_ = now.monotonic + RebalanceTimeout();
  group_->epoch = group_->epoch.Next();
  v1::Rebalance& rebalance = changes_.rebalance.emplace();
  rebalance.set_group_epoch(group_->epoch.value());
  rebalance.set_time_ms(now.wall_ms);
  rebalance.set_cause(cause);
  rebalance.set_reason(reason);
}

void ClassicGroup::TryEndJoins(const Instant& now) {
  if (delay_limit_.has_value() && !members_.empty()) return;
  for (const auto& [id, member] : members_) {
    if (!member.waiting.has_value()) return;
  }
  EndJoins(now);
}

void ClassicGroup::EndJoins(const Instant& now) {
  delay_limit_.reset();
  deadline_ = now.monotonic + RebalanceTimeout();
  const auto leader = members_.find(leader_);
  if (leader == members_.end() || !leader->second.waiting.has_value()) {
    const auto joined = std::find_if(
        members_.begin(), members_.end(),
        [](const auto& member) { return member.second.waiting.has_value(); });
    // Only static members are left, and they have not joined yet.
    if (joined == members_.end() && !members_.empty()) return;
    leader_ = joined == members_.end() ? "" : joined->first;
  }
  generation_ = group_->epoch;
  protocol_ = ChooseProtocol();
  changes_.subscribed = true;
  if (members_.empty()) {
    SetState(State::kEmpty, now);
    deadline_ = absl::InfiniteDuration();
    changes_.assigned = true;
    return Store();
  }
  SetState(State::kCompleting, now);
  for (auto& [id, member] : members_) {
    member.synced = false;
    const std::optional<CallId> call = std::exchange(member.waiting, {});
    if (!call.has_value()) continue;
    Prolong(member, now);
    answers_.emplace_back(*call, JoinResponseFor(id));
  }
}

std::string ClassicGroup::ChooseProtocol() const {
  // Each member votes for its first protocol that all members support.
  std::map<std::string_view, int> votes;
  std::string_view chosen;
  int most = 0;
  for (const auto& [id, member] : members_) {
    for (const auto& [name, subscription] : member.protocols) {
      if (supporters_.at(name) != members_.size()) continue;
      const int count = ++votes[name];
      // A tie does not depend on the member ids, which change.
      if (count > most || (count == most && name < chosen)) chosen = name;
      most = std::max(most, count);
      break;
    }
  }
  return std::string(chosen);
}

absl::Duration ClassicGroup::RebalanceTimeout() const {
  int32_t timeout_ms = 0;
  for (const auto& [id, member] : members_)
    timeout_ms = std::max(timeout_ms, member.rebalance_timeout_ms);
  return absl::Milliseconds(timeout_ms);
}

bool ClassicGroup::Expire(absl::Duration until, const Instant& now) {
  bool expired = std::erase_if(pending_, [&](const auto& pending) {
                   return pending.second <= until;
                 }) > 0;
  for (auto next = members_.begin(); next != members_.end();) {
    const auto& [id, member] = *next++;
    if (member.waiting.has_value() || member.expires > until) continue;
    Remove(id, v1::REBALANCE_CAUSE_MEMBER_SILENT,
           "was silent for " + absl::FormatDuration(absl::Milliseconds(
                                   member.session_timeout_ms)),
           now);
    expired = true;
  }
  if (deadline_ > until) return expired;
  deadline_ = absl::InfiniteDuration();
  if (state_ == State::kPreparing) {
    RemoveMembersThatDidNotJoin();
    EndJoins(now);
  } else {
    RemoveMembersThatDidNotSync(now);
  }
  return true;
}

void ClassicGroup::RemoveMembersThatDidNotJoin() {
  const std::string timeout = absl::FormatDuration(RebalanceTimeout());
  std::vector<std::string> missing;
  for (const auto& [id, member] : members_) {
    if (!member.waiting.has_value() &&
        (member.instance_id.empty() || member.doubtful))
      missing.push_back(id);
  }
  if (missing.empty()) return;
  for (const std::string& id : missing) Extract(id, Error::kUnknownMemberId);
  v1::Rebalance& present = changes_.rebalance.has_value()
                               ? *changes_.rebalance
                               : group_->rebalances.back();
  absl::StrAppend(present.mutable_reason(), "; member ", missing.front(),
                  missing.size() == 1
                      ? ""
                      : absl::StrCat(" and ", missing.size() - 1, " more"),
                  " did not join within ", timeout);
}

void ClassicGroup::RemoveMembersThatDidNotSync(const Instant& now) {
  const std::string timeout = absl::FormatDuration(RebalanceTimeout());
  for (auto next = members_.begin(); next != members_.end();) {
    const auto& [id, member] = *next++;
    if (member.synced) continue;
    Remove(id, v1::REBALANCE_CAUSE_MEMBER_FENCED,
           "did not send SyncGroup within " + timeout, now);
  }
}

void ClassicGroup::ExtendTimeouts(absl::Duration by) {
  for (auto& [id, member] : members_) member.expires += by;
  for (auto& [id, expires] : pending_) expires += by;
  if (!delay_limit_.has_value()) deadline_ += by;
}

void ClassicGroup::SetState(State state, const Instant& now) {
  state_ = state;
  changed_ms_ = now.wall_ms;
}

void ClassicGroup::Store() {
  ClassicValue& value = changes_.stored.emplace();
  value.protocol_type = protocol_type_;
  value.generation = generation_.value();
  value.changed_ms = changed_ms_;
  if (members_.empty()) return;
  value.protocol = protocol_;
  value.leader = leader_;
  for (const auto& [id, member] : members_) {
    value.members.push_back(
        {.id = id,
         .instance_id = NullIfEmpty(member.instance_id),
         .client_name = member.client_name,
         .host = member.host,
         .rebalance_timeout_ms = member.rebalance_timeout_ms,
         .session_timeout_ms = member.session_timeout_ms,
         .subscription = member.SubscriptionFor(protocol_),
         .assignment = member.assignment});
  }
}

kafka::JoinGroupResponse ClassicGroup::JoinResponseFor(
    const std::string& id) const {
  kafka::JoinGroupResponse response = {.generation_id = generation_.value(),
                                       .protocol_type = protocol_type_,
                                       .protocol_name = protocol_,
                                       .leader = leader_,
                                       .member_id = id};
  if (id != leader_) return response;
  for (const auto& [other_id, other] : members_) {
    response.members.push_back({other_id, NullIfEmpty(other.instance_id),
                                other.SubscriptionFor(protocol_)});
  }
  return response;
}

kafka::SyncGroupResponse ClassicGroup::SyncResponseFor(
    const ClassicMember& member) const {
  return {.protocol_type = protocol_type_,
          .protocol_name = protocol_,
          .assignment = member.assignment};
}

}  // namespace barnabas::group
