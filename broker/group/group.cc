#include "broker/group/group.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "broker/group/assignor.h"
#include "broker/group/join_rules.h"
#include "broker/group/mixed_members.h"
#include "metadata/access/authorizer.h"
#include "proto/kafka/consumer_protocol.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::group {
namespace {

// Limits of the description of rebalances.
constexpr size_t kRebalancesMax = 5;
constexpr int kMovesMax = 16;
constexpr int kCausesMax = 3;

int32_t CountOf(const image::TopicState& topic) {
  return static_cast<int32_t>(topic.partitions.size());
}

KnownTopic NewTopic(const image::TopicState& topic, int32_t first_partitions) {
  return {topic.name, first_partitions, CountOf(topic), std::nullopt};
}

// Adds `moves` to the description of a rebalance.
void AddMoves(std::map<TopicPartition, v1::MovedPartition>&& moves,
              const image::ClusterImage& image, v1::Rebalance& rebalance) {
  for (auto& [key, move] : moves) {
    const image::TopicState* topic = image.FindTopic(key.topic);
    if (topic == nullptr) continue;
    rebalance.set_moved_count(rebalance.moved_count() + 1);
    if (rebalance.moved_size() == kMovesMax) continue;
    move.set_topic(topic->name);
    move.set_partition(key.partition.value());
    *rebalance.add_moved() = std::move(move);
  }
}

// Whether a member has reported that it owns none of `partitions`.
bool OwnsNone(const std::optional<Report>& report,
              const std::map<TopicPartition, GroupEpoch>& partitions) {
  if (!report.has_value() || !report->owned.has_value()) return false;
  return std::none_of(partitions.begin(), partitions.end(),
                      [&](const auto& partition) {
                        return report->owned->contains(partition.first);
                      });
}

absl::Status JoinedWithAnotherProtocol(const std::string& id) {
  return MakeError(
      ErrorCode::kInvalidRequest,
      absl::StrCat("member ", id, " has joined with another protocol"),
      "join with a new member id");
}

bool MayAdvance(const Member& member) {
  return !member.value.uses_kafka || member.away || member.report.has_value();
}

}  // namespace

Group::Group(std::string name, GroupTable* table, const Instant& now)
    : name_(std::move(name)), table_(table) {
  auto stored = table_->Get<GroupValue>(KeyOf(RecordType::kGroup));
  if (!stored.has_value()) return;
  exists_ = true;
  value_ = *std::move(stored);
  table_->ForEach<MemberValue>(KeyPrefix(RecordType::kMember, name_),
                               [&](const RecordKey& key, MemberValue& value) {
                                 members_[key.name].value = std::move(value);
                               });
  for (auto& [id, member] : members_) {
    member.target = table_->Get<TargetValue>(KeyOf(RecordType::kTarget, id))
                        .value_or(TargetValue());
    member.current = table_->Get<CurrentValue>(KeyOf(RecordType::kCurrent, id))
                         .value_or(CurrentValue());
    member.Prolong(now);
    member.release_by =
        now.monotonic + absl::Milliseconds(member.value.rebalance_timeout_ms);
    member.away = member.value.left;
    member.outdated = member.value.uses_kafka;
    for (const auto& owned : member.current.assigned) owners_[owned.first] = id;
    for (const auto& owned : member.current.revoking) owners_[owned.first] = id;
  }
  // A group without a rebalance never had members.
  if (!members_.empty() || value_.epoch == GroupEpoch(0)) return;
  if (auto classic = table_->Get<ClassicValue>(KeyOf(RecordType::kClassic)))
    classic_.Load(*std::move(classic), now);
}

bool Group::IsClassic() const {
  return members_.empty() && (!classic_.protocol_type().empty() ||
                              (value_.epoch == GroupEpoch(0) && causes_ == 0));
}

RecordKey Group::KeyOf(RecordType type, const std::string& member) const {
  return {.type = type, .group = name_, .name = member};
}

std::string Group::assignor() const {
  if (members_.empty()) return "";
  std::map<std::string_view, int> votes;
  for (const auto& [id, member] : members_) ++votes[member.value.assignor];
  votes.erase("");
  const auto most = std::max_element(
      votes.begin(), votes.end(),
      [](const auto& a, const auto& b) { return a.second < b.second; });
  if (most != votes.end()) return std::string(most->first);
  // Until such a group is classic again, its members may rely on getting the
  // same numbers of several topics.
  const bool all_range =
      std::all_of(members_.begin(), members_.end(), [](const auto& member) {
        const MemberValue& value = member.second.value;
        return value.IsClassic() && value.classic_protocols.front() == "range";
      });
  return all_range ? "range" : "uniform";
}

v1::GroupState Group::state() const {
  if (size() == 0) return v1::GROUP_STATE_EMPTY;
  if (members_.empty() && classic_.state() != ClassicGroup::State::kStable)
    return v1::GROUP_STATE_RECONCILING;
  for (const auto& [id, member] : members_) {
    if (member.current.state != MemberState::kStable ||
        member.current.epoch != value_.epoch)
      return v1::GROUP_STATE_RECONCILING;
  }
  return v1::GROUP_STATE_STABLE;
}

bool Group::Subscribes(const TopicId& topic) const {
  const auto known = value_.topics.find(topic);
  return known != value_.topics.end() &&
         !known->second.unsubscribed_ms.has_value();
}

std::string Group::OwnerOf(const TopicPartition& partition) const {
  const auto owner = owners_.find(partition);
  if (owner == owners_.end()) return "";
  // A classic member that was removed stays there until the rebalance ends.
  return members_.empty() && !classic_.members().contains(owner->second)
             ? ""
             : owner->second;
}

std::string Group::FindInstance(const std::string& instance_id) const {
  if (instance_id.empty()) return "";
  for (const auto& [id, member] : members_) {
    if (member.value.instance_id == instance_id) return id;
  }
  return "";
}

std::string Group::FindConsumer(const std::string& consumer_id) const {
  if (consumer_id.empty()) return "";
  const std::string prefix = consumer_id + "/";
  for (auto at = members_.lower_bound(prefix);
       at != members_.end() && at->first.starts_with(prefix); ++at) {
    if (IsMemberOfConsumer(at->first, consumer_id)) return at->first;
  }
  return "";
}

const TopicMatch& Group::Resolve(const MemberValue& member,
                                 const image::ClusterImage& image) {
  return resolved_
      .try_emplace({member.topics, member.pattern, member.uses_kafka},
                   member.topics, member.pattern, member.uses_kafka, image)
      .first->second;
}

const std::set<TopicId>& Group::TopicsOf(const Member& member,
                                         const image::ClusterImage& image) {
  return member.permitted.has_value() ? *member.permitted
                                      : Resolve(member.value, image).topics();
}

bool Group::ApplyRules(Member& member, const image::ClusterImage& image) {
  const auto before = std::exchange(member.permitted, std::nullopt);
  if (!image.rules().enforced() || member.value.pattern.empty())
    return before.has_value();
  // An unknown reader keeps what it has.
  std::set<TopicId> kept;
  if (!member.reader.has_value()) {
    for (const TopicPartition& key : member.target.partitions)
      kept.insert(key.topic);
  }
  for (const std::string& name : member.value.topics) {
    if (const auto* topic = image.FindTopic(name)) kept.insert(topic->id);
  }
  std::set<TopicId> topics = Resolve(member.value, image).topics();
  bool loses = false;
  const size_t hidden = std::erase_if(topics, [&](const TopicId& id) {
    if (kept.contains(id) ||
        (member.reader.has_value() &&
         access::Permits(image.rules(), *member.reader, v1::OPERATION_READ,
                         access::Topic(image.FindTopic(id)->name))))
      return false;
    loses |= Subscribes(id);
    return true;
  });
  if (hidden > 0) member.permitted = topics;
  return member.reader.has_value() &&
         (before.has_value() ? *before != topics : loses);
}

void Group::OnRightsChanged() {
  if (causes_ > 0) return;
  AddCause(v1::REBALANCE_CAUSE_SUBSCRIPTION_CHANGED,
           "the access rules give a pattern other topics");
}

void Group::SetReader(const std::string& id, const access::Identity& reader,
                      const image::ClusterImage& image) {
  Member& member = members_.at(id);
  if (member.reader == reader) return;
  member.reader = reader;
  if (ApplyRules(member, image)) OnRightsChanged();
}

std::set<TopicId> Group::SubscribedTopics(const image::ClusterImage& image) {
  std::set<const std::set<TopicId>*> used;
  std::set<const std::set<TopicId>*> added;
  std::set<TopicId> topics;
  for (const auto& [id, member] : members_) {
    used.insert(&Resolve(member.value, image).topics());
    const std::set<TopicId>& own = TopicsOf(member, image);
    if (added.insert(&own).second) topics.insert(own.begin(), own.end());
  }
  std::erase_if(resolved_, [&](const auto& entry) {
    return !used.contains(&entry.second.topics());
  });
  if (!classic_topics_.has_value()) return topics;
  for (const std::string& name : *classic_topics_) {
    if (const auto* topic = image.FindTopic(name)) topics.insert(topic->id);
  }
  return topics;
}

void Group::OnTopicsChanged(const image::ClusterImage& image) {
  // Classic members notice the change themselves, and then join again.
  if (members_.empty()) {
    topics_changed_ = true;
    return;
  }
  for (auto& [subscription, match] : resolved_) match.OnTopicsChanged(image);
  bool rights_changed = false;
  for (auto& [id, member] : members_)
    rights_changed |= ApplyRules(member, image);
  for (const auto& [id, known] : value_.topics) {
    if (Subscribes(id) && image.FindTopic(id) == nullptr) {
      AddCause(v1::REBALANCE_CAUSE_TOPIC_DELETED,
               absl::StrCat("topic ", known.name, " was deleted"));
    }
  }
  for (const TopicId& id : SubscribedTopics(image)) {
    const image::TopicState& topic = *image.FindTopic(id);
    const auto [known, added] =
        value_.topics.try_emplace(id, NewTopic(topic, 0));
    if (added) {
      AddCause(v1::REBALANCE_CAUSE_TOPIC_CREATED,
               absl::StrCat("topic ", topic.name, " was created"));
    } else if (known->second.partitions != CountOf(topic)) {
      AddCause(v1::REBALANCE_CAUSE_TOPIC_GREW,
               absl::StrCat("topic ", topic.name, " grew from ",
                            known->second.partitions, " to ", CountOf(topic),
                            " partitions"));
    }
  }
  if (rights_changed) OnRightsChanged();
}

absl::Status Group::CheckAdmission(const MemberValue& value,
                                   const std::string& replaced,
                                   const image::ClusterImage& image) {
  const size_t others = size() - (replaced.empty() ? 0 : 1);
  if (others >= kMembersPerGroupMax) {
    return MakeError(ErrorCode::kGroupFull,
                     absl::StrCat("group ", name_, " has ", others,
                                  " members, which is the limit"),
                     "stop a member, or use another group");
  }
  if (!MixesMembers(image) && others > 0 && value.assignor != assignor()) {
    return MakeError(
        ErrorCode::kUnsupportedAssignor,
        absl::StrCat("the members of group ", name_, " use the assignor ",
                     assignor(), ", not ", value.assignor),
        "use the same assignor, or run barnabas cluster features upgrade "
        "metadata");
  }
  const absl::Status pattern = Resolve(value, image).status();
  if (!pattern.ok()) {
    resolved_.erase({value.topics, value.pattern, value.uses_kafka});
    return pattern;
  }
  // A member that adds no topic is accepted, even if topics have grown beyond
  // the limit meanwhile.
  const std::set<TopicId>& own = Resolve(value, image).topics();
  if (std::all_of(own.begin(), own.end(),
                  [&](const TopicId& id) { return Subscribes(id); })) {
    return absl::OkStatus();
  }
  std::set<TopicId> topics = own;
  topics.merge(SubscribedTopics(image));
  int64_t partitions = 0;
  for (const TopicId& id : topics) partitions += CountOf(*image.FindTopic(id));
  if (partitions <= kPartitionsPerGroupMax) return absl::OkStatus();
  return MakeError(
      ErrorCode::kGroupFull,
      absl::StrCat("group ", name_, " would read ", partitions,
                   " partitions; the limit is ", kPartitionsPerGroupMax),
      "divide the topics among several groups");
}

absl::Status Group::Put(const std::string& id, MemberValue value,
                        const image::ClusterImage& image, const Instant& now,
                        const std::string& former) {
  if (!classic_.members().empty())
    RETURN_IF_ERROR(MixClassicMembers(id, value, image, now));
  if (value.assignor.empty() && !MixesMembers(image))
    value.assignor = members_.empty() ? "uniform" : assignor();
  const std::string old_id = members_.contains(id) ? id
                             : former.empty() ? FindInstance(value.instance_id)
                                              : former;
  if (!old_id.empty()) {
    const Member& old = members_.at(old_id);
    if (old.value.instance_id != value.instance_id) {
      return MakeError(
          ErrorCode::kInvalidRequest,
          absl::StrCat("member ", id, " has joined with another instance id"),
          "join with a new member id");
    }
    if (old_id == id && (old.value.uses_kafka != value.uses_kafka ||
                         old.value.IsClassic() != value.IsClassic()))
      return JoinedWithAnotherProtocol(id);
    // In the classic protocol, the newer holder of an instance id wins.
    const bool yields =
        old.value.IsClassic() || (value.IsClassic() && old.value.uses_kafka);
    if (old_id != id && old.IsConnected() && !yields) {
      const absl::Duration left =
          absl::Ceil(old.expires - now.monotonic, absl::Seconds(1));
      return WithRetryAfter(
          MakeError(
              ErrorCode::kUnreleasedInstanceId,
              absl::StrCat("member ", old_id, " on ", old.value.host,
                           " is connected with the instance id ",
                           value.instance_id),
              absl::StrCat("give each process its own instance id; if that "
                           "member has failed, its session ends within ",
                           absl::FormatDuration(left))),
          500);
    }
  }
  RETURN_IF_ERROR(CheckAdmission(value, old_id, image));
  ForgetClassic();
  if (!old_id.empty() && old_id != id) TakeOver(old_id, id);
  Member& member = members_[id];
  if (old_id.empty()) {
    MarkAllRecords(id);
    AddCause(v1::REBALANCE_CAUSE_MEMBER_JOINED,
             absl::StrCat("member ", id, " joined"));
  } else if (member.value.topics != value.topics ||
             member.value.pattern != value.pattern) {
    AddCause(v1::REBALANCE_CAUSE_SUBSCRIPTION_CHANGED,
             absl::StrCat("member ", id, " changed its subscription"));
  }
  if (member.value != value) changed_.emplace(RecordType::kMember, id);
  const bool votes_again =
      !old_id.empty() && member.value.assignor != value.assignor;
  const std::string before = votes_again ? assignor() : "";
  member.value = std::move(value);
  if (votes_again && assignor() != before) {
    AddCause(
        v1::REBALANCE_CAUSE_SUBSCRIPTION_CHANGED,
        absl::StrCat("the assignor changed from ", before, " to ", assignor()));
  }
  exists_ = true;
  if (ApplyRules(member, image)) OnRightsChanged();
  return absl::OkStatus();
}

absl::Status Group::MixClassicMembers(const std::string& id,
                                      const MemberValue& value,
                                      const image::ClusterImage& image,
                                      const Instant& now) {
  if (classic_.members().contains(id)) return JoinedWithAnotherProtocol(id);
  const std::string replaced = classic_.FindInstance(value.instance_id);
  auto members = PlanMixedMembers(*this, image, now);
  // Otherwise the rebalance would wait for the predecessor of this member.
  if (CodeOf(members.status()) == ErrorCode::kCoordinatorNotAvailable &&
      !replaced.empty()) {
    classic_.Remove(replaced, v1::REBALANCE_CAUSE_MEMBER_LEFT,
                    "changes its protocol", now);
  }
  RETURN_IF_ERROR(members.status());
  RETURN_IF_ERROR(CheckAdmission(value, replaced, image));
  members_ = *std::move(members);
  owners_.clear();
  for (const auto& [other_id, member] : members_) {
    for (const auto* held :
         {&member.current.assigned, &member.current.revoking}) {
      for (const auto& owned : *held) owners_[owned.first] = other_id;
    }
    MarkAllRecords(other_id);
  }
  // Store deletes this record, in one batch with those of the members.
  changed_.emplace(RecordType::kClassic, "");
  classic_.Forget();
  classic_topics_.emplace();
  AddCause(v1::REBALANCE_CAUSE_MEMBER_JOINED,
           "the coordinator now assigns to the classic members");
  return absl::OkStatus();
}

void Group::TryBecomeClassic(const Instant& now) {
  std::optional<ClassicValue> classic = PlanClassicGroup(*this);
  if (!classic.has_value()) return;
  for (const auto& [id, member] : std::exchange(members_, {}))
    MarkAllRecords(id);
  vacated_.clear();
  AddCause(v1::REBALANCE_CAUSE_MEMBER_LEFT,
           "the classic members assign the partitions again");
  causes_ = 0;
  const v1::Rebalance why = std::exchange(next_, {});
  classic_.Resume(*std::move(classic), why.cause(), why.reason(), now);
}

void Group::TakeOver(const std::string& old_id, const std::string& id) {
  Release(old_id);
  auto node = members_.extract(old_id);
  node.key() = id;
  node.mapped().join_by = node.mapped().sync_by = std::nullopt;
  for (const auto& owned : node.mapped().current.assigned)
    owners_[owned.first] = id;
  members_.insert(std::move(node));
  MarkAllRecords(old_id);
  MarkAllRecords(id);
}

void Group::Remove(const std::string& id, v1::RebalanceCause cause,
                   const std::string& what) {
  Release(id);
  const Member& member = members_.at(id);
  for (const auto& owned : member.current.assigned) owners_.erase(owned.first);
  for (const TopicPartition& key : member.target.partitions) vacated_[key] = id;
  AddCause(cause, absl::StrCat("member ", id, " ", what));
  MarkAllRecords(id);
  members_.erase(id);
}

void Group::Release(const std::string& id) {
  CurrentValue& current = members_.at(id).current;
  if (current.state != MemberState::kRevoking) return;
  for (const auto& owned : current.revoking) owners_.erase(owned.first);
  current.revoking.clear();
  current.state = MemberState::kWaiting;
  changed_.emplace(RecordType::kCurrent, id);
}

void Group::MarkAway(const std::string& id) {
  Member& member = members_.at(id);
  member.away = true;
  Release(id);
  // A member with a stream is not connected after a move of the coordinator.
  if (!member.value.uses_kafka) return;
  member.value.left = true;
  changed_.emplace(RecordType::kMember, id);
}

void Group::OnReport(const std::string& id, Report report) {
  Member& member = members_.at(id);
  const CurrentValue& current = member.current;
  member.report = std::move(report);
  if (OwnsNone(member.report, current.revoking)) Release(id);
  if (current.state == MemberState::kWaiting ||
      (current.state == MemberState::kStable &&
       (causes_ > 0 || current.epoch != value_.epoch))) {
    reported_ = true;
  } else {
    member.report.reset();
  }
}

void Group::ForgetTopics(int64_t time_ms) {
  const size_t forgotten = std::erase_if(value_.topics, [&](const auto& known) {
    return known.second.unsubscribed_ms.value_or(INT64_MAX) <= time_ms;
  });
  if (forgotten > 0) changed_.emplace(RecordType::kGroup, "");
}

void Group::AddCause(v1::RebalanceCause cause, const std::string& reason) {
  if (++causes_ == 1) {
    next_.set_cause(cause);
    next_.set_reason(reason);
  } else if (causes_ <= kCausesMax) {
    absl::StrAppend(next_.mutable_reason(), "; ", reason);
  } else if (causes_ == kCausesMax + 1) {
    absl::StrAppend(next_.mutable_reason(), "; and further changes");
  }
}

std::optional<v1::Rebalance> Group::Settle(const image::ClusterImage& image,
                                           const Instant& now) {
  TryBecomeClassic(now);
  std::optional<v1::Rebalance> rebalance = SettleClassic(image, now);
  if (!std::exchange(reported_, false) && causes_ == 0 && changed_.empty())
    return rebalance;
  if (std::exchange(causes_, 0) > 0) {
    value_.epoch = value_.epoch.Next();
    UpdateKnownTopics(image, now);
    rebalance = ComputeTargets(image, now);
    AddRebalance(*rebalance);
    changed_.emplace(RecordType::kTargetEpoch, "");
  }
  for (auto& [id, member] : members_) {
    if (MayAdvance(member)) Revoke(id, member, now);
  }
  for (auto& [id, member] : members_) {
    if (MayAdvance(member)) Grant(id, member);
    member.report.reset();
  }
  table_->PermitSplit();
  Store(now);
  return rebalance;
}

void Group::AddRebalance(const v1::Rebalance& rebalance) {
  if (value_.rebalances.size() >= kRebalancesMax)
    value_.rebalances.erase(value_.rebalances.begin());
  value_.rebalances.push_back(rebalance);
  changed_.emplace(RecordType::kGroup, "");
}

std::optional<v1::Rebalance> Group::SettleClassic(
    const image::ClusterImage& image, const Instant& now) {
  ClassicGroup::Changes changes = classic_.TakeChanges();
  const bool topics_changed = std::exchange(topics_changed_, false);
  if (!members_.empty() || causes_ > 0) return std::nullopt;
  if (changes.rebalance.has_value()) {
    exists_ = true;
    AddRebalance(*changes.rebalance);
  }
  if (topics_changed || changes.subscribed) {
    classic_topics_ = classic_.SubscribedTopics();
    const std::map<TopicId, KnownTopic> before = value_.topics;
    UpdateKnownTopics(image, now);
    if (value_.topics != before) changed_.emplace(RecordType::kGroup, "");
  }
  if (topics_changed || changes.stored.has_value()) {
    const auto before = std::exchange(owners_, {});
    FindClassicOwners(image);
    if (changes.assigned) {
      std::map<TopicPartition, v1::MovedPartition> moves;
      for (const auto& [key, id] : before) moves[key].set_from_member(id);
      for (const auto& [key, id] : owners_) moves[key].set_to_member(id);
      std::erase_if(moves, [](const auto& move) {
        return move.second.from_member() == move.second.to_member();
      });
      AddMoves(std::move(moves), image, value_.rebalances.back());
      changed_.emplace(RecordType::kGroup, "");
    }
  }
  if (changes.stored.has_value()) {
    table_->PermitSplit();
    Store(now);
    table_->Put(KeyOf(RecordType::kClassic), *changes.stored);
  }
  return std::move(changes.rebalance);
}

void Group::FindClassicOwners(const image::ClusterImage& image) {
  if (classic_.protocol_type() != kafka::kConsumerProtocolType) return;
  for (const auto& [id, member] : classic_.members()) {
    const auto assignment =
        kafka::DecodeConsumerBytes<kafka::ConsumerAssignment>(
            member.assignment);
    if (!assignment.has_value()) continue;
    for (const TopicPartition& key :
         ExistingPartitionsOf(assignment->assigned_partitions, image))
      owners_.try_emplace(key, id);
  }
}

void Group::ForgetClassic() {
  if (!classic_.protocol_type().empty())
    table_->Delete(KeyOf(RecordType::kClassic));
  classic_.Forget();
}

void Group::UpdateKnownTopics(const image::ClusterImage& image,
                              const Instant& now) {
  std::erase_if(value_.topics, [&](const auto& known) {
    return image.FindTopic(known.first) == nullptr;
  });
  for (auto& [id, known] : value_.topics) {
    known.unsubscribed_ms = known.unsubscribed_ms.value_or(now.wall_ms);
  }
  for (const TopicId& id : SubscribedTopics(image)) {
    const image::TopicState& topic = *image.FindTopic(id);
    KnownTopic& known =
        value_.topics.try_emplace(id, NewTopic(topic, CountOf(topic)))
            .first->second;
    known.partitions = CountOf(topic);
    known.unsubscribed_ms.reset();
  }
}

v1::Rebalance Group::ComputeTargets(const image::ClusterImage& image,
                                    const Instant& now) {
  std::map<TopicId, int32_t> counts;
  for (const auto& [id, known] : value_.topics) {
    if (Subscribes(id)) counts[id] = known.partitions;
  }
  // By instance id first, so that a static member keeps its place in the order
  // when it returns with another member id.
  std::set<std::pair<std::string, std::string>> order;
  for (const auto& [id, member] : members_)
    order.emplace(member.value.instance_id, id);
  std::vector<AssignorMember> inputs;
  for (const auto& [instance, id] : order) {
    const Member& member = members_.at(id);
    inputs.push_back({&TopicsOf(member, image), &member.target.partitions});
  }
  auto targets = Assign(AssignorNamed(assignor()).value_or(Assignor::kUniform),
                        counts, inputs);

  std::map<TopicPartition, v1::MovedPartition> moves;
  for (const auto& [key, id] : std::exchange(vacated_, {}))
    moves[key].set_from_member(id);
  size_t index = 0;
  for (const auto& [instance, id] : order) {
    std::set<TopicPartition>& before = members_.at(id).target.partitions;
    std::set<TopicPartition>& after = targets[index++];
    if (before == after) continue;
    for (const TopicPartition& key : before) {
      if (!after.contains(key)) moves[key].set_from_member(id);
    }
    for (const TopicPartition& key : after) {
      if (!before.contains(key)) moves[key].set_to_member(id);
    }
    before = std::move(after);
    changed_.emplace(RecordType::kTarget, id);
  }

  v1::Rebalance rebalance = std::exchange(next_, {});
  rebalance.set_group_epoch(value_.epoch.value());
  rebalance.set_time_ms(now.wall_ms);
  AddMoves(std::move(moves), image, rebalance);
  return rebalance;
}

void Group::Revoke(const std::string& id, Member& member, const Instant& now) {
  CurrentValue& current = member.current;
  if (current.state == MemberState::kRevoking || current.epoch == value_.epoch)
    return;
  for (const auto& owned : current.assigned) {
    if (!member.target.partitions.contains(owned.first))
      current.revoking.insert(owned);
  }
  if (current.revoking.empty()) return;
  for (const auto& owned : current.revoking) {
    current.assigned.erase(owned.first);
  }
  current.state = MemberState::kRevoking;
  member.release_by =
      now.monotonic + absl::Milliseconds(member.value.rebalance_timeout_ms);
  member.outdated = true;
  changed_.emplace(RecordType::kCurrent, id);
  if (member.away || OwnsNone(member.report, current.revoking)) Release(id);
}

void Group::Grant(const std::string& id, Member& member) {
  CurrentValue& current = member.current;
  if (current.state == MemberState::kRevoking) return;
  bool changed = current.epoch != value_.epoch;
  if (!changed && current.state == MemberState::kStable) return;
  if (changed) {
    // The member may miss several answers in a row.
    current.previous_epoch =
        member.report.has_value() ? member.report->epoch : current.epoch;
    current.epoch = value_.epoch;
  }
  for (const TopicPartition& key : member.target.partitions) {
    if (!owners_.try_emplace(key, id).second) continue;
    current.assigned[key] = current.epoch;
    changed = true;
  }
  if (!changed) return;
  current.state = current.assigned.size() == member.target.partitions.size()
                      ? MemberState::kStable
                      : MemberState::kWaiting;
  member.outdated = true;
  changed_.emplace(RecordType::kCurrent, id);
}

void Group::MarkAllRecords(const std::string& id) {
  changed_.emplace(RecordType::kMember, id);
  changed_.emplace(RecordType::kTarget, id);
  changed_.emplace(RecordType::kCurrent, id);
}

void Group::Store(const Instant& now) {
  for (const auto& [type, id] : std::exchange(changed_, {})) {
    const RecordKey key = KeyOf(type, id);
    const auto member = members_.find(id);
    if (type == RecordType::kGroup) {
      table_->Put(key, value_);
    } else if (type == RecordType::kTargetEpoch) {
      table_->Put(
          key, TargetEpochValue{.epoch = value_.epoch, .time_ms = now.wall_ms});
    } else if (member == members_.end()) {
      table_->Delete(key);
    } else if (type == RecordType::kMember) {
      table_->Put(key, member->second.value);
    } else if (type == RecordType::kTarget) {
      table_->Put(key, member->second.target);
    } else {
      table_->Put(key, member->second.current);
    }
  }
}

void Group::Create() {
  if (!std::exchange(exists_, true))
    table_->Put(KeyOf(RecordType::kGroup), value_);
}

void Group::Delete() {
  ForgetClassic();
  table_->Delete(KeyOf(RecordType::kTargetEpoch));
  table_->Delete(KeyOf(RecordType::kGroup));
  exists_ = false;
  value_ = {};
  changed_.clear();
}

}  // namespace barnabas::group
