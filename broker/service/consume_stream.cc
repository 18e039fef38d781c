#include "broker/service/consume_stream.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/authentication/authenticator.h"
#include "broker/relay/relayed_consumer.h"
#include "broker/requests/listener_addresses.h"
#include "broker/requests/topic_lookup.h"
#include "broker/service/grpc_call.h"
#include "broker/service/raw_stream.h"
#include "client/rpc/frame_codec.h"
#include "metadata/image/features.h"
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
      : RawStream(context->streams, context->held, calls, call,
                  context->reading->At(0)),
        context_(context),
        caller_(rpc::CallerOf(*call)),
        timers_(context->reading->At(0)) {}

  void Start(Relay* relay, WriteOutputs write) {
    const image::ClusterImage image = context_->table->image();
    if (image::HasAccessRules(image)) relay->UsePeerListeners();
    absl::Status refusal = CheckStarted(image);
    {
      // A relay that stops may call Close at once, which must wait for Begin.
      absl::MutexLock lock(&start_mutex_);
      const auto added = refusal.ok()
                             ? relay->Add(caller_, Self(), std::move(write))
                             : refusal;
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

  int64_t OutputRate() const override {
    return AllowanceOf(*context_, caller_, access::QuotaKind::kProducerBytes)
        .per_second;
  }

  void ReadRequest() override { ReadNext(); }
  Memory RequestMemory() const override {
    return {reservation(), reservation() != nullptr && reservation()->scarce};
  }
  bool AwaitsMemory() const override { return awaits_memory(); }

  void Close(const absl::Status& why) override {
    const absl::Status status = ForCaller(*context_, why);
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
    if (!request.has_renew()) return consumer->OnRequest(std::move(request));
    if (context_->authenticator == nullptr)
      return consumer->OnRequest(MakeError(ErrorCode::kUnauthenticated,
                                           "this listener accepts no tokens",
                                           "send no `renew`"));
    context_->authenticator->Authenticate(
        "Bearer " + request.renew().token(), caller_.host,
        [self = Self()](const absl::StatusOr<access::Login>& login) {
          self->OnRenewed(login);
        });
  }

  void OnRefused(const absl::Status& why) override {
    if (const auto consumer = consumer_.lock()) consumer->OnRequest(why);
  }

  void OnRenewed(const absl::StatusOr<access::Login>& login) {
    absl::Status status =
        login.ok() ? access::CheckBinding(*login, caller_) : login.status();
    if (status.ok() && login->principal != caller_.principal) {
      status = MakeError(ErrorCode::kUnauthenticated,
                         "the new token names another principal",
                         "open a new stream for it");
    }
    context_->recorder->OnLogin(caller_, status);
    if (status.ok() &&
        !std::is_permutation(login->groups.begin(), login->groups.end(),
                             caller_.groups.begin(), caller_.groups.end())) {
      status = MakeError(ErrorCode::kCredentialsExpired,
                         "the new token has other groups",
                         "open a new stream with it");
    }
    const auto consumer = consumer_.lock();
    if (consumer == nullptr) return;
    if (!status.ok()) return consumer->OnRequest(status);
    SetValidity(login->validity);
    v1::ConsumeRequest checked;
    checked.mutable_renew();
    consumer->OnRequest(checked);
  }

  void OnExpired(const absl::Status& why) override {
    if (const auto consumer = consumer_.lock()) consumer->GoAway(why);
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

  const ServiceContext* const context_;
  const access::Caller caller_;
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
  stream->Start(relay, std::move(write));
  return stream.get();
}

}  // namespace barnabas::broker
