#include "broker/routing/peer_calls.h"

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "client/rpc/byte_stream.h"
#include "client/rpc/frame_codec.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/units.h"

namespace barnabas::broker {
namespace {

constexpr int64_t kCallsMessageBytes = kMiB;
// A stream with so many unsent messages is given up.
constexpr size_t kUnsentMessagesMax = 4096;

}  // namespace

class PeerCalls::Link final : public rpc::ByteStreamEvents,
                              public std::enable_shared_from_this<Link> {
 public:
  Link(const PeerCalls& owner, std::string endpoint)
      : loop_(owner.loop_.get()),
        endpoint_(std::move(endpoint)),
        stream_(rpc::ByteStream::Open(
            owner.channels_->Get(endpoint_),
            "/barnabas.internal.v1.TransactionPeer/Exchange", owner.loop_,
            this)) {}

  bool Reaches(const std::string& endpoint) const {
    return !closed_ && endpoint == endpoint_ &&
           stream_->pending_writes() < kUnsentMessagesMax;
  }

  void Send(transaction::Call call, TransactionDone done) {
    waiting_[call.number()] = std::move(done);
    if (unsent_.calls().empty()) {
      loop_->PostAlways([weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->Flush();
      });
    }
    unsent_bytes_ += static_cast<int64_t>(call.ByteSizeLong());
    *unsent_.add_calls() = std::move(call);
    if (unsent_bytes_ >= kCallsMessageBytes) Flush();
  }
  void Forget(uint64_t number) { waiting_.erase(number); }

  void OnMessage(grpc::ByteBuffer message) override {
    internal::v1::ExchangeResponse answers;
    if (!rpc::ReadMessage(message, &answers).ok()) return stream_->Cancel();
    for (transaction::Answer& answer : *answers.mutable_answers()) {
      const auto call = waiting_.extract(answer.number());
      if (call.empty()) continue;
      if (answer.has_error()) {
        call.mapped()(FromProto(answer.error()));
      } else {
        call.mapped()(std::move(answer));
      }
    }
  }
  void OnWritten() override {}
  void OnClosed(const absl::Status& status) override {
    closed_ = true;
    const absl::Status broken =
        MakeError(ErrorCode::kBrokerNotAvailable,
                  absl::StrCat("the connection to the broker at ", endpoint_,
                               " broke: ", status.message()),
                  "`barnabas cluster health`");
    for (const auto& [number, done] : std::exchange(waiting_, {})) done(broken);
  }

 private:
  void Flush() {
    if (!closed_ && !unsent_.calls().empty())
      stream_->Write(rpc::WriteMessage(unsent_));
    unsent_.Clear();
    unsent_bytes_ = 0;
  }

  env::EventLoop* const loop_;
  const std::string endpoint_;
  const std::unique_ptr<rpc::ByteStream> stream_;
  bool closed_ = false;
  internal::v1::ExchangeRequest unsent_;
  int64_t unsent_bytes_ = 0;
  std::map<uint64_t, TransactionDone> waiting_;
};

void PeerCalls::Send(BrokerId broker, const std::string& endpoint,
                     transaction::Call call, TransactionDone done) {
  std::shared_ptr<Link>& link = links_[broker];
  if (link == nullptr || !link->Reaches(endpoint)) {
    loop_->PostAlways(
        [old = std::exchange(link, std::make_shared<Link>(*this, endpoint))] {
          if (old != nullptr)
            old->OnClosed(absl::CancelledError("it was replaced"));
        });
  }
  link->Send(std::move(call), std::move(done));
}

void PeerCalls::Forget(BrokerId broker, uint64_t number) {
  const auto link = links_.find(broker);
  if (link != links_.end()) link->second->Forget(number);
}

}  // namespace barnabas::broker
