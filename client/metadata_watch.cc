#include "client/metadata_watch.h"

#include <grpcpp/client_context.h>
#include <grpcpp/support/client_callback.h>

#include <utility>

#include "barnabas/v1/discovery.grpc.pb.h"
#include "client/rpc/status_bridge.h"
#include "proto/types/error.h"

namespace barnabas::client {
namespace {

// A stream that ends sooner was refused. An immediate refresh would only open
// the next one.
constexpr absl::Duration kLived = absl::Seconds(1);

bool IsHeartbeat(const v1::WatchMetadataResponse& response) {
  return !response.snapshot() && response.brokers().empty() &&
         response.topics().empty() && response.removed_brokers().empty() &&
         response.removed_topics().empty();
}

}  // namespace

// Keeps itself alive until gRPC has finished. `watch_` is accessed on the loop
// only.
class MetadataWatch::Call final
    : public grpc::ClientReadReactor<v1::WatchMetadataResponse>,
      public std::enable_shared_from_this<MetadataWatch::Call> {
 public:
  Call(MetadataWatch* watch, std::shared_ptr<env::EventLoop> loop,
       std::shared_ptr<grpc::Channel> channel)
      : loop_(std::move(loop)),
        stub_(v1::Discovery::NewStub(std::move(channel))),
        watch_(watch) {}

  void Begin(v1::WatchMetadataRequest request, const rpc::CallHeader& header) {
    header.AddTo(&context_);
    self_ = shared_from_this();
    request_ = std::move(request);
    stub_->async()->WatchMetadata(&context_, &request_, this);
    StartRead(&response_);
    StartCall();
  }

  // Ends the call. Nothing is reported after this.
  void Leave() {
    watch_ = nullptr;
    context_.TryCancel();
  }

  void OnReadDone(bool ok) override {
    if (!ok) return;
    loop_->PostAlways(
        [self = shared_from_this(), is_heartbeat = IsHeartbeat(response_)] {
          if (self->watch_ == nullptr) return;
          self->watch_->OnMessageReceived(self.get(), is_heartbeat);
        });
    StartRead(&response_);
  }

  void OnDone(const grpc::Status& status) override {
    const bool expired =
        CodeOf(rpc::FromGrpc(status)) == ErrorCode::kCredentialsExpired;
    loop_->PostAlways([self = std::move(self_), expired] {
      if (self->watch_ != nullptr) self->watch_->Ended(self.get(), expired);
    });
  }

 private:
  const std::shared_ptr<env::EventLoop> loop_;
  const std::unique_ptr<v1::Discovery::Stub> stub_;
  grpc::ClientContext context_;
  v1::WatchMetadataRequest request_;
  v1::WatchMetadataResponse response_;
  MetadataWatch* watch_;
  std::shared_ptr<Call> self_;
};

void MetadataWatch::Follow(const std::string& endpoint,
                           const std::set<std::string>& topics,
                           int64_t version) {
  if (call_ != nullptr && topics == topics_) return;
  Stop();
  if (topics.empty()) return;
  const absl::StatusOr<rpc::CallHeader> header =
      deps_.channels->HeaderFor(endpoint);
  // The next round reports the error, or opens the stream.
  if (!header.ok()) return deps_.on_change();
  endpoint_ = endpoint;
  topics_ = topics;
  v1::WatchMetadataRequest request;
  request.set_after_version(version);
  request.set_heartbeat_ms(absl::ToInt64Milliseconds(kHeartbeat));
  for (const std::string& topic : topics) request.add_topics(topic);
  opened_ = deps_.loop->clock().Monotonic();
  has_heartbeats_ = false;
  call_ =
      std::make_shared<Call>(this, deps_.loop, deps_.channels->Get(endpoint));
  call_->Begin(std::move(request), *header);
}

void MetadataWatch::Stop() {
  deps_.loop->Cancel(std::exchange(silence_timer_, 0));
  if (call_ == nullptr) return;
  call_->Leave();
  call_ = nullptr;
}

void MetadataWatch::OnMessageReceived(const Call* call, bool is_heartbeat) {
  if (call != call_.get()) return;
  if (is_heartbeat) has_heartbeats_ = true;
  if (has_heartbeats_) {
    deps_.loop->Cancel(silence_timer_);
    silence_timer_ = deps_.loop->After(kSilenceMax, [this] {
      Stop();
      deps_.on_silence();
    });
  }
  if (!is_heartbeat) deps_.on_change();
}

void MetadataWatch::Ended(const Call* call, bool expired) {
  if (call != call_.get()) return;
  Stop();
  if (expired || deps_.loop->clock().Monotonic() - opened_ >= kLived)
    deps_.on_change();
}

}  // namespace barnabas::client
