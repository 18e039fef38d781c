#include "client/rpc/byte_stream.h"

#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/support/client_callback.h>
#include <grpcpp/support/sync_stream.h>

#include <atomic>
#include <deque>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/rpc/channel_pool.h"
#include "client/rpc/status_bridge.h"

namespace barnabas::rpc {
namespace {

// gRPC returns different codes for a connection that broke. A status from the
// server would have details, so these are converted to UNAVAILABLE.
absl::Status ClosingStatus(const grpc::Status& status) {
  const bool broke = status.error_code() == grpc::StatusCode::INTERNAL ||
                     status.error_code() == grpc::StatusCode::UNKNOWN;
  if (broke && status.error_details().empty()) {
    return absl::Status(absl::StatusCode::kUnavailable, status.error_message());
  }
  return FromGrpc(status);
}

// The state of a stream on the loop. The reactor only posts tasks to it.
struct LoopSide {
  // Null after the owner was destroyed.
  ByteStreamEvents* events = nullptr;
  size_t pending_writes = 0;
};

// Exists from Open until gRPC has finished. A read is always in progress until
// one fails, so the call cannot end and the reactor is not destroyed before
// OnReadDone(false) has taken the lock.
class Reactor final
    : public grpc::ClientBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
 public:
  Reactor(std::shared_ptr<grpc::Channel> channel,
          std::shared_ptr<env::EventLoop> loop,
          std::shared_ptr<LoopSide> loop_side,
          std::shared_ptr<ByteStreamTap> tap)
      : stub_(std::move(channel)),
        loop_(std::move(loop)),
        loop_side_(std::move(loop_side)),
        tap_(std::move(tap)) {}

  void Start(const std::string& method,
             const absl::StatusOr<CallHeader>& header,
             std::shared_ptr<Reactor> self) {
    header_status_ = header.status();
    if (header.ok()) {
      header->AddTo(&context_);
    } else {
      context_.TryCancel();
    }
    self_ = std::move(self);
    stub_.PrepareBidiStreamingCall(&context_, method, grpc::StubOptions(),
                                   this);
    StartRead(&incoming_);
    StartCall();
  }

  void Write(grpc::ByteBuffer message) {
    absl::MutexLock lock(&mutex_);
    if (ended_ || closing_) return loop_->PostAlways(Written());
    queue_.push_back(std::move(message));
    if (queue_.size() == 1) StartWrite(&queue_.front());
  }

  void CloseWrites() {
    absl::MutexLock lock(&mutex_);
    if (ended_ || closing_) return;
    closing_ = true;
    if (queue_.empty()) StartWritesDone();
  }

  void Cancel() { context_.TryCancel(); }
  std::string peer() const { return context_.peer(); }

  void AllowDirectEvents(bool allowed) { direct_ = allowed; }

  void OnReadDone(bool ok) override {
    if (!ok) {
      absl::MutexLock lock(&mutex_);
      ended_ = true;
      return;
    }
    grpc::ByteBuffer message;
    message.Swap(&incoming_);
    if (tap_ == nullptr || !tap_->Take(&message)) {
      Deliver([side = loop_side_, message = std::move(message)]() mutable {
        if (side->events != nullptr) {
          side->events->OnMessage(std::move(message));
        }
      });
    }
    StartRead(&incoming_);
  }

  void OnWriteDone(bool ok) override {
    WriteNext(ok);
    Deliver(Written());
  }

  void OnDone(const grpc::Status& status) override {
    loop_->PostAlways([side = loop_side_, why = header_status_.ok()
                                                    ? ClosingStatus(status)
                                                    : header_status_] {
      if (side->events != nullptr) side->events->OnClosed(why);
    });
    // May destroy this object.
    const std::shared_ptr<Reactor> self = std::move(self_);
  }

 private:
  void WriteNext(bool ok) {
    grpc::ByteBuffer written;
    absl::MutexLock lock(&mutex_);
    written.Swap(&queue_.front());
    queue_.pop_front();
    if (ended_ || !ok) {
      for (; !queue_.empty(); queue_.pop_front()) loop_->PostAlways(Written());
      ended_ = true;
      return;
    }
    if (!queue_.empty()) {
      StartWrite(&queue_.front());
    } else if (closing_) {
      StartWritesDone();
    }
  }

  // The caller holds no lock.
  void Deliver(env::Task event) {
    if (!direct_ || !loop_->RunNow(event)) loop_->PostAlways(std::move(event));
  }

  env::Task Written() const {
    return [side = loop_side_] {
      --side->pending_writes;
      if (side->events != nullptr) side->events->OnWritten();
    };
  }

  grpc::TemplatedGenericStub<grpc::ByteBuffer, grpc::ByteBuffer> stub_;
  const std::shared_ptr<env::EventLoop> loop_;
  const std::shared_ptr<LoopSide> loop_side_;
  const std::shared_ptr<ByteStreamTap> tap_;
  grpc::ClientContext context_;
  absl::Status header_status_;
  std::shared_ptr<Reactor> self_;
  grpc::ByteBuffer incoming_;
  std::atomic<bool> direct_ = false;

  absl::Mutex mutex_;
  // The first one is being written.
  std::deque<grpc::ByteBuffer> queue_ ABSL_GUARDED_BY(mutex_);
  // No more writes are accepted. Half-close when the queue is empty.
  bool closing_ ABSL_GUARDED_BY(mutex_) = false;
  // A read or write failed, so the call is ending.
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
};

class ReactorStream final : public ByteStream {
 public:
  ReactorStream(std::shared_ptr<Reactor> reactor,
                std::shared_ptr<LoopSide> loop_side)
      : reactor_(std::move(reactor)), loop_side_(std::move(loop_side)) {}

  ~ReactorStream() override {
    loop_side_->events = nullptr;
    reactor_->Cancel();
  }

  void Write(grpc::ByteBuffer message) override {
    ++loop_side_->pending_writes;
    reactor_->Write(std::move(message));
  }
  void CloseWrites() override { reactor_->CloseWrites(); }
  void Cancel() override { reactor_->Cancel(); }
  void AllowDirectEvents(bool allowed) override {
    reactor_->AllowDirectEvents(allowed);
  }
  size_t pending_writes() const override { return loop_side_->pending_writes; }
  std::string peer() const override { return reactor_->peer(); }

 private:
  const std::shared_ptr<Reactor> reactor_;
  const std::shared_ptr<LoopSide> loop_side_;
};

std::unique_ptr<ByteStream> StartStream(
    std::shared_ptr<grpc::Channel> channel,
    const absl::StatusOr<CallHeader>& header, const std::string& method,
    std::shared_ptr<env::EventLoop> loop, ByteStreamEvents* events,
    std::shared_ptr<ByteStreamTap> tap) {
  auto loop_side = std::make_shared<LoopSide>();
  loop_side->events = events;
  auto reactor = std::make_shared<Reactor>(std::move(channel), std::move(loop),
                                           loop_side, std::move(tap));
  reactor->Start(method, header, reactor);
  return std::make_unique<ReactorStream>(std::move(reactor),
                                         std::move(loop_side));
}

}  // namespace

std::unique_ptr<ByteStream> ByteStream::Open(
    std::shared_ptr<grpc::Channel> channel, const std::string& method,
    std::shared_ptr<env::EventLoop> loop, ByteStreamEvents* events,
    std::shared_ptr<ByteStreamTap> tap) {
  return StartStream(std::move(channel), CallHeader(), method, std::move(loop),
                     events, std::move(tap));
}

std::unique_ptr<ByteStream> ByteStream::Open(
    ChannelPool& channels, const std::string& endpoint,
    const std::string& method, std::shared_ptr<env::EventLoop> loop,
    ByteStreamEvents* events, std::shared_ptr<ByteStreamTap> tap) {
  return StartStream(channels.Get(endpoint), channels.HeaderFor(endpoint),
                     method, std::move(loop), events, std::move(tap));
}

}  // namespace barnabas::rpc
