#include "broker/routing/write_charge.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "broker/requests/quota_buckets.h"
#include "broker/routing/broker_channels.h"
#include "broker/routing/leader_connections.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

using internal::v1::ChargeRequest;
using internal::v1::ChargeResponse;

constexpr auto kWrittenBytes = access::QuotaKind::kProducerBytes;
constexpr absl::Duration kChargeTimeout = absl::Seconds(2);
constexpr absl::Duration kChargeConnectTimeout = absl::Milliseconds(300);
constexpr absl::Duration kChargeTick = absl::Milliseconds(100);

// `done` does not run after an error.
absl::Status SendCharge(const RoutingContext& context, BrokerId broker,
                        const access::Caller& caller, int64_t bytes,
                        absl::Duration patience,
                        ResultCallback<ChargeResponse> done) {
  ChargeRequest request;
  request.set_caller(access::ToHeader(caller));
  request.set_bytes(bytes);
  request.set_wait_ms_max(absl::ToInt64Milliseconds(patience));
  if (broker == context.self) {
    done(ServeCharge(context, request));
    return absl::OkStatus();
  }
  const BrokerRoute route = RouteTo(context.table->image(), {.broker = broker},
                                    access::NodeCaller(context.self.value()));
  if (route.endpoint.empty())
    return MakeError(ErrorCode::kBrokerNotAvailable, "the leader is not known");
  const auto response = std::make_shared<ChargeResponse>();
  return context.leaders
      ->Call(route, request, kChargeTimeout, response.get(),
             [response, done = std::move(done)](const absl::Status& status) {
               if (!status.ok()) return done(status);
               done(*response);
             })
      .status();
}

// Runs on one loop, whose timer owns it.
class QuotaWait : public std::enable_shared_from_this<QuotaWait> {
 public:
  QuotaWait(const RoutingContext* context, access::Caller caller,
            BytesByBroker bytes, absl::Duration patience,
            KeepWaiting keep_waiting, ResultCallback<BytesByBroker> done)
      : context_(context),
        loop_(context->reading->At(0)),
        caller_(std::move(caller)),
        began_(Now()),
        patience_(patience),
        keep_waiting_(std::move(keep_waiting)),
        done_(std::move(done)),
        unsent_(std::move(bytes)),
        rate_(Rate()),
        until_(began_) {}

  void Start() {
    loop_->PostAlways([self = shared_from_this()] { self->Advance(); });
  }

 private:
  absl::Duration Now() const { return context_->clock->Monotonic(); }
  double Rate() const {
    return static_cast<double>(std::max<int64_t>(
        1, AllowanceOf(*context_, caller_, kWrittenBytes).per_second));
  }

  void Send(BrokerId broker, int64_t bytes) {
    const absl::Status sent =
        SendCharge(*context_, broker, caller_, bytes, patience_,
                   [weak = weak_from_this(), broker,
                    bytes](const absl::StatusOr<ChargeResponse>& answer) {
                     if (const auto self = weak.lock())
                       self->loop_->PostAlways(
                           [=] { self->OnAnswer(broker, bytes, answer); });
                   });
    if (sent.ok()) {
      ++unanswered_;
    } else {
      const bool connects = Now() - began_ < kChargeConnectTimeout;
      unsent_[connects ? broker : context_->self] += bytes;
    }
  }

  void OnAnswer(BrokerId broker, int64_t bytes,
                const absl::StatusOr<ChargeResponse>& answer) {
    --unanswered_;
    if (answer.ok()) {
      charged_[broker] += bytes;
      const absl::Duration wait = std::min(
          absl::Milliseconds(answer->debt_ms()),
          absl::Milliseconds(answer->earlier_debt_ms()) + kOwnDebtPatience);
      until_ = std::max(until_, Now() + wait);
    } else if (broker == context_->self ||
               CodeOf(answer.status()) == ErrorCode::kQuotaExceeded) {
      refusal_.Update(answer.status());
    } else {
      unsent_[context_->self] += bytes;
    }
    Advance();
  }

  void Advance() {
    if (done_ == nullptr) return;
    if (timer_ != 0) loop_->Cancel(std::exchange(timer_, 0));
    if (context_->leaders->stopped())
      return Finish(MakeError(ErrorCode::kShuttingDown,
                              "the called broker is stopping",
                              "call another broker"));
    for (const auto& [broker, bytes] : std::exchange(unsent_, {}))
      Send(broker, bytes);
    absl::Duration pause = kChargeTick;
    if (unanswered_ == 0 && unsent_.empty()) {
      if (!refusal_.ok()) return Finish(refusal_);
      const absl::Duration now = Now();
      // The debt is paid earlier if the quota is raised or removed.
      if (const double rate = Rate(); rate > rate_)
        until_ = now + (until_ - now) * (std::exchange(rate_, rate) / rate);
      pause = std::min({pause, until_ - now, began_ + patience_ - now});
      if (pause < absl::Milliseconds(1)) return Finish(absl::OkStatus());
      if (!keep_waiting_())
        return Finish(MakeError(
            ErrorCode::kQuotaExceeded,
            "the client has ended the call while it waited for its quota",
            "repeat the call"));
    }
    timer_ = loop_->After(pause, [self = shared_from_this()] {
      self->timer_ = 0;
      self->Advance();
    });
  }

  void Finish(const absl::Status& status) {
    const auto done = std::exchange(done_, nullptr);
    if (status.ok()) return done(charged_);
    RefundWrite(*context_, caller_, charged_);
    done(status);
  }

  const RoutingContext* const context_;
  env::EventLoop* const loop_;
  const access::Caller caller_;
  const absl::Duration began_;
  const absl::Duration patience_;
  const KeepWaiting keep_waiting_;

  ResultCallback<BytesByBroker> done_;
  BytesByBroker unsent_;
  int unanswered_ = 0;
  BytesByBroker charged_;
  absl::Status refusal_;
  // The end of the wait at this rate.
  double rate_;
  absl::Duration until_;
  env::TimerId timer_ = 0;
};

}  // namespace

void ChargeWrite(const RoutingContext* context, const access::Caller& caller,
                 BytesByBroker bytes, absl::Duration patience,
                 KeepWaiting keep_waiting, ResultCallback<BytesByBroker> done) {
  std::make_shared<QuotaWait>(context, caller, std::move(bytes), patience,
                              std::move(keep_waiting), std::move(done))
      ->Start();
}

void RefundWrite(const RoutingContext& context, const access::Caller& caller,
                 const BytesByBroker& charged) {
  // Without the refund, the caller only waits longer.
  for (const auto& [broker, bytes] : charged)
    SendCharge(context, broker, caller, -bytes, absl::InfiniteDuration(),
               [](const auto&) {})
        .IgnoreError();
}

absl::StatusOr<ChargeResponse> ServeCharge(const BrokerContext& context,
                                           const ChargeRequest& request) {
  ASSIGN_OR_RETURN(const access::Caller caller,
                   access::WithHeader({}, request.caller()));
  ASSIGN_OR_RETURN(const absl::Duration earlier,
                   TryCharge(context, caller, kWrittenBytes, request.bytes(),
                             absl::Milliseconds(request.wait_ms_max())));
  ChargeResponse response;
  response.set_earlier_debt_ms(absl::ToInt64Milliseconds(earlier));
  response.set_debt_ms(absl::ToInt64Milliseconds(
      AllowanceOf(context, caller, kWrittenBytes).wait));
  return response;
}

}  // namespace barnabas::broker
