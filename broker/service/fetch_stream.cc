#include "broker/service/fetch_stream.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/requests/listener_addresses.h"
#include "broker/requests/topic_lookup.h"
#include "broker/service/grpc_call.h"
#include "client/rpc/frame_codec.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "storage/env/task_group.h"

namespace barnabas::broker {
namespace {

constexpr int64_t kFrameBytesDefault = kMiB;
constexpr int64_t kFrameBytesMin = 4 * kKiB;
constexpr int64_t kFrameBytesCeiling = 8 * kMiB;
constexpr int64_t kLingerMaxMs = kMinuteMs;
// Most bytes in frames that are held back. Above this, they are sent.
constexpr int64_t kHeldBytesMax = 2 * kFrameBytesCeiling;
// While the queued frames are smaller than this together, more of them may
// wait, so that new records of many partitions leave in one packet.
constexpr int64_t kSmallFramesBytes = 16 * kKiB;
constexpr int kSmallFramesAhead = 16;

absl::Status FetchProtocolError(std::string_view what, std::string_view hint) {
  return MakeError(ErrorCode::kProtocolError, what, hint);
}

absl::Status UnknownSession(uint32_t id) {
  return MakeError(ErrorCode::kUnknownSession,
                   absl::StrCat("the stream has no session ", id),
                   "add the session first");
}

}  // namespace

FetchStream::FetchStream(const ServiceContext* context,
                         grpc::CallbackServerContext* call)
    : RawStream(context->streams, context->held,
                context->metrics->fetch_streams(), call),
      context_(context),
      caller_(rpc::CallerOf(*call)),
      id_(context->streams->NewId()),
      loop_(context->reading->At(id_)) {}

void FetchStream::OnLoop(absl::AnyInvocable<void(FetchStream*)> work) {
  // Not limited, because each stream posts at most one message, one write and
  // one wake-up per session at a time.
  loop_->PostAlways(
      [weak = weak_from_this(), work = std::move(work)]() mutable {
        const std::shared_ptr<RawStream> self = weak.lock();
        if (self != nullptr) work(static_cast<FetchStream*>(self.get()));
      });
}

void FetchStream::OnMessage(const grpc::ByteBuffer& message) {
  auto request = std::make_unique<v1::FetchStreamRequest>();
  const absl::Status read = rpc::ReadMessage(message, request.get());
  OnLoop([read, request = std::move(request)](FetchStream* self) mutable {
    RunWithDownloads(
        self->loop_, kDownloadTimeout,
        [self, weak = self->weak_from_this(), read,
         request = std::move(request)](bool may_wait) -> SharedDownload {
          const std::shared_ptr<RawStream> alive = weak.lock();
          if (alive == nullptr || self->over_) return nullptr;
          self->silences_ = 0;
          SharedDownload download =
              read.ok() && may_wait ? self->DownloadFor(*request) : nullptr;
          self->awaits_download_ = download != nullptr;
          if (download != nullptr) return download;
          const absl::Status taken = read.ok() ? self->Take(*request) : read;
          if (!taken.ok()) {
            self->Fail(taken);
            return nullptr;
          }
          self->Pump();
          self->ReadOn();
          return nullptr;
        });
  });
}

SharedDownload FetchStream::DownloadFor(
    const v1::FetchStreamRequest& message) const {
  if (const v1::Position& seek = message.change().seek();
      seek.has_timestamp_ms()) {
    const auto found = sessions_.find(message.change().session());
    if (found == sessions_.end()) return nullptr;
    const Partition& partition = *found->second->reader.partition();
    if (!partition.remote().HasRecords()) return nullptr;
    return ResolvePosition(partition, seek, seek).download();
  }
  const v1::AddSession& add = message.add();
  const bool has_time =
      add.begin().has_timestamp_ms() || add.until().has_timestamp_ms();
  if (!has_time || context_->table->image().remote_store().version() == 0)
    return nullptr;
  return FetchSession::Open(*context_, caller_, add).download();
}

void FetchStream::OnRefused(const absl::Status& why) {
  OnLoop([why](FetchStream* self) {
    if (!self->over_) self->Fail(why);
  });
}

absl::Status FetchStream::Take(const v1::FetchStreamRequest& message) {
  if (!opened_ && message.frame_case() != v1::FetchStreamRequest::kOpen) {
    return FetchProtocolError("the first frame of a stream is not Open",
                              "send Open first, then wait for Ready");
  }
  switch (message.frame_case()) {
    case v1::FetchStreamRequest::kOpen:
      if (opened_)
        return FetchProtocolError("the stream has sent Open twice",
                                  "send Open once");
      return TakeOpen(message.open());
    case v1::FetchStreamRequest::kAdd:
      return TakeAdd(message.add());
    case v1::FetchStreamRequest::kChange:
      return TakeChange(message.change());
    case v1::FetchStreamRequest::kCredit:
      return TakeCredit(message.credit().bytes());
    case v1::FetchStreamRequest::kHeartbeat:
      return absl::OkStatus();
    case v1::FetchStreamRequest::kClose:
      over_ = true;
      End(absl::OkStatus());
      return absl::OkStatus();
    case v1::FetchStreamRequest::FRAME_NOT_SET:
      break;
  }
  v1::FetchStreamResponse response;
  *response.mutable_unsupported() = ToProto(
      MakeError(ErrorCode::kUnsupportedFrame,
                "this broker does not support this type of frame",
                "send only frames of the version that GetServerInfo returns"));
  Send(std::move(response));
  return absl::OkStatus();
}

absl::Status FetchStream::TakeOpen(const v1::FetchOpen& open) {
  opened_ = true;
  open_ = open;
  // The relay has this name if its client has given none.
  if (!open.client_name().empty() && open.client_name() != "barnabas-relay")
    caller_.client_name = open.client_name();
  if (open_.lane() == v1::LANE_UNSPECIFIED) open_.set_lane(v1::LANE_ENCODED);
  if (open_.frame_bytes_max() <= 0) {
    open_.set_frame_bytes_max(kFrameBytesDefault);
  }
  open_.set_frame_bytes_max(
      std::clamp(open_.frame_bytes_max(), kFrameBytesMin, kFrameBytesCeiling));
  open_.set_bytes_min(
      std::clamp<int64_t>(open_.bytes_min(), 1, open_.frame_bytes_max()));
  open_.set_linger_ms(std::min(open_.linger_ms(), kLingerMaxMs));
  const absl::Duration heartbeat = HeartbeatFor(open.heartbeat_ms());
  v1::FetchStreamResponse response;
  v1::FetchReady* ready = response.mutable_ready();
  ready->set_session_id(absl::StrCat(context_->incarnation, "-", id_));
  ready->set_heartbeat_ms(absl::ToInt64Milliseconds(heartbeat));
  ready->set_broker_id(context_->self.value());
  ready->set_metadata_version(context_->table->image().version().value());
  ready->set_credit_bytes_max(kFetchCreditBytesMax);
  Send(std::move(response));
  ArmHeartbeat(heartbeat);
  return TakeCredit(open.credit_bytes());
}

absl::Status FetchStream::TakeCredit(int64_t bytes) {
  if (bytes < 0)
    return FetchProtocolError("credit is negative", "send a positive number");
  if (bytes > kFetchCreditBytesMax || credit_ + bytes > kFetchCreditBytesMax) {
    return MakeError(
        ErrorCode::kCreditExceeded,
        absl::StrCat("credit would be ", credit_ + bytes,
                     " bytes; the limit is ", kFetchCreditBytesMax),
        "send less credit");
  }
  credit_ += bytes;
  return absl::OkStatus();
}

absl::Status FetchStream::TakeAdd(const v1::AddSession& add) {
  if (add.session() == 0) {
    return FetchProtocolError("the session number is 0",
                              "number sessions from 1");
  }
  if (sessions_.contains(add.session())) {
    return FetchProtocolError(
        absl::StrCat("session ", add.session(), " exists already"),
        "remove a session before you use its number again");
  }
  if (sessions_.size() >= static_cast<size_t>(kSessionsPerStreamMax)) {
    FailSession(add.session(),
                MakeError(ErrorCode::kLimitExceeded,
                          absl::StrCat("a stream has at most ",
                                       kSessionsPerStreamMax, " sessions"),
                          "open another stream"));
    return absl::OkStatus();
  }
  absl::StatusOr<std::unique_ptr<FetchSession>> made =
      FetchSession::Open(*context_, caller_, add).WithoutWaiting();
  if (!made.ok()) {
    FailSession(add.session(), made.status());
    return absl::OkStatus();
  }
  FetchSession* session = made->get();
  v1::FetchStreamResponse response;
  *response.mutable_added() = session->Describe();
  Send(std::move(response));
  sessions_.emplace(add.session(), *std::move(made));
  Queue(session);
  return absl::OkStatus();
}

absl::Status FetchStream::TakeChange(const v1::ChangeSession& change) {
  const auto found = sessions_.find(change.session());
  if (found == sessions_.end()) {
    // A change may refer to a session that has just ended.
    if (!change.drop()) {
      FailSession(change.session(), UnknownSession(change.session()));
    }
    return absl::OkStatus();
  }
  FetchSession* session = found->second.get();
  switch (change.change_case()) {
    case v1::ChangeSession::kPause:
      session->paused = true;
      session->reader.Release();
      RemoveFromQueue(session);
      return absl::OkStatus();
    case v1::ChangeSession::kResume:
      session->paused = false;
      Queue(session);
      return absl::OkStatus();
    case v1::ChangeSession::kSeek: {
      const absl::Status sought = Seek(change.seek(), session);
      if (!sought.ok()) FailSession(session->id, sought);
      return absl::OkStatus();
    }
    case v1::ChangeSession::kDrop:
      EndSession(session);
      return absl::OkStatus();
    case v1::ChangeSession::CHANGE_NOT_SET:
      break;
  }
  return FetchProtocolError("a ChangeSession message contains no change",
                            "set pause, resume, seek or drop");
}

absl::Status FetchStream::Seek(const v1::Position& position,
                               FetchSession* session) {
  EndHold(session);
  session->DropFrame();
  ++session->generation;
  ASSIGN_OR_RETURN(
      const Offset offset,
      ResolvePosition(*session->reader.partition(), position, v1::Position(),
                      ReadFrom::kLeader, session->reader.isolation())
          .WithoutWaiting());
  RemoveFromQueue(session);
  session->reader.Seek(offset);
  session->paused = false;
  Queue(session);
  return absl::OkStatus();
}

void FetchStream::Queue(FetchSession* session) {
  if (session->paused || session->queued || session->waiting != nullptr) {
    return;
  }
  session->queued = true;
  // Continue with a session that has batches in memory until none are left, so
  // that a stream keeps those of one session at most.
  if (session->reader.HoldsBatches()) {
    queue_.push_front(session->id);
  } else {
    queue_.push_back(session->id);
  }
}

void FetchStream::RemoveFromQueue(FetchSession* session) {
  if (session->queued) {
    std::erase(queue_, session->id);
    session->queued = false;
  }
  if (session->waiting == nullptr) return;
  session->waiting->Cancel();
  session->waiting.reset();
}

void FetchStream::Pump() {
  while (!over_ && !throttled_ && credit_ > 0 && !queue_.empty() && HasRoom()) {
    const Allowance quota =
        AllowanceOf(*context_, caller_, access::QuotaKind::kConsumerBytes);
    if (quota.wait > absl::ZeroDuration()) return Throttle(quota.wait);
    const uint32_t id = queue_.front();
    queue_.pop_front();
    FetchSession* session = sessions_.at(id).get();
    session->queued = false;
    ReadOne(session, std::min(credit_, quota.available));
  }
}

void FetchStream::Throttle(absl::Duration wait) {
  throttled_ = true;
  SetTimer(Timer::kQuota, ReadPauseFor(wait), [](FetchStream* self) {
    self->throttled_ = false;
    self->Pump();
  });
}

void FetchStream::ReadOne(FetchSession* session, int64_t room) {
  const int64_t bytes_min = std::min(open_.bytes_min(), room);
  const absl::Status read =
      session->ReadOn(*context_, open_.lane(), bytes_min,
                      std::min(open_.frame_bytes_max(), room));
  if (session->HasFrame()) {
    // After an error, the frame is sent first. The next read encounters the
    // error again.
    const bool enough = !read.ok() || session->frame_bytes() >= bytes_min ||
                        session->IsFrameFull() || session->reader.AtEnd();
    if (!enough && HoldBack(session)) return;
    EndHold(session);
    credit_ -= session->frame_bytes();
    Charge(*context_, caller_, access::QuotaKind::kConsumerBytes,
           session->frame_bytes());
    SendFrame(session->TakeFrame(open_.lane()));
    Queue(session);
    return;
  }
  if (!read.ok()) {
    FailSession(session->id, read);
    return;
  }
  if (!session->reader.AtEnd()) {
    Await(session);
    return;
  }
  v1::FetchStreamResponse response;
  v1::PartitionEnd* end = response.mutable_end();
  end->set_partition(session->reader.partition()->key().partition.value());
  end->set_next_offset(session->reader.next().value());
  end->set_session(session->id);
  Send(std::move(response));
  EndSession(session);
}

bool FetchStream::HoldBack(FetchSession* session) {
  if (open_.linger_ms() <= 0) return false;
  const absl::Duration now = context_->clock->Monotonic();
  if (!session->hold_until.has_value()) {
    session->hold_until = now + absl::Milliseconds(open_.linger_ms());
    held_.emplace(*session->hold_until, session->id);
  }
  held_bytes_ += session->frame_bytes() - session->held_bytes;
  session->held_bytes = session->frame_bytes();
  if (now >= *session->hold_until || held_bytes_ > kHeldBytesMax) return false;
  // More records also wake the session.
  Await(session);
  ArmLinger(now);
  return true;
}

void FetchStream::EndHold(FetchSession* session) {
  if (!session->hold_until.has_value()) return;
  held_.erase({*session->hold_until, session->id});
  session->hold_until.reset();
  held_bytes_ -= std::exchange(session->held_bytes, 0);
}

void FetchStream::ArmLinger(absl::Duration now) {
  if (linger_armed_) return;
  // The sessions that were due are already queued.
  const auto next = held_.upper_bound({now, UINT32_MAX});
  if (next == held_.end()) return;
  linger_armed_ = true;
  SetTimer(Timer::kLinger, next->first - now,
           [](FetchStream* self) { self->OnLinger(); });
}

void FetchStream::OnLinger() {
  linger_armed_ = false;
  const absl::Duration now = context_->clock->Monotonic();
  for (const auto& [until, id] : held_) {
    if (until > now) break;
    FetchSession* session = sessions_.at(id).get();
    if (session->queued) continue;
    RemoveFromQueue(session);
    Queue(session);
  }
  Pump();
  ArmLinger(now);
}

void FetchStream::SetTimer(Timer timer, absl::Duration delay,
                           absl::AnyInvocable<void(FetchStream*)> work) {
  absl::MutexLock lock(&mutex_);
  if (gone_) return;
  timers_[static_cast<size_t>(timer)] = loop_->After(
      delay, [weak = weak_from_this(), work = std::move(work)]() mutable {
        const std::shared_ptr<RawStream> stream = weak.lock();
        if (stream != nullptr) work(static_cast<FetchStream*>(stream.get()));
      });
}

void FetchStream::Await(FetchSession* session) {
  session->waiting = ReadWait::Begin(
      loop_, {{session->reader.partition(), session->reader.next()}},
      [weak = weak_from_this(), id = session->id] {
        const std::shared_ptr<RawStream> stream = weak.lock();
        if (stream == nullptr) return;
        auto* self = static_cast<FetchStream*>(stream.get());
        const auto found = self->sessions_.find(id);
        if (found == self->sessions_.end()) return;
        found->second->waiting.reset();
        self->Queue(found->second.get());
        self->Pump();
      },
      session->reader.isolation());
}

void FetchStream::FailSession(uint32_t id, const absl::Status& why) {
  absl::Status error = why;
  const auto found = sessions_.find(id);
  if (found != sessions_.end()) {
    error =
        context_->fallback->ForReader(found->second->reader.partition(), why);
    RemoveFromQueue(found->second.get());
    found->second->paused = true;
    found->second->reader.Release();
  }
  v1::FetchStreamResponse response;
  response.mutable_failure()->set_session(id);
  *response.mutable_failure()->mutable_error() =
      ToProto(ForCaller(*context_, error));
  Send(std::move(response));
}

void FetchStream::FailCutOffSessions() {
  for (const auto& [id, session] : sessions_) {
    if (session->waiting == nullptr || session->HasFrame()) continue;
    const absl::Status may_grow = session->reader.CheckMayGrow();
    if (!may_grow.ok()) FailSession(id, may_grow);
  }
}

void FetchStream::EndSession(FetchSession* session) {
  RemoveFromQueue(session);
  EndHold(session);
  const uint32_t id = session->id;
  sessions_.erase(id);
}

void FetchStream::Fail(const absl::Status& why) {
  over_ = true;
  failed_ = true;
  v1::FetchStreamResponse response;
  *response.mutable_failed() = ToProto(why);
  Send(std::move(response));
  End(why);
}

bool FetchStream::HasRoom() const {
  const Backlog queued = backlog();
  return queued.messages <
         (queued.bytes < kSmallFramesBytes ? kSmallFramesAhead : kFramesAhead);
}

bool FetchStream::HasNextMessage() const { return backlog().messages > 0; }

void FetchStream::ReadOn() {
  reading_paused_ = backlog().messages >= kAnswersMax;
  if (!reading_paused_) ReadNext();
}

void FetchStream::Send(v1::FetchStreamResponse response) {
  SendFrame(rpc::WriteMessage(response));
}

void FetchStream::SendFrame(grpc::ByteBuffer message) {
  {
    absl::MutexLock lock(&mutex_);
    Enqueue(std::move(message));
    full_ = full_ || !HasRoom();
  }
  // The frames of other partitions in the group leave in the same packet.
  env::TaskGroup::AtEnd(this,
                        [this, self = shared_from_this()] { WriteNext(); });
}

void FetchStream::OnDequeued(const Backlog&) {
  bool refill = false;
  {
    absl::MutexLock lock(&mutex_);
    wrote_ = true;
    // Resume reading when half of the frames are written, so that reading and
    // writing overlap.
    refill = full_ && backlog().messages <= kFramesAhead / 2;
    if (refill) full_ = false;
  }
  if (refill) {
    OnLoop([](FetchStream* self) {
      self->Pump();
      if (self->reading_paused_ && !self->over_) self->ReadOn();
    });
  }
}

void FetchStream::ArmHeartbeat(absl::Duration interval) {
  SetTimer(Timer::kHeartbeat, interval,
           [interval](FetchStream* self) { self->WriteHeartbeat(interval); });
}

void FetchStream::WriteHeartbeat(absl::Duration interval) {
  // The client was notified of the end an interval ago, but the call still
  // exists.
  if (failed_) return Abort();
  if (over_) return;
  ArmHeartbeat(interval);
  if (!awaits_download_ && ++silences_ > kHeartbeatsMissed)
    return Fail(SilentFor(interval));
  FailCutOffSessions();
  {
    absl::MutexLock lock(&mutex_);
    if (std::exchange(wrote_, false) || HasNextMessage()) return;
  }
  v1::FetchStreamResponse response;
  response.mutable_heartbeat()->set_time_ms(context_->clock->WallMs());
  Send(std::move(response));
}

void FetchStream::OnHalfClose() {
  OnLoop([](FetchStream* self) {
    self->over_ = true;
    self->End(absl::OkStatus());
  });
}

void FetchStream::OnStreamClosed() {
  std::array<env::TimerId, kTimers> timers;
  {
    absl::MutexLock lock(&mutex_);
    gone_ = true;
    timers = timers_;
  }
  // Otherwise the timers of ended streams would accumulate.
  for (const env::TimerId timer : timers) loop_->Cancel(timer);
  OnLoop([](FetchStream* self) {
    self->over_ = true;
    for (const auto& [id, session] : self->sessions_) {
      self->RemoveFromQueue(session.get());
    }
    self->sessions_.clear();
    self->queue_.clear();
    self->held_.clear();
  });
}

void FetchStream::GoAway() {
  OnLoop([](FetchStream* self) {
    if (std::exchange(self->over_, true)) return;
    v1::FetchStreamResponse response;
    response.mutable_go_away()->set_reason("the broker is stopping");
    self->Send(std::move(response));
    self->End(MakeError(ErrorCode::kShuttingDown, "the broker is stopping",
                        "open a new stream to another broker"));
  });
}

void FetchStream::OnRulesChanged() {
  OnLoop([](FetchStream* self) {
    const image::ClusterImage image = self->context_->table->image();
    for (auto next = self->sessions_.begin();
         !self->over_ && next != self->sessions_.end();) {
      FetchSession* const session = (next++)->second.get();
      const absl::Status allowed =
          Authorize(self->caller_, v1::OPERATION_READ, image,
                    access::Topic(session->reader.partition()->topic()));
      if (allowed.ok()) continue;
      // A failed session could be resumed, so it is removed.
      const uint32_t id = session->id;
      self->EndSession(session);
      self->FailSession(id, allowed);
    }
  });
}

void FetchStream::OnExpired(const absl::Status& why) {
  OnLoop([why](FetchStream* self) {
    if (!self->over_) self->Fail(why);
  });
}

}  // namespace barnabas::broker
