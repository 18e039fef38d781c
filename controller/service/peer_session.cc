#include "controller/service/peer_session.h"

#include <utility>

#include "client/rpc/status_bridge.h"
#include "client/rpc/transfer_time.h"
#include "controller/service/peer_link.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::controller {

void PeerSession::Begin() {
  self_ = shared_from_this();
  Post([this] {
    heard_ = deps_.loop->clock().Monotonic();
    WriteHeartbeat();
  });
  writer_.Read(&incoming_);
}

void PeerSession::OnReadDone(bool ok) {
  if (ok) return Post([this] { Take(); });
  Post([this] { Closed(); });
  writer_.Finish(grpc::Status::OK);
}

void PeerSession::OnCancel() {
  Post([this] { Closed(); });
  writer_.Finish(grpc::Status::CANCELLED);
}

void PeerSession::OnDone() {
  Post([this] { Closed(); });
  // May destroy this object.
  const std::shared_ptr<PeerSession> self = std::move(self_);
}

bool PeerSession::Send(internal::v1::PeerFrame frame) {
  if (ended_ || writer_.queued() >= kQueuedMax) return false;
  Write(std::move(frame));
  return true;
}

void PeerSession::Write(internal::v1::PeerFrame frame) {
  internal::v1::PeerResponse response;
  if (const size_t bytes = frame.ByteSizeLong();
      rpc::NeedsAnnouncement(bytes)) {
    response.mutable_frame()->set_next_bytes(bytes);
    writer_.Write(response);
  }
  *response.mutable_frame() = std::move(frame);
  writer_.Write(std::move(response));
}

void PeerSession::End(const absl::Status& status) {
  ended_ = true;
  writer_.Finish(rpc::ToGrpc(status));
}

// Handles a received frame. Runs on the loop.
void PeerSession::Take() {
  heard_ = deps_.loop->clock().Monotonic();
  if (ended_) return;
  const absl::Status status = Dispatch();
  if (!status.ok()) return End(status);
  writer_.Read(&incoming_);
}

absl::Status PeerSession::Dispatch() {
  switch (incoming_.frame().frame_case()) {
    case internal::v1::PeerFrame::kHello:
      return OnHello();
    case internal::v1::PeerFrame::kMessage:
      if (!peer_.has_value()) {
        return MakeError(ErrorCode::kProtocolError,
                         "a controller sent a message before its hello");
      }
      deps_.events->OnSessionMessage(*peer_, incoming_.frame().message());
      return absl::OkStatus();
    case internal::v1::PeerFrame::kNextBytes:
      if (peer_.has_value())
        heard_ += rpc::TransferTimeMax(incoming_.frame().next_bytes());
      break;
    case internal::v1::PeerFrame::kPing:
    case internal::v1::PeerFrame::FRAME_NOT_SET:
      break;
  }
  return absl::OkStatus();
}

absl::Status PeerSession::OnHello() {
  if (peer_.has_value()) {
    return MakeError(ErrorCode::kProtocolError,
                     "a controller sent two hellos on a stream");
  }
  const internal::v1::PeerHello& hello = incoming_.frame().hello();
  RETURN_IF_ERROR(caller_.CheckIsNode(hello.from().node_id()));
  if (const std::optional<Uuid> other = OtherDirectoryIn(deps_.self, hello)) {
    deps_.events->OnOtherDirectoryExpected(*other);
  }
  ASSIGN_OR_RETURN(peer_, CheckHello(deps_.self, hello));
  RETURN_IF_ERROR(deps_.events->OnSessionOpened(shared_from_this()));
  Write(HelloTo(deps_.self, *peer_));
  // The peer must know this position before it starts an election.
  WritePing();
  return absl::OkStatus();
}

void PeerSession::WritePing() {
  internal::v1::PeerFrame frame;
  frame.mutable_ping()->set_certificate_fault(
      deps_.certificate_fault == nullptr ? "" : deps_.certificate_fault());
  if (peer_.has_value()) deps_.events->FillPing(*frame.mutable_ping());
  Write(std::move(frame));
}

void PeerSession::WriteHeartbeat() {
  if (closed_ || ended_) return;
  const absl::Duration now = deps_.loop->clock().Monotonic();
  if (now - heard_ > PeerLink::kSilenceMax) {
    return End(MakeError(ErrorCode::kRequestTimedOut,
                         "the controller at the other end does not respond",
                         "reconnect"));
  }
  if (writer_.queued() < kQueuedMax) WritePing();
  // A weak pointer, because gRPC determines the lifetime of a session.
  deps_.loop->After(PeerLink::kPing, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->WriteHeartbeat();
  });
}

void PeerSession::Closed() {
  ended_ = true;
  if (std::exchange(closed_, true)) return;
  deps_.events->OnSessionClosed(shared_from_this());
}

}  // namespace barnabas::controller
