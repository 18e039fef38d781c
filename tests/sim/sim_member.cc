#include "tests/sim/sim_member.h"

#include <algorithm>
#include <deque>

#include "absl/strings/str_cat.h"
#include "broker/coordinator/coordinator.h"
#include "proto/types/error.h"

namespace barnabas::sim {
namespace {

using State = client::Membership::State;

// The number of late commits. The membership does not get their answers.
constexpr uint64_t kLateCommit = UINT64_MAX;

}  // namespace

// A JoinSession stream to one run of a broker, with both of its ends.
class SimMember::Stream : public std::enable_shared_from_this<Stream> {
 public:
  Stream(SimMember* member, BrokerNode* broker)
      : member_(member),
        checker_(member->deps_.checker),
        broker_(broker),
        life_(broker->up() ? broker->lives() : -1),
        id_(member->id()),
        session_(static_cast<uint64_t>(member->node_) << 32 |
                 ++member->streams_),
        out_(std::make_shared<SimPipe>(member->deps_.links, member->node_,
                                       broker->id().value())),
        in_(std::make_shared<SimPipe>(member->deps_.links, broker->id().value(),
                                      member->node_)) {}

  bool IsServerUp() const { return broker_->up() && broker_->lives() == life_; }
  void Write(v1::JoinSessionRequest request) {
    if (!IsServerUp()) return;
    out_->Send(&broker_->coordinator_loop(),
               [self = shared_from_this(),
                frame = std::make_shared<const v1::JoinSessionRequest>(
                    std::move(request))] { self->OnRequest(frame); });
  }
  void EndServer() {
    if (!IsServerUp()) return;
    out_->Send(&broker_->coordinator_loop(),
               [self = shared_from_this()] { self->Close(); });
  }
  void EndClient() {
    in_->Send(&member_->loop_, [self = shared_from_this(), member = member_] {
      if (member->stream_ != self) return;
      member->membership_->OnStreamEnded(
          MakeError(ErrorCode::kBrokerNotAvailable, "the connection broke"),
          member->Now());
      member->Advance();
    });
  }

 private:
  void Note(const char* direction, const google::protobuf::Message& frame) {
    if (member_->deps_.note == nullptr) return;
    member_->deps_.note(absl::StrCat("member ", member_->node_, " ", id_,
                                     direction, broker_->id().value(), ": ",
                                     frame.ShortDebugString()));
  }

  void OnRequest(const group::Frame& frame) {
    if (closed_) return;
    Note(" to broker ", *frame);
    Arrival arrival = checker_->OnArrival(broker_, member_->group());
    if (frame->has_join()) join_ = arrival;
    arrival.epoch = join_.epoch;
    if (!frame->has_released() && !frame->has_subscribe())
      unanswered_.emplace_back(arrival, frame);
    if (frame->has_leave() &&
        (frame->leave().permanent() || member_->options_.instance_id.empty())) {
      checker_->HistoryOf(id_).removal_requested = true;
    }
    if (!frame->has_join())
      return broker_->coordinator().Receive(session_, frame);
    broker_->coordinator().Join(
        {{.host = "host"}}, session_, frame,
        [self = shared_from_this()](const v1::JoinSessionResponse& response) {
          self->OnResponse(response);
        });
  }

  void OnResponse(const v1::JoinSessionResponse& response) {
    Note(" from broker ", response);
    if (response.has_assignment()) {
      checker_->OnAssignment(join_, id_, response.assignment());
    } else if (response.has_failed()) {
      checker_->OnFailed(join_, id_, response.failed());
    } else {
      const auto& [arrival, request] = unanswered_.at(0);
      checker_->OnAnswer(arrival, id_, *request, response);
      unanswered_.pop_front();
    }
    if (response.has_failed() || response.has_left()) {
      broker_->coordinator_loop().PostAlways(
          [self = shared_from_this()] { self->Close(); });
    }
    if (response.committed().number() == kLateCommit) return;
    in_->Send(&member_->loop_,
              [self = shared_from_this(), member = member_, response] {
                if (member->stream_ != self) return;
                member->membership_->OnResponse(response, member->Now());
                member->Advance();
              });
  }

  void Close() {
    if (std::exchange(closed_, true)) return;
    checker_->HistoryOf(id_).closed_ms.push_back(
        member_->loop_.clock().WallMs());
    broker_->coordinator().Close(session_);
  }

  SimMember* const member_;
  GroupChecker* const checker_;
  BrokerNode* const broker_;
  const int64_t life_;
  const std::string id_;
  const group::SessionId session_;
  const std::shared_ptr<SimPipe> out_;
  const std::shared_ptr<SimPipe> in_;

  // The end of the server.
  Arrival join_;
  std::deque<std::pair<Arrival, group::Frame>> unanswered_;
  bool closed_ = false;
};

SimMember::SimMember(const Deps& deps, int32_t node,
                     client::GroupConsumerOptions options)
    : deps_(deps),
      node_(node),
      options_(std::move(options)),
      poll_gap_ms_max_(100 + Draw(500)),
      loop_(deps.scheduler) {
  Turn();
}

void SimMember::Subscribe(const v1::Subscription& subscription) {
  if (leaving_) return;
  if (!up()) membership_.emplace(options_, deps_.scheduler->Draw());
  subscription_ = subscription;
  membership_->Subscribe(subscription, Now());
}

void SimMember::Crash(bool silently) {
  if (!silently) CloseStream();
  stream_ = nullptr;
  membership_.reset();
  owned_.clear();
  revoked_.clear();
  open_commits_ = 0;
  leaving_ = false;
}

void SimMember::Leave(bool permanent) {
  if (std::exchange(leaving_, true)) return;
  Commit(std::exchange(owned_, {}));
  revoked_.clear();
  membership_->Leave(permanent, "");
}

void SimMember::BreakStream() {
  if (stream_ == nullptr) return;
  deps_.checker->HistoryOf(id()).unaware = true;
  stream_->EndServer();
  stream_->EndClient();
}

void SimMember::CommitLate() {
  if (!late_.has_value() || membership_->state() != State::kJoined) return;
  v1::JoinSessionRequest request;
  *request.mutable_commit() = *late_;
  request.mutable_commit()->mutable_offsets(0)->set_offset(
      deps_.checker->AddCommit(
          {.member = id(),
           .epoch = group::GroupEpoch(late_->member_epoch()),
           .late = true}));
  stream_->Write(std::move(request));
}

bool SimMember::IsSettled() const {
  return membership_->state() == State::kJoined &&
         membership_->MayRead(Now()) && open_commits_ == 0;
}

void SimMember::Turn() {
  loop_.After(absl::Milliseconds(1 + Draw(poll_gap_ms_max_)),
              [this] { Turn(); });
  if (!up()) return;
  if (leaving_ && membership_->state() == State::kIdle)
    return Crash(/*silently=*/false);
  // After a power cut, the member may notice the silence first.
  if (stream_ != nullptr && !stream_->IsServerUp() && Draw(2) == 0)
    stream_->EndClient();
  if (!leaving_ && Now() >= stalled_until_) Poll();
  Advance();
}

void SimMember::Poll() {
  membership_->OnPoll(Now());
  if (!revoked_.empty() && !membership_->HasLost()) {
    for (const auto& [key, partition] : revoked_) owned_.erase(key);
    Commit(std::exchange(revoked_, {}));
    membership_->Release();
  }
  while (const auto change = membership_->NextChange(Now())) OnChange(*change);
  open_commits_ -= std::ssize(membership_->TakeCommitOutcomes());
  if (membership_->MayRead(Now())) CheckSoleOwner();
  // An application may also commit after its session has ended.
  if (!finishing_ && Draw(2) == 0) Commit(owned_);
}

void SimMember::OnChange(const client::AssignmentChange& change) {
  using Kind = client::AssignmentChange::Kind;
  Partitions without_commit;
  for (const v1::AssignedPartition& partition : change.partitions) {
    const std::pair key(partition.topic_id(), partition.partition());
    switch (change.kind) {
      case Kind::kAssigned:
        deps_.checker->OnBegins(group(), id(), partition);
        owned_[key] = partition;
        if (!partition.has_committed_offset()) without_commit[key] = partition;
        continue;
      case Kind::kRevoked:
        revoked_[key] = partition;
        break;
      case Kind::kLost:
        owned_.erase(key);
        revoked_.erase(key);
        break;
    }
    late_.emplace().set_number(kLateCommit);
    late_->set_member_epoch(membership_->member_epoch());
    v1::GroupOffset* offset = late_->add_offsets();
    offset->set_topic(partition.topic());
    offset->set_topic_id(partition.topic_id());
    offset->set_partition(partition.partition());
  }
  Commit(without_commit);
}

void SimMember::Commit(const Partitions& partitions) {
  if (partitions.empty() || membership_->HasLost()) return;
  std::vector<client::CommitOffset> offsets;
  for (const auto& [key, partition] : partitions) {
    offsets.push_back(
        {.partition = {partition.topic(), partition.partition()},
         .offset = deps_.checker->AddCommit(
             {.member = id(),
              .epoch = group::GroupEpoch(membership_->member_epoch())})});
  }
  const absl::Status accepted =
      membership_->Commit(std::move(offsets)).status();
  if (accepted.ok()) {
    ++open_commits_;
  } else if (CodeOf(accepted) != ErrorCode::kOverloaded) {
    deps_.checker->replay().Break(
        "G3", group(),
        absl::StrCat(id(),
                     " cannot commit its partitions: ", accepted.message()));
  }
}

void SimMember::CheckSoleOwner() {
  for (const auto& other : *deps_.members) {
    if (other.get() == this || other->group() != group() || !other->up() ||
        !other->membership_->MayRead(Now())) {
      continue;
    }
    for (const auto& [key, partition] : owned_) {
      if (other->owned_.contains(key))
        deps_.checker->OnSharedPartition(group(), id(), other->id());
    }
  }
}

void SimMember::CloseStream() {
  if (stream_ != nullptr) std::exchange(stream_, nullptr)->EndServer();
}

void SimMember::Advance() {
  if (membership_->state() == State::kFailed) {
    return deps_.checker->replay().Break(
        "G12", group(),
        absl::StrCat("a member gives up: ", membership_->status().message()));
  }
  client::MembershipEffects effects = membership_->Advance(Now());
  if (effects.close_stream) CloseStream();
  if (effects.open_stream) {
    BrokerNode* target = (*deps_.brokers)[Draw(deps_.brokers->size())].get();
    for (const auto& broker : *deps_.brokers) {
      if (effects.coordinator.has_value() &&
          effects.coordinator->broker == broker->id()) {
        target = broker.get();
      }
    }
    stream_ = std::make_shared<Stream>(this, target);
    if (!target->up()) stream_->EndClient();
  }
  for (v1::JoinSessionRequest& request : effects.requests)
    stream_->Write(std::move(request));
  if (timer_ != 0) loop_.Cancel(std::exchange(timer_, 0));
  if (effects.wake_at == absl::InfiniteDuration()) return;
  // Whole microseconds, because clocks have no fractions of a nanosecond.
  timer_ = loop_.After(
      absl::Ceil(std::max(effects.wake_at - Now(), absl::ZeroDuration()),
                 absl::Microseconds(1)),
      [this] {
        timer_ = 0;
        if (up()) Advance();
      });
}

}  // namespace barnabas::sim
