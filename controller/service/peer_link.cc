#include "controller/service/peer_link.h"

#include <glog/logging.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/rpc/frame_codec.h"
#include "client/rpc/transfer_time.h"
#include "proto/types/backoff.h"
#include "proto/types/error.h"
#include "proto/types/host_port.h"
#include "proto/types/status_macros.h"

namespace barnabas::controller {
namespace {

constexpr char kMethod[] = "/barnabas.internal.v1.Quorum/Peer";
// ReconnectNow leaves a younger attempt alone, so that two controllers do not
// restart each other's attempts.
constexpr absl::Duration kDialPatience = absl::Milliseconds(300);

}  // namespace

PeerLink::PeerLink(const Deps& deps, const raft::Voter& peer)
    : deps_(deps), peer_(peer), endpoint_(JoinHostPort(peer.host, peer.port)) {
  Dial();
}

PeerLink::~PeerLink() {
  CancelTimers();
  stream_ = nullptr;
}

void PeerLink::CancelTimers() {
  for (env::TimerId* timer : {&heartbeat_timer_, &retry_timer_}) {
    if (*timer != 0) deps_.loop->Cancel(*timer);
    *timer = 0;
  }
}

void PeerLink::Dial() {
  heard_ = deps_.loop->clock().Monotonic();
  stream_ = rpc::ByteStream::Open(deps_.channels->Get(endpoint_), kMethod,
                                  deps_.loop, this);
  Write(HelloTo(deps_.self, peer_.key));
  last_sent_ = heard_;
  heartbeat_timer_ = deps_.loop->After(kPing, [this] { WriteHeartbeat(); });
}

void PeerLink::ReconnectNow() {
  if (connected_) return;
  // An older attempt may wait for an address that the peer no longer has.
  const bool dialling = retry_timer_ == 0;
  if (dialling && deps_.loop->clock().Monotonic() - heard_ < kDialPatience) {
    return;
  }
  CancelTimers();
  attempt_ = 0;
  // The channel may be in its own backoff.
  deps_.channels->Forget(endpoint_);
  Dial();
}

void PeerLink::WriteHeartbeat() {
  const absl::Duration now = deps_.loop->clock().Monotonic();
  if (now - heard_ > kSilenceMax) {
    heartbeat_timer_ = 0;
    // OnClosed is called next.
    return stream_->Cancel();
  }
  heartbeat_timer_ = deps_.loop->After(kPing, [this] { WriteHeartbeat(); });
  if (!connected_ || now - last_sent_ < kPing) return;
  internal::v1::PeerFrame frame;
  frame.mutable_ping();
  Send(frame);
}

bool PeerLink::Send(const internal::v1::PeerFrame& frame) {
  if (!connected_ || stream_->pending_writes() >= kPendingMax) return false;
  Write(frame);
  last_sent_ = deps_.loop->clock().Monotonic();
  return true;
}

void PeerLink::Write(internal::v1::PeerFrame frame) {
  internal::v1::PeerRequest request;
  if (const size_t bytes = frame.ByteSizeLong();
      rpc::NeedsAnnouncement(bytes)) {
    request.mutable_frame()->set_next_bytes(bytes);
    stream_->Write(rpc::WriteMessage(request));
  }
  *request.mutable_frame() = std::move(frame);
  stream_->Write(rpc::WriteMessage(request));
}

void PeerLink::OnMessage(grpc::ByteBuffer message) {
  heard_ = deps_.loop->clock().Monotonic();
  internal::v1::PeerResponse response;
  absl::Status status = rpc::ReadMessage(message, &response);
  if (status.ok()) status = Take(response.frame());
  if (status.ok()) return;
  LogFailure(status);
  stream_->Cancel();
}

absl::Status PeerLink::Take(const internal::v1::PeerFrame& frame) {
  switch (frame.frame_case()) {
    case internal::v1::PeerFrame::kHello:
      return OnHello(frame.hello());
    case internal::v1::PeerFrame::kMessage:
      if (!connected_) {
        return MakeError(ErrorCode::kProtocolError,
                         "a controller sent a message before its hello");
      }
      deps_.events->OnLinkMessage(peer_.key, frame.message());
      return absl::OkStatus();
    case internal::v1::PeerFrame::kNextBytes:
      heard_ += rpc::TransferTimeMax(frame.next_bytes());
      break;
    case internal::v1::PeerFrame::kPing:
      certificate_fault_ = frame.ping().certificate_fault();
      if (connected_) deps_.events->OnLinkPing(peer_.key, frame.ping());
      break;
    case internal::v1::PeerFrame::FRAME_NOT_SET:
      break;
  }
  return absl::OkStatus();
}

absl::Status PeerLink::OnHello(const internal::v1::PeerHello& hello) {
  ASSIGN_OR_RETURN(const raft::ReplicaKey from, CheckHello(deps_.self, hello));
  if (from != peer_.key) {
    return MakeError(
        ErrorCode::kWrongIdentity,
        absl::StrCat("controller ", from.id.value(), " with directory ",
                     from.directory.ToString(), " responds at ", endpoint_),
        "barnabas quorum describe");
  }
  features_ = image::RangesFrom(hello.features());
  connected_ = true;
  attempt_ = 0;
  last_error_.clear();
  LOG(INFO) << "Connected to controller " << peer_.key.id << " at " << endpoint_
            << ".";
  return absl::OkStatus();
}

void PeerLink::LogFailure(const absl::Status& status) {
  const std::string text(status.message());
  if (text == last_error_) return;
  last_error_ = text;
  LOG(WARNING) << "Controller " << peer_.key.id << " at " << endpoint_
               << " cannot be reached: " << text;
}

void PeerLink::OnClosed(const absl::Status& closed) {
  CancelTimers();
  certificate_fault_.clear();
  const bool was_connected = std::exchange(connected_, false);
  LogFailure(closed.ok() ? MakeError(ErrorCode::kControllerNotAvailable,
                                     "it ended the stream")
                         : closed);
  const absl::Duration delay =
      BackoffDelay(BackoffRange(), attempt_++, deps_.seed);
  retry_timer_ = deps_.loop->After(delay, [this] {
    retry_timer_ = 0;
    Dial();
  });
  // Last, because the owner may destroy this object.
  if (was_connected) deps_.events->OnLinkBroken(peer_);
}

}  // namespace barnabas::controller
