#include "controller/service/active_driver.h"

#include <glog/logging.h>

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "metadata/command/seeded_random.h"
#include "metadata/image/cluster_delta.h"
#include "metadata/image/image_diff.h"
#include "metadata/image/snapshot_bytes.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"

namespace barnabas::controller {
namespace {

absl::Status DriverStopping() {
  return MakeError(ErrorCode::kShuttingDown, "this controller is stopping",
                   "call another controller");
}

absl::Status OutcomeUnknown() {
  return MakeError(ErrorCode::kRequestTimedOut,
                   "this controller stopped before the change was committed",
                   "check whether the change took effect before you try again");
}

// Writes are refused for so long after this controller has begun to hand over.
constexpr absl::Duration kHandoverMax = absl::Seconds(2);

bool RemovesVoter(const active::AdminRequest& request, NodeId node) {
  const auto* const next = std::get_if<internal::v1::VotersRecord>(&request);
  return next != nullptr &&
         std::none_of(next->voters().begin(), next->voters().end(),
                      [node](const auto& voter) {
                        return voter.node_id() == node.value();
                      });
}

active::Options CoreOptions(const ActiveDriver::Deps& deps) {
  active::Options options;
  options.id = deps.self;
  options.seed = deps.seed;
  options.in_sync_max = deps.in_sync_max;
  options.offsets_partitions = deps.offsets_partitions;
  options.plans_moves = deps.workers != nullptr;
  return options;
}

}  // namespace

ActiveDriver::ActiveDriver(const Deps& deps)
    : deps_(deps), core_(CoreOptions(deps)) {}

void ActiveDriver::Start() { deps_.quorum->Start(this); }

void ActiveDriver::Drain(absl::AnyInvocable<void()> done) {
  drained_ = std::move(done);
  NotifyDrained();
}

void ActiveDriver::DrainForTransfer(absl::AnyInvocable<bool()> transfer) {
  transfers_.push_back(std::move(transfer));
  NotifyDrained();
}

void ActiveDriver::NotifyDrained() {
  if (waiting_.empty() && !transfers_.empty()) {
    transferring_until_ = deps_.loop->clock().Monotonic() + kHandoverMax;
    for (auto& transfer : std::exchange(transfers_, {})) {
      // The quorum may be the caller, so it is not called from here.
      deps_.loop->PostAlways([this, transfer = std::move(transfer)]() mutable {
        if (!transfer()) transferring_until_ = -absl::InfiniteDuration();
      });
    }
  }

  if (!drained_.has_value() || !waiting_.empty()) return;
  absl::AnyInvocable<void()> done = std::move(*drained_);
  *drained_ = nullptr;
  if (done != nullptr) done();
}

void ActiveDriver::Stop() {
  stopped_ = true;
  standing_ = Standing::kLost;
  if (tick_ != 0) deps_.loop->Cancel(tick_);
  tick_ = 0;
  std::map<active::CorrelationId, Done> waiting = std::move(waiting_);
  waiting_.clear();
  for (auto& [id, done] : waiting) done(OutcomeUnknown());
  for (auto& transfer : std::exchange(transfers_, {})) transfer();
  const auto reads = std::exchange(reads_, {});
  for (const auto& [index, done] : reads) (*done)(DriverStopping());
  auto sessions = std::move(sessions_);
  sessions_.clear();
  for (auto& [id, sink] : sessions) sink->End(DriverStopping());
}

void ActiveDriver::Submit(active::AdminRequest request, Done done,
                          const access::Caller& caller) {
  // Shared, because a refused task is destroyed.
  auto shared = std::make_shared<Done>(std::move(done));
  const bool taken = deps_.loop->Post([this, shared, caller,
                                       request = std::move(request)]() mutable {
    if (stopped_ || drained_.has_value()) return (*shared)(DriverStopping());
    const absl::Status usable = CheckNotSuspended();
    if (!usable.ok()) return (*shared)(usable);
    if (leading() && (!transfers_.empty() ||
                      deps_.loop->clock().Monotonic() < transferring_until_))
      return (*shared)(MakeError(ErrorCode::kNotController,
                                 "this controller transfers its leadership",
                                 "try again"));
    // A leader steps down when its removal is committed, so the outcome of each
    // later write would be unknown.
    if (RemovesVoter(request, deps_.self)) {
      transferring_until_ = absl::InfiniteDuration();
      *shared = [this, done = std::move(*shared)](
                    absl::StatusOr<active::AdminResponse> answer) mutable {
        transferring_until_ =
            answer.ok() && leading()
                ? deps_.loop->clock().Monotonic() + kHandoverMax
                : -absl::InfiniteDuration();
        done(std::move(answer));
      };
    }
    const active::CorrelationId id(next_id_++);
    waiting_.emplace(id, std::move(*shared));
    Step(active::Request{id, std::move(request), caller});
  });
  if (taken) return;
  (*shared)(stopped_ ? DriverStopping()
                     : MakeError(ErrorCode::kOverloaded,
                                 "too many requests wait for the controller",
                                 "try again later"));
}

void ActiveDriver::ReadCurrent(ReadDone done) {
  auto shared = std::make_shared<ReadDone>(std::move(done));
  if (deps_.loop->Post([this, shared] { BeginRead(shared); })) return;
  (*shared)(stopped_ ? DriverStopping()
                     : MakeError(ErrorCode::kOverloaded,
                                 "too many requests wait for the controller",
                                 "try again later"));
}

void ActiveDriver::BeginRead(std::shared_ptr<ReadDone> done) {
  if (stopped_) return (*done)(DriverStopping());
  // The error contains the leader.
  const absl::Status ready = core_.CheckReady();
  if (!ready.ok()) return (*done)(ready);
  deps_.quorum->ConfirmRead([this, done](absl::StatusOr<LogIndex> confirmed) {
    if (stopped_) return (*done)(DriverStopping());
    if (!confirmed.ok()) {
      const absl::Status now = core_.CheckReady();
      return (*done)(now.ok() ? confirmed.status() : now);
    }
    reads_.emplace(*confirmed, done);
    AnswerReads();
  });
}

void ActiveDriver::AnswerReads() {
  const LogIndex version = core_.committed().version();
  while (!reads_.empty() && reads_.begin()->first <= version) {
    const std::shared_ptr<ReadDone> done = reads_.begin()->second;
    reads_.erase(reads_.begin());
    (*done)(absl::OkStatus());
  }
}

active::SessionId ActiveDriver::OpenSession(
    std::shared_ptr<SessionSink> sink,
    const internal::v1::RegisterBroker& frame) {
  const active::SessionId id(next_id_++);
  if (stopped_) {
    sink->End(DriverStopping());
    return id;
  }
  sessions_.emplace(id, std::move(sink));
  Step(active::SessionRegister{id, frame});
  return id;
}

void ActiveDriver::Heartbeat(active::SessionId session,
                             const internal::v1::BrokerHeartbeat& frame) {
  if (stopped_ || sessions_.count(session) == 0) return;
  const absl::Status usable = CheckNotSuspended();
  if (!usable.ok()) return sessions_[session]->End(usable);
  Step(active::SessionHeartbeat{session, frame});
}

void ActiveDriver::OnVoterClock(NodeId voter, int64_t wall_ms) {
  Step(active::VoterClock{voter, wall_ms});
}

void ActiveDriver::CloseSession(active::SessionId session,
                                active::Evidence evidence) {
  if (stopped_) return;
  // Evidence may arrive after the stream has ended.
  sessions_.erase(session);
  Step(active::SessionClosed{session, evidence});
}

void ActiveDriver::Subscribe(
    std::function<void(const CommittedStep&)> on_committed) {
  subscribers_.push_back(std::move(on_committed));
}

image::ClusterImage ActiveDriver::image() const {
  absl::MutexLock lock(&mutex_);
  return image_;
}

void ActiveDriver::OnCommitted(const quorum::QuorumEntry& entry) {
  active::Committed committed;
  committed.offset = entry.offset;
  committed.term = entry.term;
  if (!committed.entry.ParseFromString(entry.value)) {
    return Fail(
        MakeError(ErrorCode::kCorruptLog,
                  absl::StrCat("metadata entry ", entry.offset.value(),
                               " is not a message of this version"),
                  "start the version that wrote it, or restore the directory"));
  }
  const image::ClusterImage before = core_.committed();
  Step(committed);
  if (failed_ || core_.committed().version() == before.version()) return;
  image::ClusterDelta delta(before);
  // The core has already replayed it, so it cannot fail.
  delta.Replay(committed.entry, committed.offset, committed.term).IgnoreError();
  Notify({before, core_.committed(), delta.changes(), &committed});
}

void ActiveDriver::OnSnapshot(LogIndex, const std::string& snapshot) {
  absl::StatusOr<image::ClusterImage> image = image::ReadSnapshot(snapshot);
  if (!image.ok()) return Fail(image.status());
  const image::ClusterImage before = core_.committed();
  Step(active::SnapshotLoaded{*std::move(image)});
  if (failed_ || subscribers_.empty()) return;
  const image::ImageChanges changes =
      image::ChangesBetween(before, core_.committed());
  Notify({before, core_.committed(), changes, nullptr});
}

absl::AnyInvocable<std::string()> ActiveDriver::CaptureSnapshot() {
  return [image = core_.committed()] { return image::SnapshotBytes(image); };
}

void ActiveDriver::OnLeading(Term term, LogIndex log_end) {
  Step(active::GainedLeadership{term, log_end});
}

void ActiveDriver::OnFollowing(Term, std::optional<NodeId> leader) {
  if (leader.value_or(deps_.self) != deps_.self)
    transferring_until_ = -absl::InfiniteDuration();
  Step(active::LostLeadership{leader});
}

void ActiveDriver::Notify(const CommittedStep& step) {
  for (const auto& subscriber : subscribers_) subscriber(step);
}

void ActiveDriver::Step(const active::Event& event) {
  if (stopped_ || failed_) return;
  const env::Clock& clock = deps_.loop->clock();
  const active::Instant now{clock.Monotonic(), clock.WallMs()};
  CarryOut(core_.Step(event, now));
}

void ActiveDriver::CarryOut(active::Effects effects) {
  if (!effects.failed.ok()) return Fail(effects.failed);
  for (active::Append& append : effects.appends) {
    for (internal::v1::ClusterRecord& record :
         *append.entry.mutable_records()) {
      if (!record.has_leader()) break;
      // The core replays this entry when it is committed, like any other
      // controller, so its image gets the id too (metadata/image/history.h).
      record.mutable_leader()->set_span_id(
          command::SeededRandom(deps_.seed + append.term.value()).Next());
    }
    const absl::Status appended = deps_.quorum->Propose(
        append.expected_offset, append.term, append.entry.SerializeAsString());
    // OnFollowing is called next. The core then drops pending changes.
    if (!appended.ok()) {
      LOG(WARNING) << "A metadata entry was refused: " << appended.message();
      break;
    }
  }
  if (core_.role() == active::Role::kLeading) {
    standing_ = Standing::kLeading;
  } else {
    standing_ = core_.ready() ? Standing::kFollowing : Standing::kLost;
  }
  {
    // Before the replies, so that a caller sees its change after the response.
    absl::MutexLock lock(&mutex_);
    image_ = core_.committed();
  }
  for (const active::SessionSend& send : effects.sends) {
    const auto sink = sessions_.find(send.session);
    if (sink != sessions_.end()) sink->second->Send(send.message);
  }
  for (active::Reply& reply : effects.replies) {
    if (reply.needs_confirmation) {
      AnswerWhenConfirmed(std::move(reply));
    } else {
      Answer(reply.id, std::move(reply.response));
    }
  }
  for (const active::SessionEnd& end : effects.ends) {
    const auto sink = sessions_.find(end.session);
    if (sink == sessions_.end()) continue;
    const std::shared_ptr<SessionSink> ended = std::move(sink->second);
    sessions_.erase(sink);
    ended->End(end.status);
  }
  AnswerReads();
  NotifyDrained();
  SetTick(effects.next_deadline);
  if (effects.balance != nullptr) PlanMoves(effects.balance);
}

void ActiveDriver::PlanMoves(const active::AutoMoves::Input& input) {
  const auto answer = [this, input](const active::AutoMoves::Plan& plan) {
    deps_.loop->PostAlways([this, input, plan] {
      Step(active::MovesPlanned{input, plan});
    });
  };
  const bool taken = deps_.workers->Run([input, answer] {
    answer(std::make_shared<balance::BalancePlan>(balance::PlanMoves(*input)));
  });
  if (!taken) answer(nullptr);
}

void ActiveDriver::Answer(active::CorrelationId id,
                          absl::StatusOr<active::AdminResponse> response) {
  const auto waiting = waiting_.find(id);
  CHECK(waiting != waiting_.end()) << "a request is answered once";
  Done done = std::move(waiting->second);
  waiting_.erase(waiting);
  done(std::move(response));
}

void ActiveDriver::AnswerWhenConfirmed(active::Reply reply) {
  deps_.quorum->ConfirmRead([this, reply = std::move(reply)](
                                absl::StatusOr<LogIndex> confirmed) mutable {
    // Stop has answered all requests.
    if (stopped_) return;
    if (!confirmed.ok()) {
      // The error of CheckReady contains the leader.
      const absl::Status now = core_.CheckReady();
      reply.response = now.ok() ? confirmed.status() : now;
    }
    Answer(reply.id, std::move(reply.response));
    NotifyDrained();
  });
}

void ActiveDriver::SetTick(const std::optional<absl::Duration>& deadline) {
  if (tick_ != 0) deps_.loop->Cancel(tick_);
  tick_ = 0;
  if (!deadline.has_value()) return;
  const absl::Duration delay = std::max(
      absl::ZeroDuration(), *deadline - deps_.loop->clock().Monotonic());
  tick_ = deps_.loop->After(delay, [this] {
    tick_ = 0;
    Step(active::Tick{});
  });
}

void ActiveDriver::Fail(const absl::Status& status) {
  if (failed_) return;
  failed_ = true;
  standing_ = Standing::kLost;
  if (deps_.on_failed) deps_.on_failed(status);
}

}  // namespace barnabas::controller
