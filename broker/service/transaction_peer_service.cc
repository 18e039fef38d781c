// The service TransactionPeer: answers the calls that the PeerRouters of other
// brokers send.
#include <cstdint>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/internal/v1/transaction_state.grpc.pb.h"
#include "broker/peer/call_order.h"
#include "broker/routing/group_router.h"
#include "broker/routing/write_charge.h"
#include "broker/service/grpc_call.h"
#include "broker/service/raw_stream.h"
#include "broker/service/transactions_service.h"
#include "client/rpc/frame_codec.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"

namespace barnabas::broker {
namespace {

// A larger body ends its message.
constexpr size_t kSharedBodyMax = 1024;

class ExchangeStream final : public RawStream {
 public:
  ExchangeStream(const ServiceContext* context, rpc::CallSeries* calls,
                 grpc::CallbackServerContext* call,
                 std::shared_ptr<CallOrder> order)
      : RawStream(context->streams, context->held, calls, call),
        groups_(context->groups),
        order_(std::move(order)) {}

 private:
  void OnMessage(const grpc::ByteBuffer& message) override {
    const auto calls = std::make_shared<internal::v1::ExchangeRequest>();
    const absl::Status read = rpc::ReadMessage(message, calls.get());
    if (!read.ok()) return End(read);
    // The next message is read afterwards, which limits the tasks.
    groups_->loop()->PostAlways([this, self = shared_from_this(), calls] {
      const absl::Duration now = groups_->loop()->clock().Monotonic();
      for (const transaction::Call& call : calls->calls()) {
        if (const absl::Status late = order_->Admit(call, now); !late.ok()) {
          Answer(call.number(), late);
          continue;
        }
        groups_->coordinator().Serve(
            {calls, &call}, [this, self, number = call.number()](
                                absl::StatusOr<transaction::Answer> answer) {
              Answer(number, std::move(answer));
            });
      }
      ReadNext();
    });
  }

  // The answers of one turn of the loop share a message.
  void Answer(uint64_t number, absl::StatusOr<transaction::Answer> result) {
    if (unsent_.answers().empty())
      groups_->loop()->PostAlways(
          [this, self = shared_from_this()] { Flush(); });
    transaction::Answer* const answer = unsent_.add_answers();
    if (result.ok()) {
      *answer = *std::move(result);
    } else {
      *answer->mutable_error() = ToProto(result.status());
    }
    answer->set_number(number);
    // These may be large.
    if (answer->has_list() || answer->has_description() ||
        !answer->refused().empty() || answer->body().size() > kSharedBodyMax)
      Flush();
  }

  void Flush() {
    if (unsent_.answers().empty()) return;
    Enqueue(rpc::WriteMessage(unsent_));
    unsent_.Clear();
    WriteNext();
  }

  void OnHalfClose() override { End(absl::OkStatus()); }
  void OnStreamClosed() override { End(absl::OkStatus()); }
  void GoAway() override {
    End(MakeError(ErrorCode::kShuttingDown, "the broker is stopping",
                  "call the next leader"));
  }

  GroupRouter* const groups_;
  // Accessed on the loop of the coordinator only.
  const std::shared_ptr<CallOrder> order_;
  internal::v1::ExchangeResponse unsent_;
};

class TransactionPeerService final
    : public internal::v1::TransactionPeer::WithRawCallbackMethod_Exchange<
          internal::v1::TransactionPeer::WithCallbackMethod_Charge<
              internal::v1::TransactionPeer::Service>> {
 public:
  explicit TransactionPeerService(const ServiceContext* context)
      : context_(context),
        calls_(context->metrics->calls()->Own(
            "/barnabas.internal.v1.TransactionPeer/Exchange")) {}

  grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* Exchange(
      grpc::CallbackServerContext* call) override {
    const auto stream =
        std::make_shared<ExchangeStream>(context_, calls_, call, order_);
    stream->Begin();
    return stream.get();
  }

  grpc::ServerUnaryReactor* Charge(
      grpc::CallbackServerContext* call,
      const internal::v1::ChargeRequest* request,
      internal::v1::ChargeResponse* response) override {
    grpc::ServerUnaryReactor* const reactor = call->DefaultReactor();
    FinishWith(*context_, reactor, response)(ServeCharge(*context_, *request));
    return reactor;
  }

 private:
  const ServiceContext* const context_;
  rpc::CallSeries* const calls_;
  const std::shared_ptr<CallOrder> order_ = std::make_shared<CallOrder>();
};

}  // namespace

std::unique_ptr<grpc::Service> MakeTransactionPeerService(
    const ServiceContext* context) {
  return std::make_unique<TransactionPeerService>(context);
}

}  // namespace barnabas::broker
