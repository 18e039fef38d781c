#include "client/consumer/fetcher.h"

#include <glog/logging.h>

#include <algorithm>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/backoff.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"

namespace barnabas::client {
namespace {

v1::Position PositionOf(StartAt start) {
  v1::Position position;
  switch (start.kind) {
    case StartAt::Kind::kStart:
      position.set_start(true);
      break;
    case StartAt::Kind::kEnd:
      position.set_end(true);
      break;
    case StartAt::Kind::kOffset:
      position.set_offset(start.value);
      break;
    case StartAt::Kind::kTimestamp:
      position.set_timestamp_ms(start.value);
      break;
    case StartAt::Kind::kLast:
      position.set_last(start.value);
      break;
  }
  return position;
}

// The wait before a leader is asked again for its high watermark.
constexpr BackoffRange kCheckGap{absl::Milliseconds(20), absl::Seconds(1)};

bool IsUnknown(ErrorCode code) {
  return code == ErrorCode::kUnknownTopic ||
         code == ErrorCode::kUnknownPartition;
}

// Whether a new session may be started without asking the caller.
bool MayRetry(ErrorCode code) {
  // Reading a damaged batch again immediately does not help.
  return IsRetriable(code) && code != ErrorCode::kCorruptRecord &&
         code != ErrorCode::kInconsistentTopicId;
}

}  // namespace

Fetcher::Fetcher(Deps deps)
    : deps_(std::move(deps)),
      link_deps_{deps_.options, deps_.channels, deps_.loop,
                 deps_.seed,    deps_.inbox,    this},
      view_({deps_.options.client, deps_.channels, deps_.loop, deps_.seed,
             [this] { OnViewRound(); },
             [this](const std::string& endpoint) {
               const auto found = links_.find(endpoint);
               return found != links_.end() && found->second->IsSilent();
             }}),
      leader_offsets_({deps_.channels, deps_.loop, &view_.table(),
                       [this](const ConsumerPartition& partition,
                              const absl::StatusOr<LeaderOffset>& answer) {
                         OnLeaderOffset(partition, answer);
                       }}) {}

Fetcher::~Fetcher() { *alive_ = false; }

env::TimerId Fetcher::After(absl::Duration delay, env::Task task) {
  return deps_.loop->After(delay,
                           [alive = alive_, task = std::move(task)]() mutable {
                             if (*alive) task();
                           });
}

void Fetcher::OnViewRound() {
  if (deps_.on_contact != nullptr) deps_.on_contact(view_.last_status());
  // In the order in which they began, which AssignedConsumer::BeginWith needs.
  std::vector<Track*> tracks;
  tracks.reserve(tracks_.size());
  for (auto& [partition, track] : tracks_) tracks.push_back(&track);
  std::sort(tracks.begin(), tracks.end(),
            [](const Track* left, const Track* right) {
              return left->token < right->token;
            });
  for (Track* track : tracks) {
    StopIfUnauthorized(track);
    Consider(track);
  }
  MoveSessions();
  if (deps_.options.follow_topics) ReportUnassigned();
}

bool Fetcher::AwaitsRight(const Track& track,
                          const absl::Status& status) const {
  return CodeOf(status) == ErrorCode::kTopicPermissionDenied &&
         deps_.awaits_right != nullptr &&
         deps_.awaits_right(track.partition.topic);
}

void Fetcher::StopIfUnauthorized(Track* track) {
  if (stopped_ || track->stopped || track->link != nullptr) return;
  const absl::Status refusal = view_.AccessRefusalOf(track->partition.topic);
  if (refusal.ok() || AwaitsRight(*track, refusal)) return;
  track->stopped = true;
  Notify(*track, refusal);
}

const std::string* Fetcher::TargetOf(const Track& track) const {
  const auto& [topic, partition] = track.partition;
  const std::string& rack = deps_.options.rack;
  if (!rack.empty() && Now() >= track.leader_until) {
    const std::string* replica =
        view_.table().ReplicaInRack(topic, partition, rack);
    if (replica != nullptr) return replica;
  }
  return view_.table().EndpointOf(topic, partition);
}

bool Fetcher::IsServedElsewhere(const Track& track) const {
  if (track.link == nullptr) return false;
  // A silent leader may be sending a large frame. A move to a replica would
  // discard it, and the replica gets even less time.
  const std::string* leader = view_.table().EndpointOf(
      track.partition.topic, track.partition.partition);
  if (leader != nullptr && *leader == track.link->endpoint() &&
      track.link->IsSilent())
    return false;
  const std::string* target = TargetOf(track);
  return target != nullptr && *target != track.link->endpoint();
}

void Fetcher::MoveSessions() {
  std::vector<SessionKey> moved;
  for (const auto& [partition, track] : tracks_) {
    if (IsServedElsewhere(track)) moved.emplace_back(track.link, track.session);
  }
  if (moved.empty()) return;
  After(kLateAnswers, [this, moved = std::move(moved)] {
    if (stopped_) return;
    for (const auto& [link, session] : moved) {
      Track* track = Find(link, session);
      if (track == nullptr || !IsServedElsewhere(*track)) continue;
      DropSession(track);
      Consider(track);
    }
  });
}

void Fetcher::ReportUnassigned() {
  std::string_view before;
  for (const auto& [assigned, track] : tracks_) {
    if (assigned.topic == before) continue;
    before = assigned.topic;
    const KnownTopic* topic = view_.table().Find(assigned.topic);
    if (topic == nullptr || !topic->status.ok()) continue;
    const auto count = static_cast<int32_t>(topic->partitions.size());
    for (int32_t index = 0; index < count; ++index) {
      FetchEvent event;
      event.partition = {assigned.topic, index};
      if (tracks_.contains(event.partition)) continue;
      event.unassigned = true;
      deps_.inbox->Put(std::move(event));
    }
  }
}

void Fetcher::Begin(const ConsumerPartition& partition, uint64_t token,
                    StartAt from, int32_t last_epoch,
                    const std::string& topic_id, bool suspect) {
  Track& track = tracks_[partition];
  DropSession(&track);
  track = Track();
  track.partition = partition;
  track.token = token;
  track.topic_id = topic_id;
  track.id_given = !topic_id.empty();
  track.suspect = suspect;
  track.start = PositionOf(from);
  track.progress = std::make_shared<FetchProgress>();
  track.progress->last_epoch = last_epoch;
  view_.Watch(partition.topic);
  Consider(&track);
}

void Fetcher::End(const ConsumerPartition& partition) {
  const auto found = tracks_.find(partition);
  if (found == tracks_.end()) return;
  DropSession(&found->second);
  tracks_.erase(found);
  const auto same_topic = [&partition](const auto& entry) {
    return entry.first.topic == partition.topic;
  };
  if (std::none_of(tracks_.begin(), tracks_.end(), same_topic)) {
    view_.Unwatch(partition.topic);
  }
}

void Fetcher::Stop() {
  stopped_ = true;
  for (auto& [endpoint, link] : links_) link->Close();
}

void Fetcher::DropSession(Track* track) {
  if (track->link == nullptr) return;
  sessions_.erase({track->link, track->session});
  track->link->Drop(track->session);
  ForgetSession(track);
}

void Fetcher::ForgetSession(Track* track) {
  track->link = nullptr;
  track->session = 0;
  track->at_replica = false;
  track->check_at = absl::InfiniteDuration();
}

void Fetcher::ReturnToLeader(Track* track) {
  DropSession(track);
  AvoidReplicas(track);
  Consider(track);
}

void Fetcher::AvoidReplicas(Track* track) {
  track->leader_until = Now() + kReplicaPause;
  // After the next round, the session may go to a replica again.
  After(kReplicaPause, [this] {
    if (!stopped_) view_.Refresh();
  });
}

bool Fetcher::PartitionExists(Track* track) {
  const KnownTopic* topic = view_.table().Find(track->partition.topic);
  if (topic == nullptr) return false;
  absl::Status status = topic->status;
  if (status.ok() && static_cast<size_t>(track->partition.partition) >=
                         topic->partitions.size()) {
    status = MakeError(
        ErrorCode::kUnknownPartition,
        absl::StrCat("topic ", topic->name, " has ", topic->partitions.size(),
                     " partitions, ", track->partition.partition,
                     " is not among them"));
  }
  if (!IsUnknown(CodeOf(status))) {
    track->unknown_since.reset();
    return true;
  }
  // It takes some time until all brokers know a new topic.
  if (!track->unknown_since.has_value()) track->unknown_since = Now();
  if (Now() - *track->unknown_since >= kUnknownGrace &&
      !std::exchange(track->unknown_reported, true)) {
    Notify(*track, status);
  }
  return false;
}

void Fetcher::Consider(Track* track) {
  if (stopped_ || track->stopped || track->link != nullptr) return;
  if (Now() < track->not_before) return;
  const std::string* endpoint =
      PartitionExists(track) ? TargetOf(*track) : nullptr;
  // Every round of the view checks all tracks again.
  if (endpoint == nullptr) {
    if (!view_.last_status().ok()) {
      ReportDelay(track, view_.last_status());
    } else if (!track->unknown_since.has_value()) {
      ReportDelay(track,
                  NoLeader(track->partition.topic, track->partition.partition));
    }
    return view_.Refresh();
  }
  const KnownTopic* topic = view_.table().Find(track->partition.topic);
  if (!track->topic_id.empty() && track->topic_id != topic->id) {
    if (track->id_given) return view_.Refresh();
    track->stopped = true;
    return Notify(*track,
                  MakeError(ErrorCode::kInconsistentTopicId,
                            absl::StrCat("topic ", topic->name,
                                         " was deleted and created again"),
                            "seek to the position at which to start"));
  }
  track->topic_id = topic->id;
  std::unique_ptr<FetchLink>& link = links_[*endpoint];
  if (link == nullptr) {
    link = std::make_unique<FetchLink>(&link_deps_, *endpoint);
  }
  v1::AddSession add;
  add.mutable_topic()->set_name(track->partition.topic);
  add.mutable_topic()->set_id(track->topic_id);
  add.set_partition(track->partition.partition);
  const std::string* leader = view_.table().EndpointOf(
      track->partition.topic, track->partition.partition);
  track->at_replica = leader == nullptr || *leader != *endpoint;
  add.set_any_replica(track->at_replica);
  add.set_client_checks(!track->suspect);
  if (deps_.options.read_uncommitted)
    add.set_isolation(v1::ISOLATION_READ_UNCOMMITTED);
  const int32_t last_epoch = track->progress->last_epoch.load();
  if (last_epoch >= 0) add.set_last_epoch(last_epoch);
  const int64_t next = track->progress->next_offset.load();
  if (next >= 0) {
    add.mutable_begin()->set_offset(next);
  } else {
    *add.mutable_begin() = track->start;
  }
  track->link = link.get();
  track->session = link->Add(
      std::move(add),
      {track->partition, track->token, track->progress, !track->at_replica},
      link->IsClosed() ? CreditShare() : 0);
  sessions_[{track->link, track->session}] = track;
  if (!track->at_replica) return;
  track->checked_offset = next;
  CheckAt(track, Now() + kReplicaPatience);
}

int64_t Fetcher::CreditShare() const {
  std::set<std::string> endpoints;
  for (const auto& [partition, track] : tracks_) {
    const std::string* endpoint = TargetOf(track);
    if (endpoint != nullptr) endpoints.insert(*endpoint);
  }
  const auto links =
      static_cast<int64_t>(std::max<size_t>(1, endpoints.size()));
  return std::clamp(deps_.options.prefetch_bytes / links, int64_t{1},
                    kFetchCreditBytesMax);
}

Fetcher::Track* Fetcher::Find(FetchLink* link, uint32_t session) {
  const auto found = sessions_.find({link, session});
  return found == sessions_.end() ? nullptr : found->second;
}

void Fetcher::Notify(const Track& track, const absl::Status& trouble) {
  FetchEvent event;
  event.partition = track.partition;
  event.token = track.token;
  event.trouble = trouble;
  deps_.inbox->Put(std::move(event));
}

void Fetcher::ReportDelay(Track* track, const absl::Status& why) {
  const absl::Duration now = Now();
  if (!track->delayed_since.has_value()) track->delayed_since = now;
  const absl::Duration lasted = now - *track->delayed_since;
  if (lasted < kDelayGap || now - track->delay_reported < kDelayGap) return;
  track->delay_reported = now;
  FetchEvent event;
  event.partition = track->partition;
  event.token = track->token;
  event.delay = why;
  event.delayed_for = lasted;
  deps_.inbox->Put(std::move(event));
}

void Fetcher::OnFetchAdded(FetchLink* link, const v1::SessionAdded& added) {
  Track* track = Find(link, added.session());
  if (track == nullptr) return;
  track->failures = 0;
  track->unknown_reported = false;
  track->delayed_since.reset();
  track->epoch = added.leader_epoch();
  track->checked_offset = added.next_offset();
  track->check_failures = 0;
  if (track->at_replica) {
    CheckAt(track, Now() + kReplicaPatience);
  } else if (!track->progress->IsSettled(added)) {
    CheckAt(track, Now());
  }
}

void Fetcher::CheckAt(Track* track, absl::Duration moment) {
  track->check_at = moment;
  ArmCheck(moment);
}

void Fetcher::ArmCheck(absl::Duration moment) {
  if (moment >= next_check_) return;
  next_check_ = moment;
  deps_.loop->Cancel(check_timer_);
  check_timer_ = After(moment - Now(), [this] { CheckDue(); });
}

void Fetcher::CheckDue() {
  if (stopped_) return;
  next_check_ = absl::InfiniteDuration();
  const absl::Duration now = Now();
  absl::Duration next_check = absl::InfiniteDuration();
  std::vector<ConsumerPartition> due;
  for (auto& [partition, track] : tracks_) {
    if (track.check_at <= now) {
      track.check_at = now + kReplicaPatience;
      const int64_t next = track.progress->next_offset.load();
      // A replica without credit cannot send anything.
      const bool is_idle = next == track.checked_offset &&
                           track.link != nullptr && track.link->HasCredit();
      track.checked_offset = next;
      if (is_idle || !track.at_replica) due.push_back(partition);
    }
    next_check = std::min(next_check, track.check_at);
  }
  ArmCheck(next_check);
  leader_offsets_.Ask(due);
}

void Fetcher::OnLeaderOffset(const ConsumerPartition& partition,
                             const absl::StatusOr<LeaderOffset>& answer) {
  const auto found = tracks_.find(partition);
  if (stopped_ || found == tracks_.end()) return;
  Track& track = found->second;
  // The session has ended, or its end is already known.
  if (track.check_at == absl::InfiniteDuration()) return;
  const int64_t next = track.progress->next_offset.load();
  const int64_t end = !answer.ok()                     ? -1
                      : deps_.options.read_uncommitted ? answer->high_watermark
                                                       : answer->stable_end;
  if (track.at_replica) {
    if (!answer.ok() || next != track.checked_offset) return;
    if (end > next) return ReturnToLeader(&track);
  } else {
    if (!answer.ok() || answer->high_watermark < next ||
        answer->leader_epoch < track.epoch) {
      const absl::Duration wait = std::max(
          BackoffDelay(kCheckGap, track.check_failures++, deps_.seed),
          absl::Milliseconds(RetryAfterOf(answer.status()).value_or(0)));
      return CheckAt(&track, Now() + wait);
    }
    track.progress->settled_epoch.store(track.epoch);
    track.check_at = absl::InfiniteDuration();
  }
  FetchEvent event;
  event.partition = track.partition;
  event.token = track.token;
  event.high_watermark = end;
  event.end_known = true;
  deps_.inbox->Put(std::move(event));
}

void Fetcher::OnFetchFailure(FetchLink* link,
                             const v1::SessionFailure& failure) {
  Track* track = Find(link, failure.session());
  if (track == nullptr) return;
  const absl::Status status = FromProto(failure.error());
  // Only the leader knows whether the partition can be read.
  if (track->at_replica) return ReturnToLeader(track);
  DropSession(track);
  const bool awaits_id =
      track->id_given && CodeOf(status) == ErrorCode::kInconsistentTopicId;
  if (!MayRetry(CodeOf(status)) && !awaits_id && !AwaitsRight(*track, status)) {
    track->stopped = true;
    return Notify(*track, status);
  }
  if (CodeOf(status) == ErrorCode::kRemoteUnavailable) {
    const int64_t next = track->progress->next_offset.load();
    if (std::exchange(track->store_failed_at, next) != next)
      track->store_failed_since = Now();
    track->delayed_since = track->store_failed_since;
  }
  ReportDelay(track, status);
  const std::optional<BackoffRange> delay =
      view_.OnRefused(track->partition.topic, track->partition.partition,
                      link->endpoint(), status);
  absl::Duration wait = absl::Milliseconds(RetryAfterOf(status).value_or(0));
  if (delay.has_value()) {
    wait = std::max(wait, BackoffDelay(*delay, track->failures++, deps_.seed));
  }
  track->not_before = Now() + wait;
  After(wait, [this, partition = track->partition] {
    const auto found = tracks_.find(partition);
    if (found != tracks_.end()) Consider(&found->second);
  });
  view_.Refresh();
}

void Fetcher::OnFetchSilent(FetchLink* link) {
  if (stopped_) return;
  VLOG(1) << "broker " << link->endpoint() << " is silent";
  view_.Refresh();
}

void Fetcher::OnFetchClosed(FetchLink* link, const absl::Status& status) {
  if (stopped_) return;
  VLOG(1) << "stream from broker " << link->endpoint()
          << " ended: " << status.message();
  std::vector<Track*> lost;
  for (auto& [partition, track] : tracks_) {
    if (track.link != link) continue;
    sessions_.erase({link, track.session});
    if (track.at_replica && CodeOf(status) != ErrorCode::kCredentialsExpired) {
      AvoidReplicas(&track);
    } else {
      lost.push_back(&track);
    }
    ForgetSession(&track);
  }
  // Leaders may have changed, so refresh before calling the same broker again.
  view_.Refresh();
  const bool is_final = !status.ok() && !IsRetriable(CodeOf(status));
  for (Track* track : lost) {
    if (!is_final) {
      ReportDelay(track, view_.table().Unreached(link->endpoint(), status));
      continue;
    }
    track->stopped = true;
    Notify(*track, status);
  }
}

}  // namespace barnabas::client
