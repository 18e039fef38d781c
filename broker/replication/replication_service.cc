#include "broker/replication/replication_service.h"

#include <glog/logging.h>

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/rpc/frame_codec.h"
#include "client/rpc/transfer_time.h"
#include "client/serving/gate.h"
#include "proto/types/error.h"

namespace barnabas::broker {

class ReplicationService::Stream final : public RawStream {
 public:
  Stream(const Deps& deps, std::shared_ptr<Streams> streams,
         grpc::CallbackServerContext* call)
      : RawStream(deps.context->streams, deps.context->held,
                  deps.context->metrics->follow_streams(), call),
        deps_(deps),
        caller_(call),
        streams_(std::move(streams)) {}

  void Open() {
    OnLoop([](Stream& self) { self.CreateFeed(); });
    Begin();
  }

  // Followers learn from the metadata that this broker stops.
  void GoAway() override {
    OnLoop([](Stream& self) {
      self.EndStream(MakeError(ErrorCode::kShuttingDown,
                               "the broker is stopping",
                               "follow the new leaders"));
    });
  }

 private:
  std::weak_ptr<Stream> Weak() {
    return std::static_pointer_cast<Stream>(shared_from_this());
  }
  template <typename Call>
  void OnLoop(Call call) {
    deps_.following->PostAlways(
        [self = std::static_pointer_cast<Stream>(shared_from_this()),
         call = std::move(call)]() mutable { call(*self); });
  }

  void OnMessage(const grpc::ByteBuffer& message) override {
    env::Task task =
        [self = std::static_pointer_cast<Stream>(shared_from_this()), message] {
          self->Take(message);
          if (!self->finished_) self->ReadNext();
        };
    deps_.following->RunOrPost(std::move(task));
  }
  void OnHalfClose() override {
    OnLoop([](Stream& self) { self.EndStream(absl::OkStatus()); });
  }
  void OnStreamClosed() override {
    OnLoop([](Stream& self) { self.EndStream(absl::OkStatus()); });
  }
  bool NextMessage(grpc::ByteBuffer* message) override {
    absl::MutexLock lock(&path_mutex_);
    if (announced_.has_value()) {
      message->Swap(&*announced_);
      announced_.reset();
      return true;
    }
    internal::v1::FollowResponse response;
    if (std::exchange(heartbeat_due_, false)) {
      response.mutable_heartbeat();
    } else {
      if (!in_call_ || !feed_->NextMessage(message)) return false;
      if (!rpc::NeedsAnnouncement(message->Length())) return true;
      response.set_next_bytes(message->Length());
      announced_ = *message;
    }
    *message = rpc::WriteMessage(response);
    return true;
  }

  // Everything below runs on the loop.
  class SocketSide final : public rpc::ByteStreamEvents {
   public:
    explicit SocketSide(Stream* stream) : stream_(*stream) {}

    void OnMessage(grpc::ByteBuffer message) override {
      if (!std::exchange(stream_.on_socket_, true)) stream_.SetInCall(false);
      stream_.Take(message);
      // A heartbeat may have waited for the call.
      stream_.WriteFrames();
    }
    void OnWritten() override { stream_.WriteFrames(); }
    void OnClosed(const absl::Status& status) override {
      // A follower that has not used its socket may go on without it.
      if (!stream_.on_socket_) return;
      stream_.EndStream(MakeError(
          ErrorCode::kBrokerNotAvailable,
          absl::StrCat("the leader's socket failed: ", status.message()),
          "open a new stream"));
    }

   private:
    Stream& stream_;
  };

  // OnStreamClosed posts EndStream with a reference to this object, which
  // therefore outlives the offer and the socket.
  void CreateFeed() {
    ticket_ =
        deps_.sockets->Offer([this](std::unique_ptr<MessageSocket> socket) {
          socket_ = std::move(socket);
          socket_->SetEvents(&socket_side_);
        });
    feed_ = std::make_shared<LeaderFeed>(
        LeaderFeed::Deps{.self = deps_.context->self,
                         .cluster_id = deps_.cluster_id,
                         .loop = deps_.following.get(),
                         .table = deps_.context->table,
                         .buffers = deps_.context->buffers,
                         .limit = &streams_->limit,
                         .wake =
                             [weak = Weak()] {
                               if (const auto self = weak.lock())
                                 self->WriteFrames();
                             },
                         .socket_ticket = ticket_});
    SetInCall(true);
    ArmTick();
  }

  void SetInCall(bool in_call) {
    absl::MutexLock lock(&path_mutex_);
    in_call_ = in_call;
  }

  void WriteFrames() {
    if (!on_socket_) return WriteNext();
    grpc::ByteBuffer frame;
    while (socket_ != nullptr && socket_->pending_writes() == 0 &&
           feed_->NextMessage(&frame)) {
      socket_->Write(frame);
    }
  }

  void Take(const grpc::ByteBuffer& message) {
    if (finished_) return;
    const bool opened = feed_->follower().has_value();
    absl::Status status = feed_->OnMessage(message);
    if (status.ok() && !opened) {
      status = caller_.CheckIsNode(feed_->follower()->broker.value());
    }
    if (status.ok() && !opened) status = ReplaceOlder();
    if (!status.ok()) EndStream(status);
  }

  absl::Status ReplaceOlder() {
    const replica::Member& follower = *feed_->follower();
    std::weak_ptr<Stream>& present = streams_->by_follower[follower.broker];
    if (const std::shared_ptr<Stream> old = present.lock()) {
      if (old->feed_->follower()->epoch > follower.epoch) {
        return MakeError(ErrorCode::kStaleBrokerEpoch,
                         absl::StrCat("broker ", follower.broker.value(),
                                      " has registered again since epoch ",
                                      follower.epoch.value()),
                         "register again");
      }
      old->EndStream(MakeError(ErrorCode::kStaleBrokerEpoch,
                               "the follower has opened another stream"));
    }
    present = Weak();
    return absl::OkStatus();
  }

  void ArmTick() {
    deps_.following->After(LeaderFeed::kHeartbeat, [weak = Weak()] {
      const std::shared_ptr<Stream> self = weak.lock();
      if (self == nullptr || self->finished_) return;
      const absl::Status status = self->Tick();
      if (!status.ok()) return self->EndStream(status);
      self->ArmTick();
    });
  }

  // While this broker cannot serve its socket, neither end counts as silent.
  absl::Status Tick() {
    if (on_socket_ && socket_->TakeProgress()) feed_->OnProgress();
    if (!on_socket_ || !socket_->WasBlocked()) return feed_->OnTick();
    {
      absl::MutexLock lock(&path_mutex_);
      heartbeat_due_ = true;
    }
    WriteNext();
    return absl::OkStatus();
  }

  void EndStream(const absl::Status& status) {
    if (std::exchange(finished_, true)) return;
    feed_->Close();
    deps_.sockets->Withdraw(ticket_);
    socket_ = nullptr;
    VLOG(1) << "The stream of a follower ends: " << status.message();
    // A silent follower does not read what waits to be written.
    if (CodeOf(status) == ErrorCode::kSessionExpired) Abort();
    End(status);
  }

  const Deps deps_;
  const rpc::CallerIdentity caller_;
  const std::shared_ptr<Streams> streams_;
  std::shared_ptr<LeaderFeed> feed_;
  bool finished_ = false;
  std::string ticket_;
  SocketSide socket_side_{this};
  std::unique_ptr<MessageSocket> socket_;
  // The follower has sent a frame on the socket.
  bool on_socket_ = false;

  // It is taken before the lock of the feed.
  absl::Mutex path_mutex_;
  // Whether gRPC's threads may take frames from the feed.
  bool in_call_ ABSL_GUARDED_BY(path_mutex_) = false;
  // Whether the call must carry a heartbeat in place of the socket.
  bool heartbeat_due_ ABSL_GUARDED_BY(path_mutex_) = false;
  // The large frame whose size the call has just sent.
  std::optional<grpc::ByteBuffer> announced_ ABSL_GUARDED_BY(path_mutex_);
};

ReplicationService::ReplicationService(const Deps& deps)
    : deps_(deps), streams_(std::make_shared<Streams>()) {}

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>*
ReplicationService::Follow(grpc::CallbackServerContext* context) {
  auto stream = std::make_shared<Stream>(deps_, streams_, context);
  stream->Open();
  return stream.get();
}

}  // namespace barnabas::broker
