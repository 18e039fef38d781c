#include "broker/service/consume_stream.h"

#include <memory>
#include <utility>

#include "broker/relay/relayed_consumer.h"
#include "broker/service/grpc_call.h"
#include "broker/service/raw_stream.h"
#include "client/rpc/frame_codec.h"
#include "proto/types/error_proto.h"
#include "proto/types/units.h"

namespace barnabas::broker {
namespace {

// Limits of the responses that wait to be written.
constexpr int64_t kQueuedBytesMax = 256 * kKiB;
constexpr size_t kQueuedResponsesMax = 16 * 1024;
// The time for a client to read the last responses.
constexpr absl::Duration kClosePatience = absl::Seconds(30);

class ConsumeStream final : public RawStream, public RelayClient {
 public:
  ConsumeStream(const ServiceContext* context, rpc::CallSeries* calls,
                grpc::CallbackServerContext* call)
      : RawStream(context->streams, context->held, calls, call),
        timers_(context->reading->At(0)) {}

  void Start(Relay* relay, const access::Caller& caller, WriteOutputs write) {
    absl::Status refusal;
    {
      // A relay that stops may call Close at once, which must wait for Begin.
      absl::MutexLock lock(&start_mutex_);
      const auto added = relay->Add(caller, Self(), std::move(write));
      refusal = added.status();
      if (added.ok()) consumer_ = *added;
      Begin();
    }
    if (!refusal.ok()) return Close(refusal);
    if (const auto consumer = consumer_.lock()) consumer->Wake();
  }

  void Send(const v1::ConsumeResponse& response) override {
    Enqueue(rpc::WriteMessage(response));
    WriteNext();
  }

  bool IsCongested() const override { return IsLarge(backlog()); }
  bool IsFull() const override {
    return backlog().messages >= kQueuedResponsesMax;
  }

  void ReadRequest() override { ReadNext(); }

  void Close(const absl::Status& status) override {
    absl::MutexLock lock(&start_mutex_);
    if (!status.ok()) {
      v1::ConsumeResponse response;
      *response.mutable_failed() = ToProto(status);
      Send(response);
    }
    End(status);
    timers_->After(kClosePatience, [weak = std::weak_ptr(Self())] {
      if (const auto self = weak.lock()) self->Abort();
    });
  }

 private:
  std::shared_ptr<ConsumeStream> Self() {
    return std::static_pointer_cast<ConsumeStream>(shared_from_this());
  }

  void OnMessage(const grpc::ByteBuffer& message) override {
    const auto consumer = consumer_.lock();
    if (consumer == nullptr) return;
    v1::ConsumeRequest request;
    const absl::Status read = rpc::ReadMessage(message, &request);
    if (!read.ok()) return consumer->OnRequest(read);
    consumer->OnRequest(std::move(request));
  }

  void OnHalfClose() override { OnStreamClosed(); }

  void OnStreamClosed() override {
    if (const auto consumer = consumer_.lock()) consumer->OnRequestsEnded();
  }

  // Relay::Stop has closed the stream before.
  void GoAway() override {}

  void OnDequeued(const Backlog& before) override {
    if (!IsLarge(before)) return;
    if (const auto consumer = consumer_.lock()) consumer->Wake();
  }

  static bool IsLarge(const Backlog& queued) {
    return queued.bytes >= kQueuedBytesMax ||
           queued.messages >= kQueuedResponsesMax;
  }

  env::EventLoop* const timers_;
  // Set before Begin.
  std::weak_ptr<RelayedConsumer> consumer_;

  // Taken before all other locks.
  absl::Mutex start_mutex_;
};

}  // namespace

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartConsume(
    const ServiceContext* context, Relay* relay,
    grpc::CallbackServerContext* call) {
  return StartProcess(context, relay, context->metrics->consume_streams(), call,
                      nullptr);
}

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartProcess(
    const ServiceContext* context, Relay* relay, rpc::CallSeries* calls,
    grpc::CallbackServerContext* call, WriteOutputs write) {
  const auto stream = std::make_shared<ConsumeStream>(context, calls, call);
  stream->Start(relay, CallerOf(*context, *call), std::move(write));
  return stream.get();
}

}  // namespace barnabas::broker
