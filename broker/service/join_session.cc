#include "broker/service/join_session.h"

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "broker/requests/listener_addresses.h"
#include "broker/routing/group_router.h"
#include "broker/service/grpc_call.h"
#include "broker/service/member_rights.h"
#include "broker/service/raw_stream.h"
#include "client/rpc/frame_codec.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"

namespace barnabas::broker {
namespace {

class MemberStream final : public RawStream {
 public:
  MemberStream(const ServiceContext* context, rpc::CallSeries* calls,
               grpc::CallbackServerContext* call)
      : RawStream(context->streams, context->held, calls, call),
        context_(context),
        router_(context->groups),
        id_(context->streams->NewId()),
        caller_(rpc::CallerOf(*call)) {}

  void Start() {
    join_timer_ = FailAfter(kJoinTimeout, MakeError(ErrorCode::kSessionExpired,
                                                    "the client sent no `join`",
                                                    "send `join` first"));
    Begin();
  }

  void GoAway() override {
    stopping_ = true;
    FailAfter(kLastCommitTime,
              MakeError(ErrorCode::kShuttingDown, "the coordinator is stopping",
                        "join through another broker"));
  }

  void OnRulesChanged() override {
    router_->loop()->PostAlways([this, self = Self()] {
      if (closed_) return;
      const absl::Status allowed =
          rights_.CheckMembership(context_->table->image());
      if (!allowed.ok()) Expel(allowed);
    });
  }

  // The member keeps its partitions if it connects again in time.
  void OnExpired(const absl::Status& why) override {
    router_->loop()->PostAlways([self = Self(), why] {
      self->closed_ = true;
      self->Fail(why);
    });
  }

 private:
  static constexpr absl::Duration kJoinTimeout = absl::Seconds(15);
  // Consumers that the stopping broker relays commit within this time.
  static constexpr absl::Duration kLastCommitTime = absl::Milliseconds(500);
  // Limits of the frames that wait for the coordinator, and for the member.
  static constexpr int kReadAheadFrames = 64;
  static constexpr int64_t kReadAheadBytes = 4 * kMiB;
  static constexpr size_t kUnsentFramesMax = 4096;

  std::shared_ptr<MemberStream> Self() {
    return std::static_pointer_cast<MemberStream>(shared_from_this());
  }

  void OnMessage(const grpc::ByteBuffer& message) override {
    auto request = std::make_unique<v1::JoinSessionRequest>();
    const absl::Status read = rpc::ReadMessage(message, request.get());
    if (!read.ok()) return Fail(read);
    leaving_ |= request->has_leave();
    const auto bytes = static_cast<int64_t>(message.Length());
    CountWaiting(1, bytes);
    group::Frame frame(request.release(), [weak = std::weak_ptr(Self()), bytes,
                                           memory = reservation()](
                                              v1::JoinSessionRequest* handled) {
      delete handled;
      if (const auto self = weak.lock()) self->CountWaiting(-1, -bytes);
    });
    router_->loop()->PostAlways(
        [self = Self(), frame = std::move(frame)]() mutable {
          self->Deliver(std::move(frame));
        });
    // Only now, so that the next frame is posted after this one.
    CountWaiting(0, 0, /*read_done=*/true);
  }

  void OnRefused(const absl::Status& why) override { Fail(why); }

  // Reads the next frame if the limits permit it.
  void CountWaiting(int frames, int64_t bytes, bool read_done = false) {
    Hold(bytes);
    {
      absl::MutexLock lock(&mutex_);
      waiting_frames_ += frames;
      waiting_bytes_ += bytes;
      if (read_done) reading_ = false;
      if (reading_ || waiting_frames_ >= kReadAheadFrames ||
          waiting_bytes_ >= kReadAheadBytes)
        return;
      reading_ = true;
    }
    ReadNext();
  }

  // Runs on the loop.
  void Deliver(group::Frame frame) {
    if (closed_) return;
    absl::StatusOr<group::Frame> admitted =
        rights_.Admit(context_->table->image(), std::move(frame));
    if (absl::IsUnavailable(admitted.status()))
      admitted = CoordinatorNotAvailable(admitted.status());
    if (!admitted.ok()) return Expel(admitted.status());
    frame = *std::move(admitted);
    if (std::exchange(joined_, true))
      return router_->coordinator().Receive(id_, std::move(frame));
    router_->loop()->Cancel(join_timer_);
    router_->coordinator().Join(
        caller_, id_, std::move(frame),
        [weak = std::weak_ptr(Self())](const v1::JoinSessionResponse& reply) {
          const auto self = weak.lock();
          if (self == nullptr) return;
          if (reply.has_failed()) return self->Fail(FromProto(reply.failed()));
          self->Send(
              self->rights_.Complete(self->context_->table->image(), reply));
        });
  }

  // Removes the member. Runs on the loop.
  void Expel(const absl::Status& why) {
    closed_ = true;
    const auto frame = std::make_shared<v1::JoinSessionRequest>();
    frame->mutable_leave()->set_permanent(true);
    frame->mutable_leave()->set_reason("it lacks a right");
    Fail(why);
    router_->coordinator().Receive(id_, frame);
  }

  void OnHalfClose() override {
    if (!leaving_) End(absl::OkStatus());
  }

  void OnStreamClosed() override {
    router_->loop()->PostAlways([self = Self()] {
      self->closed_ = true;
      self->router_->loop()->Cancel(self->join_timer_);
      // A member cannot return to a stopping broker, and must not be removed
      // for that.
      if (!self->stopping_) self->router_->coordinator().Close(self->id_);
    });
  }

  env::TimerId FailAfter(absl::Duration delay, absl::Status why) {
    return router_->loop()->After(
        delay, [weak = std::weak_ptr(Self()), why = std::move(why)] {
          if (const auto self = weak.lock()) self->Fail(why);
        });
  }

  void Fail(const absl::Status& why) {
    v1::JoinSessionResponse frame;
    *frame.mutable_failed() = ToProto(ForCaller(*context_, why));
    Send(frame);
  }

  void Send(const v1::JoinSessionResponse& frame) {
    const bool last = frame.has_left() || frame.has_failed();
    const grpc::ByteBuffer message = rpc::WriteMessage(frame);
    bool unread = false;
    {
      absl::MutexLock lock(&mutex_);
      if (ended_) return;
      const Backlog unsent = backlog();
      unread = unsent.messages >= kUnsentFramesMax ||
               unsent.bytes > kMessageBytesMax;
      ended_ = last || unread;
      Enqueue(message);
    }
    if (unread) return Abort();
    if (last) return End(FromProto(frame.failed()));
    WriteNext();
  }

  const ServiceContext* const context_;
  GroupRouter* const router_;
  const group::SessionId id_;
  const access::Caller caller_;

  env::TimerId join_timer_ = 0;
  std::atomic<bool> stopping_ = false;
  // Accessed by the read callbacks only.
  bool leaving_ = false;
  // Accessed on the loop only.
  bool joined_ = false;
  bool closed_ = false;
  MemberRights rights_{&caller_};

  absl::Mutex mutex_;
  bool reading_ ABSL_GUARDED_BY(mutex_) = true;
  int waiting_frames_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t waiting_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartJoinSession(
    const ServiceContext* context, rpc::CallSeries* calls,
    grpc::CallbackServerContext* call) {
  const auto stream = std::make_shared<MemberStream>(context, calls, call);
  stream->Start();
  return stream.get();
}

}  // namespace barnabas::broker
