#include "broker/replication/follow_call.h"

#include <glog/logging.h>

#include <utility>

#include "barnabas/internal/v1/replication.pb.h"
#include "broker/replication/leader_links.h"
#include "client/rpc/frame_codec.h"
#include "client/rpc/transfer_time.h"
#include "client/serving/peer_memory_usage.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

constexpr char kFollowMethod[] = "/barnabas.internal.v1.Replication/Follow";
constexpr absl::Duration kSocketTimeout = absl::Seconds(1);

// Each event may destroy the object, so passing it on is the last step.
class FollowCall final : public rpc::ByteStream, private rpc::ByteStreamEvents {
 public:
  FollowCall(rpc::ChannelPool* channels, PeerSockets* sockets,
             const std::string& endpoint, std::shared_ptr<env::EventLoop> loop,
             rpc::ByteStreamEvents* events,
             std::shared_ptr<rpc::ByteStreamTap> tap)
      : endpoint_(endpoint),
        sockets_(sockets),
        loop_(std::move(loop)),
        events_(events),
        tap_(std::move(tap)),
        call_(Open(channels->Get(endpoint), kFollowMethod, loop_, this, tap_)) {
  }
  ~FollowCall() override { loop_->Cancel(timer_); }

  void Write(grpc::ByteBuffer message) override {
    if (path_ == Path::kSocket) return socket_->Write(message);
    if (rpc::NeedsAnnouncement(message.Length())) {
      internal::v1::FollowRequest announcement;
      announcement.set_next_bytes(message.Length());
      call_->Write(rpc::WriteMessage(announcement));
    }
    call_->Write(message);
  }
  void CloseWrites() override { call_->CloseWrites(); }
  void Cancel() override { call_->Cancel(); }
  void AllowDirectEvents(bool allowed) override {
    call_->AllowDirectEvents(allowed);
  }
  size_t pending_writes() const override {
    return path_ == Path::kSocket ? socket_->pending_writes()
                                  : call_->pending_writes();
  }

 private:
  enum class Path { kOpening, kConnecting, kSocket, kCall };

  class SocketSide final : public rpc::ByteStreamEvents {
   public:
    explicit SocketSide(FollowCall* owner) : owner_(*owner) {}

    void OnMessage(grpc::ByteBuffer message) override {
      if (owner_.path_ == Path::kConnecting) return owner_.Use(Path::kSocket);
      owner_.events_->OnMessage(message);
    }
    void OnWritten() override { owner_.events_->OnWritten(); }
    void OnClosed(const absl::Status& status) override {
      if (owner_.path_ == Path::kConnecting) return owner_.StayInCall(status);
      // If the leader had a reason, the status of the call names it.
      owner_.socket_error_ = status;
      owner_.call_->CloseWrites();
    }

   private:
    FollowCall& owner_;
  };

  void OnMessage(grpc::ByteBuffer message) override {
    internal::v1::FollowResponse response;
    if (path_ != Path::kOpening || !rpc::ReadMessage(message, &response).ok() ||
        !response.has_ready()) {
      return events_->OnMessage(message);
    }
    ready_ = message;
    const std::string& ticket = response.ready().socket_ticket();
    if (ticket.empty()) return Use(Path::kCall);
    absl::StatusOr<std::unique_ptr<MessageSocket>> socket = sockets_->Connect(
        endpoint_, rpc::PlainPeer(call_->peer()), ticket, &socket_side_, tap_);
    if (!socket.ok()) return StayInCall(socket.status());
    socket_ = *std::move(socket);
    path_ = Path::kConnecting;
    timer_ = loop_->After(kSocketTimeout, [this] {
      StayInCall(MakeError(ErrorCode::kRequestTimedOut,
                           "it got no answer within a second"));
    });
  }
  void OnWritten() override { events_->OnWritten(); }
  void OnClosed(const absl::Status& status) override {
    loop_->Cancel(timer_);
    socket_ = nullptr;
    path_ = Path::kCall;
    const absl::Status why = status.ok() ? socket_error_ : status;
    events_->OnClosed(why);
  }

  void StayInCall(const absl::Status& why) {
    LOG(WARNING) << "Records from " << endpoint_ << " are copied with gRPC, "
                 << "which needs more processor time, because a plain TCP "
                 << "connection to that port failed: " << why.message();
    socket_ = nullptr;
    Use(Path::kCall);
  }
  void Use(Path path) {
    loop_->Cancel(timer_);
    path_ = path;
    if (path == Path::kSocket) WatchSocket();
    events_->OnMessage(ready_);
  }
  // While this broker cannot serve its socket, neither end counts as silent.
  void WatchSocket() {
    const bool blocked = socket_->WasBlocked();
    if (socket_->TakeProgress() || blocked) tap_->OnProgress();
    if (blocked && call_->pending_writes() == 0) {
      internal::v1::FollowRequest request;
      request.mutable_heartbeat();
      call_->Write(rpc::WriteMessage(request));
    }
    timer_ = loop_->After(LeaderLinks::kHeartbeat, [this] { WatchSocket(); });
  }

  const std::string endpoint_;
  PeerSockets* const sockets_;
  const std::shared_ptr<env::EventLoop> loop_;
  rpc::ByteStreamEvents* const events_;
  const std::shared_ptr<rpc::ByteStreamTap> tap_;

  Path path_ = Path::kOpening;
  grpc::ByteBuffer ready_;
  env::TimerId timer_ = 0;
  absl::Status socket_error_;
  SocketSide socket_side_{this};
  const std::unique_ptr<rpc::ByteStream> call_;
  std::unique_ptr<MessageSocket> socket_;
};

}  // namespace

std::unique_ptr<rpc::ByteStream> OpenFollowCall(
    rpc::ChannelPool* channels, PeerSockets* sockets,
    const std::string& endpoint, std::shared_ptr<env::EventLoop> loop,
    rpc::ByteStreamEvents* events, std::shared_ptr<rpc::ByteStreamTap> tap) {
  return std::make_unique<FollowCall>(channels, sockets, endpoint,
                                      std::move(loop), events, std::move(tap));
}

}  // namespace barnabas::broker
