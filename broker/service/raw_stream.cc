#include "broker/service/raw_stream.h"

#include <utility>

#include "client/rpc/status_bridge.h"
#include "proto/types/error.h"
#include "storage/env/memory.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kMemoryRetry = absl::Milliseconds(20);

// The size of the unparsed messages that wait in all streams of the process.
std::atomic<int64_t> waiting_message_bytes = 0;

}  // namespace

void RawStream::Begin() {
  self_ = shared_from_this();
  streams_->Add(self_);
  // An idle client waits for these headers before it sends anything.
  StartSendInitialMetadata();
  StartRead(&incoming_);
}

void RawStream::OnReadDone(bool ok) {
  if (!ok) {
    OnHalfClose();
    return;
  }
  const absl::StatusOr<int64_t> bytes =
      rpc::MemoryForMessage(*grpc_call_, incoming_);
  if (!bytes.ok()) return Deliver(bytes.status());
  absl::StatusOr<rpc::Reservation> reserved =
      rpc::ReserveForCall(*grpc_call_, *bytes);
  if (CodeOf(reserved.status()) == ErrorCode::kOverloaded && TryBeginWait())
    return ReserveLater(*bytes);
  Deliver(std::move(reserved));
}

bool RawStream::TryBeginWait() {
  if (retries_ == nullptr) return false;
  static const int64_t kWaitingBytesMax = env::MemoryLimitBytes() / 8;
  const auto length = static_cast<int64_t>(incoming_.Length());
  Hold(length);
  awaits_memory_ = true;
  if ((waiting_message_bytes += length) <= kWaitingBytesMax) return true;
  EndWait();
  return false;
}

void RawStream::EndWait() {
  const auto length = static_cast<int64_t>(incoming_.Length());
  Hold(-length);
  waiting_message_bytes -= length;
  awaits_memory_ = false;
}

void RawStream::ReserveLater(int64_t bytes) {
  retries_->After(kMemoryRetry, [this, self = shared_from_this(), bytes] {
    // The call exists while this lock keeps the stream from ending.
    absl::ReleasableMutexLock lock(&mutex_);
    if (ending_ || broken_) {
      lock.Release();
      EndWait();
      return incoming_.Clear();
    }
    absl::StatusOr<rpc::Reservation> reserved =
        rpc::ReserveForCall(*grpc_call_, bytes);
    lock.Release();
    if (!reserved.ok()) return ReserveLater(bytes);
    EndWait();
    Deliver(std::move(reserved));
  });
}

void RawStream::Deliver(absl::StatusOr<rpc::Reservation> reserved) {
  if (!reserved.ok()) {
    incoming_.Clear();
    return OnRefused(reserved.status());
  }
  reservation_ = *std::move(reserved);
  OnMessage(incoming_);
}

void RawStream::ReadNext() {
  // gRPC frees the call after Finish, which another thread may call. Finish is
  // called after `finished_` is set, so a read that starts with this lock held
  // comes first.
  absl::MutexLock lock(&mutex_);
  if (finished_) return;
  incoming_.Clear();
  reservation_ = nullptr;
  StartRead(&incoming_);
}

void RawStream::Enqueue(grpc::ByteBuffer message) {
  const auto bytes = static_cast<int64_t>(message.Length());
  Hold(bytes);
  absl::MutexLock lock(&queue_mutex_);
  queued_bytes_ += bytes;
  queued_.emplace_back().Swap(&message);
}

RawStream::Backlog RawStream::backlog() const {
  absl::MutexLock lock(&queue_mutex_);
  return {queued_.size(), queued_bytes_};
}

bool RawStream::NextMessage(grpc::ByteBuffer* message) {
  Backlog before;
  {
    absl::MutexLock lock(&queue_mutex_);
    if (queued_.empty()) return false;
    before = {queued_.size(), queued_bytes_};
    message->Swap(&queued_.front());
    queued_.pop_front();
    queued_bytes_ -= static_cast<int64_t>(message->Length());
  }
  Hold(-static_cast<int64_t>(message->Length()));
  OnDequeued(before);
  return true;
}

void RawStream::WriteNext() {
  {
    absl::MutexLock lock(&mutex_);
    if (finished_) return;
    if (writing_) {
      write_again_ = true;
      return;
    }
    writing_ = true;
  }
  WriteOn();
}

void RawStream::WriteOn() {
  while (true) {
    bool broken = false;
    {
      absl::MutexLock lock(&mutex_);
      write_again_ = false;
      broken = broken_;
    }
    Hold(-static_cast<int64_t>(outgoing_.Length()));
    outgoing_.Clear();
    if (!broken && NextMessage(&outgoing_)) {
      Hold(static_cast<int64_t>(outgoing_.Length()));
      grpc::WriteOptions options;
      if (HasNextMessage()) options.set_buffer_hint();
      StartWrite(&outgoing_, options);
      return;
    }
    absl::Status status;
    {
      absl::MutexLock lock(&mutex_);
      if (write_again_ && !broken_) continue;
      writing_ = false;
      if (!ending_ || finished_) return;
      finished_ = true;
      status = status_;
    }
    const grpc::Status sent = rpc::ToGrpc(status);
    record_.set_code(sent.error_code());
    call_.AddTrailers(sent);
    Finish(sent);
    return;
  }
}

void RawStream::OnWriteDone(bool ok) {
  if (!ok) {
    absl::MutexLock lock(&mutex_);
    broken_ = true;
  }
  WriteOn();
}

void RawStream::End(const absl::Status& status) {
  {
    absl::MutexLock lock(&mutex_);
    if (!ending_) status_ = status;
    ending_ = true;
  }
  WriteNext();
}

void RawStream::OnCancel() {
  {
    absl::MutexLock lock(&mutex_);
    broken_ = true;
  }
  OnStreamClosed();
  End(absl::CancelledError("the caller is gone"));
}

void RawStream::OnDone() {
  call_.OnCallDone();
  OnStreamClosed();
  streams_->Remove(this);
  // May destroy this object.
  std::shared_ptr<RawStream> self = std::move(self_);
}

}  // namespace barnabas::broker
