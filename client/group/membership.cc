#include "client/group/membership.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/backoff.h"
#include "proto/types/error_proto.h"
#include "proto/types/split_mix.h"
#include "proto/types/text.h"
#include "proto/types/uuid.h"

namespace barnabas::client {
namespace {

// Short, because commits wait until the member has found a new coordinator.
constexpr BackoffRange kJoinBackoff{absl::Milliseconds(10),
                                    absl::Milliseconds(200)};
// Limits the wait that a broker asks for. An instance id, for example, may
// become free at any time.
constexpr absl::Duration kRetryAfterMax = absl::Milliseconds(500);
// How long the member waits for an answer before it asks another broker.
constexpr absl::Duration kPatienceMin = absl::Seconds(1);
constexpr absl::Duration kPatienceFirst = absl::Seconds(3);
constexpr int kPatienceFactorMax = 8;
constexpr absl::Duration kNever = absl::InfiniteDuration();

int32_t Milliseconds(absl::Duration time) {
  return static_cast<int32_t>(absl::ToInt64Milliseconds(time));
}

absl::Status NotSubscribed() {
  return MakeError(ErrorCode::kInvalidRequest,
                   "the consumer has no subscription", "call Subscribe");
}

absl::Status NotAnswered() {
  return MakeError(ErrorCode::kCoordinatorNotAvailable,
                   "the coordinator has not answered yet", "keep polling");
}

// A refusal of access does not tell what an earlier attempt has done.
absl::Status CommitError(const absl::Status& why, bool in_doubt) {
  if (!in_doubt || !IsAccessRefusal(why)) return why;
  return MakeError(ErrorCode::kRequestTimedOut,
                   absl::StrCat(why.message(),
                                "; an attempt to commit got no answer, so the "
                                "offsets may have been stored"),
                   HintOf(why));
}

}  // namespace

Membership::Membership(const GroupConsumerOptions& options, uint64_t seed)
    : random_(seed) {
  join_.set_group(options.group);
  join_.set_instance_id(options.instance_id);
  join_.set_consumer_id(options.consumer_id);
  join_.set_replace(!options.consumer_id.empty());
  join_.set_assignor(options.assignor);
  join_.set_rack(options.consumer.rack);
  join_.set_client_name(options.consumer.client.client_name);
  join_.set_session_timeout_ms(Milliseconds(options.session_timeout));
  join_.set_rebalance_timeout_ms(Milliseconds(options.poll_interval_max));
  ready_.set_coordinator_id(kNoBroker.value());
  Reset(State::kIdle, NotSubscribed());
}

void Membership::OnResponse(const v1::JoinSessionResponse& response,
                            absl::Duration now) {
  if (!HasStream()) return;
  stream_.silent_since = now;
  switch (response.frame_case()) {
    case v1::JoinSessionResponse::kReady:
      if (state_ != State::kJoining) return;
      state_ = State::kJoined;
      status_ = absl::OkStatus();
      ready_ = response.ready();
      // From now on, another member with the consumer id is a newer one.
      join_.clear_replace();
      hint_.reset();
      session_until_ = stream_.heartbeat_at +
                       absl::Milliseconds(ready_.session_timeout_ms());
      reconnect_until_ = kNever;
      return;
    case v1::JoinSessionResponse::kHeartbeat:
      return OnHeartbeat(response.heartbeat().number(), now);
    case v1::JoinSessionResponse::kAssignment:
      return OnAssignment(response.assignment());
    case v1::JoinSessionResponse::kCommitted:
      return OnCommitted(response.committed(), now);
    case v1::JoinSessionResponse::kLeft:
      return Reset(State::kIdle, MakeError(ErrorCode::kUnknownMember,
                                           "the member has left the group"));
    case v1::JoinSessionResponse::kFailed:
      return OnStreamEnded(FromProto(response.failed()), now);
    case v1::JoinSessionResponse::kUnsupported:
      // The member cannot work without any of its requests.
      return Abort(FromProto(response.unsupported()));
    case v1::JoinSessionResponse::FRAME_NOT_SET:
      return;
  }
}

void Membership::OnHeartbeat(uint64_t number, absl::Duration now) {
  const auto found = stream_.heartbeats.find(number);
  if (found == stream_.heartbeats.end()) return;
  const PendingHeartbeat& heartbeat = found->second;
  failures_ = 0;
  if (now - heartbeat.sent_at < kPatienceMin) patience_factor_ = 1;
  session_until_ =
      heartbeat.sent_at + absl::Milliseconds(ready_.session_timeout_ms());
  // The coordinator waited for no release when it got this heartbeat, so its
  // rebalance timeout can only have begun later.
  if (heartbeat.released.has_value() &&
      heartbeat.released == stream_.assignment) {
    release_until_ = heartbeat.sent_at + PollIntervalMax();
  }
  stream_.heartbeats.erase(stream_.heartbeats.begin(), std::next(found));
}

void Membership::OnAssignment(const v1::MemberAssignment& assignment) {
  stream_.assignment = assignment.number();
  join_.set_member_epoch(assignment.member_epoch());
  reason_ = assignment.reason();
  assigned_.clear();
  for (const v1::AssignedPartition& partition : assignment.partitions()) {
    assigned_[{partition.topic(), partition.partition()}] = partition;
  }
  changed_ = true;
}

void Membership::OnCommitted(const v1::MemberCommitted& committed,
                             absl::Duration now) {
  if (stream_.commits_sent == 0 ||
      commits_.front().request.number() != committed.number()) {
    return OnStreamEnded(
        MakeError(ErrorCode::kProtocolError,
                  absl::StrCat("the coordinator answered commit ",
                               committed.number(), " out of order"),
                  "report this as a bug"),
        now);
  }
  CommitOutcome& outcome = outcomes_.emplace_back();
  outcome.number = committed.number();
  std::set<ConsumerPartition> refused;
  for (const v1::RefusedOffset& offset : committed.refused()) {
    refused.insert({offset.topic(), offset.partition()});
    absl::Status why =
        CommitError(FromProto(offset.error()), commits_.front().in_doubt);
    // The member continues without a topic that only its pattern has matched.
    if (CodeOf(why) == ErrorCode::kTopicPermissionDenied &&
        !NamesTopic(offset.topic())) {
      why = MakeError(
          ErrorCode::kStaleMemberEpoch,
          absl::StrCat("the partitions of ", offset.topic(),
                       " no longer belong to this member: ", why.message()),
          HintOf(why));
    }
    outcome.status.Update(why);
  }
  PendingCommit& commit = commits_.front();
  for (int i = 0; i < commit.request.offsets_size(); ++i) {
    CommitOffset& offset = commit.offsets[i];
    if (refused.contains(offset.partition)) continue;
    // A revoked partition may return in an assignment that is older than its
    // last commit.
    if (IsAssigned(offset.partition, commit.request.offsets(i).topic_id())) {
      v1::AssignedPartition& assigned = assigned_[offset.partition];
      assigned.set_committed_offset(offset.offset);
      assigned.set_committed_leader_epoch(offset.leader_epoch);
      if (offset.leader_epoch < 0) assigned.clear_committed_leader_epoch();
    }
    outcome.acknowledged.push_back(std::move(offset));
  }
  commits_.pop_front();
  --stream_.commits_sent;
  FinishEmptyCommits();
}

void Membership::FinishEmptyCommits() {
  while (!commits_.empty() && commits_.front().offsets.empty()) {
    outcomes_.push_back({.number = commits_.front().request.number()});
    commits_.pop_front();
    if (stream_.commits_sent > 0) --stream_.commits_sent;
  }
}

void Membership::OnStreamEnded(const absl::Status& status, absl::Duration now) {
  if (!HasStream()) return;
  const absl::Status why = status.ok()
                               ? MakeError(ErrorCode::kCoordinatorNotAvailable,
                                           "the coordinator ended the session")
                               : status;
  const ErrorCode code = CodeOf(why);
  for (size_t i = 0; i < stream_.commits_sent; ++i) commits_[i].in_doubt = true;
  const bool followed_hint = hint_.has_value();
  hint_ = LeaderOf(why);
  if (hint_.has_value() && hint_->broker == kNoBroker) hint_.reset();
  // Brokers with old metadata may name each other, so only the first hint is
  // followed without a wait.
  retry_at_ = now;
  if (followed_hint || !hint_.has_value()) {
    retry_at_ +=
        std::max(BackoffDelay(kJoinBackoff, failures_++, random_),
                 std::min(kRetryAfterMax,
                          absl::Milliseconds(RetryAfterOf(why).value_or(0))));
  }
  if (code == ErrorCode::kUnknownMember ||
      code == ErrorCode::kFencedMemberEpoch) {
    return Reset(leave_.has_value() ? State::kIdle : State::kWaiting, why);
  }
  if (!IsRetriable(code) || code == ErrorCode::kMemberReplaced)
    return Abort(why);
  if (state_ == State::kJoined) {
    reconnect_until_ = now + absl::Milliseconds(ready_.reconnect_timeout_ms());
    // Often only the connection or the token has failed.
    if (code == ErrorCode::kBrokerNotAvailable ||
        code == ErrorCode::kCredentialsExpired) {
      hint_ = LeaderHint{.broker = BrokerId(ready_.coordinator_id())};
    }
  }
  state_ = State::kWaiting;
  // The brokers on the way to the coordinator do not know why it refuses.
  const bool explains = code != ErrorCode::kBrokerNotAvailable &&
                        code != ErrorCode::kNotCoordinator;
  if (explains || status_.ok() || now >= explained_until_) status_ = why;
  if (explains) explained_until_ = now + kPatienceFirst;
  stream_ = Stream();
  close_stream_ = true;
}

MembershipEffects Membership::Advance(absl::Duration now) {
  CheckTimeouts(now);
  MembershipEffects effects;
  effects.close_stream = std::exchange(close_stream_, false);
  if (state_ == State::kWaiting && now >= retry_at_) Join(now, &effects);
  if (state_ == State::kJoined && !stream_.leave_sent) Send(now, &effects);
  effects.wake_at = NextDeadline();
  return effects;
}

void Membership::CheckTimeouts(absl::Duration now) {
  if (now >= poll_until_) {
    const std::string reason =
        absl::StrCat("the application did not poll for ",
                     absl::FormatDuration(PollIntervalMax()));
    Lose(MakeError(ErrorCode::kSessionExpired, reason));
    Leave(/*permanent=*/false, reason);
    subscribed_ = true;
  }
  if (AwaitsAnswer() && now >= stream_.silent_since + Patience()) {
    OnStreamEnded(MakeError(ErrorCode::kCoordinatorNotAvailable,
                            absl::StrCat("the coordinator was silent for ",
                                         absl::FormatDuration(Patience())),
                            "barnabas cluster health"),
                  now);
    // An overloaded coordinator would otherwise never complete a join.
    patience_factor_ = std::min(2 * patience_factor_, kPatienceFactorMax);
  }
  // The coordinator removes a member that stays away.
  if (state_ == State::kWaiting && leave_.has_value() && commits_.empty() &&
      now >= reconnect_until_) {
    Reset(State::kIdle, status_);
  }
}

void Membership::Join(absl::Duration now, MembershipEffects* effects) {
  state_ = State::kJoining;
  stream_ = Stream();
  stream_.heartbeat_at = now;
  stream_.silent_since = now;
  // No release is due before the first join.
  if (release_until_ == -kNever) release_until_ = now + PollIntervalMax();
  effects->open_stream = true;
  effects->coordinator = hint_;
  *effects->requests.emplace_back().mutable_join() = join_;
}

void Membership::Send(absl::Duration now, MembershipEffects* effects) {
  std::vector<v1::JoinSessionRequest>& requests = effects->requests;
  if (!AwaitsAnswer()) stream_.silent_since = now;
  if (!std::exchange(stream_.subscription_sent, true)) {
    *requests.emplace_back().mutable_subscribe() = join_.subscription();
  }
  const bool releases = MayRelease();
  if (releases) {
    stream_.released = stream_.assignment;
    requests.emplace_back().mutable_released()->set_number(*stream_.released);
  }
  while (stream_.commits_sent <
         std::min(commits_.size(), kCommitsInFlightMax)) {
    const PendingCommit& commit = commits_[stream_.commits_sent++];
    if (commit.offsets.empty()) continue;
    *requests.emplace_back().mutable_commit() = commit.request;
  }
  if (leave_.has_value() && commits_.empty()) {
    stream_.leave_sent = true;
    *requests.emplace_back().mutable_leave() = *leave_;
  } else if (releases || now >= stream_.heartbeat_at + HeartbeatInterval()) {
    // A release has no answer of its own. The heartbeat confirms it.
    stream_.heartbeat_at = now;
    stream_.heartbeats[++stream_.last_heartbeat] = {now, stream_.released};
    requests.emplace_back().mutable_heartbeat()->set_number(
        stream_.last_heartbeat);
  }
}

bool Membership::MayRelease() const {
  if (stream_.released == stream_.assignment) return false;
  for (const auto& [partition, owned] : owned_) {
    if (!IsAssigned(partition, owned.topic_id())) return false;
  }
  for (const PendingCommit& commit : commits_) {
    for (const CommitOffset& offset : commit.offsets) {
      if (!assigned_.contains(offset.partition)) return false;
    }
  }
  return true;
}

absl::Duration Membership::NextDeadline() const {
  absl::Duration next = poll_until_;
  if (state_ == State::kWaiting) next = std::min(next, retry_at_);
  if (AwaitsAnswer()) next = std::min(next, stream_.silent_since + Patience());
  if (state_ == State::kJoined && !stream_.leave_sent) {
    next = std::min(next, stream_.heartbeat_at + HeartbeatInterval());
  }
  return next;
}

void Membership::Subscribe(v1::Subscription subscription, absl::Duration now) {
  *join_.mutable_subscription() = std::move(subscription);
  stream_.subscription_sent = false;
  subscribed_ = true;
  if (state_ == State::kFailed) state_ = State::kIdle;
  OnPoll(now);
}

bool Membership::OnPoll(absl::Duration now) {
  // The process may have been suspended, so that Advance is late as well.
  if (now >= poll_until_) CheckTimeouts(now);
  if (!subscribed_ || leave_.has_value()) return false;
  poll_until_ = now + PollIntervalMax();
  if (state_ != State::kIdle) return false;
  state_ = State::kWaiting;
  status_ = NotAnswered();
  return true;
}

std::optional<AssignmentChange> Membership::NextChange(absl::Duration now) {
  if (lost_.has_value()) return std::exchange(lost_, std::nullopt);
  if (!changed_ || !revoking_.empty()) return std::nullopt;
  // A member that may have been removed must not report a revocation.
  // release_until_ does not count here, because only a release renews it.
  if (now >= std::min(session_until_, reconnect_until_)) return std::nullopt;
  AssignmentChange change{AssignmentChange::Kind::kRevoked, {}, reason_};
  for (const auto& [partition, owned] : owned_) {
    if (IsAssigned(partition, owned.topic_id())) continue;
    revoking_.push_back(partition);
    change.partitions.push_back(owned);
  }
  if (!revoking_.empty()) return change;
  if (!MayRead(now)) return std::nullopt;
  // A partition that returns begins after its last commit.
  for (const PendingCommit& commit : commits_) {
    for (const CommitOffset& offset : commit.offsets) {
      if (!owned_.contains(offset.partition) &&
          assigned_.contains(offset.partition)) {
        return std::nullopt;
      }
    }
  }
  changed_ = false;
  change.kind = AssignmentChange::Kind::kAssigned;
  for (const auto& entry : assigned_) {
    if (owned_.insert(entry).second) change.partitions.push_back(entry.second);
  }
  const bool is_first = !std::exchange(announced_, true);
  if (change.partitions.empty() && !is_first) return std::nullopt;
  return change;
}

void Membership::Release() {
  for (const ConsumerPartition& partition : revoking_) owned_.erase(partition);
  revoking_.clear();
}

absl::StatusOr<uint64_t> Membership::Commit(std::vector<CommitOffset> offsets) {
  if (commits_.size() + outcomes_.size() >= kCommitsMax) {
    return MakeError(ErrorCode::kOverloaded,
                     absl::StrCat(kCommitsMax, " commits are under way"),
                     "poll for their results, and commit less often");
  }
  v1::MemberCommit request;
  for (const CommitOffset& offset : offsets) {
    const auto& [topic, partition] = offset.partition;
    const auto owned = owned_.find(offset.partition);
    if (owned == owned_.end()) {
      return MakeError(
          ErrorCode::kStaleMemberEpoch,
          absl::StrCat("partition ", partition, " of ", topic,
                       " does not belong to this member",
                       lost_.has_value() ? ": " + lost_->reason : ""),
          "keep polling; its owner continues at the last committed offset");
    }
    v1::GroupOffset* added = request.add_offsets();
    added->set_topic(topic);
    added->set_topic_id(owned->second.topic_id());
    added->set_partition(partition);
    added->set_offset(offset.offset);
    if (offset.leader_epoch >= 0) added->set_leader_epoch(offset.leader_epoch);
    added->set_metadata(offset.metadata);
  }
  request.set_number(++last_commit_);
  request.set_member_epoch(member_epoch());
  commits_.push_back({std::move(request), std::move(offsets)});
  FinishEmptyCommits();
  return last_commit_;
}

std::vector<CommitOutcome> Membership::TakeCommitOutcomes() {
  return std::exchange(outcomes_, {});
}

void Membership::Leave(bool permanent, const std::string& reason) {
  subscribed_ = false;
  poll_until_ = kNever;
  if (state_ == State::kIdle || state_ == State::kFailed) return;
  owned_.clear();
  revoking_.clear();
  leave_.emplace();
  leave_->set_permanent(permanent);
  leave_->set_reason(reason);
}

void Membership::Abort(const absl::Status& why) {
  subscribed_ = false;
  poll_until_ = kNever;
  Reset(State::kFailed, why);
}

void Membership::Lose(const absl::Status& why) {
  if (owned_.empty()) return;
  lost_ = {AssignmentChange::Kind::kLost, {}, ToUtf8(AsStd(why.message()))};
  for (auto& [partition, owned] : std::exchange(owned_, {})) {
    lost_->partitions.push_back(std::move(owned));
  }
  revoking_.clear();
}

void Membership::Reset(State next, const absl::Status& why) {
  Lose(why);
  for (const PendingCommit& commit : std::exchange(commits_, {})) {
    outcomes_.push_back(
        {commit.request.number(), CommitError(why, commit.in_doubt), {}});
  }
  if (HasStream()) close_stream_ = true;
  state_ = next;
  status_ = why;
  stream_ = Stream();
  leave_.reset();
  assigned_.clear();
  changed_ = announced_ = false;
  session_until_ = release_until_ = reconnect_until_ = -kNever;
  const uint64_t high = SplitMix64(random_);
  random_ = SplitMix64(high);
  join_.set_member_id(absl::StrCat(join_.consumer_id(),
                                   join_.consumer_id().empty() ? "" : "/",
                                   Uuid::FromRandom(high, random_).ToString()));
  join_.set_member_epoch(0);
}

bool Membership::MayRead(absl::Duration now) const {
  return !lost_.has_value() && !leave_.has_value() &&
         now < std::min({session_until_, release_until_, reconnect_until_,
                         poll_until_});
}

bool Membership::NamesTopic(const std::string& topic) const {
  const auto& topics = join_.subscription().topics();
  return std::find(topics.begin(), topics.end(), topic) != topics.end();
}

bool Membership::HasStream() const {
  return state_ == State::kJoining || state_ == State::kJoined;
}

bool Membership::AwaitsAnswer() const {
  return state_ == State::kJoining || !stream_.heartbeats.empty() ||
         stream_.commits_sent > 0 || stream_.leave_sent;
}

bool Membership::IsAssigned(const ConsumerPartition& partition,
                            const std::string& topic_id) const {
  const auto found = assigned_.find(partition);
  return found != assigned_.end() && found->second.topic_id() == topic_id;
}

absl::Duration Membership::HeartbeatInterval() const {
  return std::max(absl::Milliseconds(10),
                  std::min(absl::Milliseconds(ready_.heartbeat_ms()),
                           PollIntervalMax() / 3));
}

absl::Duration Membership::Patience() const {
  return std::clamp(absl::Milliseconds(join_.session_timeout_ms()) / 3,
                    kPatienceMin, kPatienceFirst * patience_factor_);
}

absl::Duration Membership::PollIntervalMax() const {
  return absl::Milliseconds(join_.rebalance_timeout_ms());
}

}  // namespace barnabas::client
