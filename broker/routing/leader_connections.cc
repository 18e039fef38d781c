#include "broker/routing/leader_connections.h"

#include <grpcpp/generic/generic_stub.h>

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "client/rpc/frame_codec.h"
#include "client/rpc/status_bridge.h"
#include "client/rpc/unary_call.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"

namespace barnabas::broker {
namespace {

constexpr int32_t kCallsPerPool = kStreamsPerConnectionMax / 2;
// A quarter of what the guard of a listener permits. Further calls are left to
// end by themselves.
constexpr int32_t kCancellationsPerSecond = 512;

struct RelayedExchange {
  grpc::ClientContext context;
  grpc::ByteBuffer request;
  grpc::ByteBuffer response;
  std::atomic<bool> ended = false;
};

}  // namespace

struct LeaderConnections::Pool {
  explicit Pool(const BrokerTls& tls) : channels(tls) {}

  bool MayCancel(absl::Duration now) {
    const int64_t present = absl::ToInt64Seconds(now);
    if (second.exchange(present) != present) cancellations = 0;
    return ++cancellations <= kCancellationsPerSecond;
  }

  BrokerChannels channels;
  std::atomic<int32_t> calls = 0;
  std::atomic<int64_t> second = 0;
  std::atomic<int32_t> cancellations = 0;
};

std::shared_ptr<LeaderConnections::Pool> LeaderConnections::FindPool() {
  absl::MutexLock lock(&mutex_);
  for (const std::shared_ptr<Pool>& pool : pools_) {
    if (pool->calls < kCallsPerPool) return pool;
  }
  if (std::ssize(pools_) * kCallsPerPool >= kRelayedCallsMax) return nullptr;
  return pools_.emplace_back(std::make_shared<Pool>(tls_));
}

absl::StatusOr<CancelCall> LeaderConnections::Call(
    const BrokerRoute& route, const google::protobuf::Message& request,
    absl::Duration timeout, google::protobuf::Message* response,
    std::function<void(absl::Status)> done) {
  const std::shared_ptr<Pool> pool = FindPool();
  if (pool == nullptr) {
    return MakeError(ErrorCode::kOverloaded,
                     absl::StrCat("this broker relays ", kRelayedCallsMax,
                                  " calls, which is the limit"),
                     "try again later, or call the leaders directly");
  }
  const std::shared_ptr<grpc::Channel> channel = pool->channels.Get(route);
  // The failure of a call does not tell whether its request was sent.
  if (channel->GetState(/*try_to_connect=*/true) != GRPC_CHANNEL_READY) {
    return MakeError(ErrorCode::kBrokerNotAvailable, "there is no connection",
                     "barnabas cluster health");
  }
  const auto exchange = std::make_shared<RelayedExchange>();
  exchange->request = rpc::WriteMessage(request);
  rpc::SetUp({.timeout = timeout}, &exchange->context);
  route.AddHeaderTo(&exchange->context);
  ++pool->calls;
  grpc::GenericStub(channel).UnaryCall(
      &exchange->context, rpc::MethodOf(request), grpc::StubOptions(),
      &exchange->request, &exchange->response,
      [pool, exchange, response,
       done = std::move(done)](const grpc::Status& status) {
        exchange->ended = true;
        --pool->calls;
        done(status.ok() ? rpc::ReadMessage(exchange->response, response)
                         : rpc::FromGrpc(status));
      });
  return [pool, weak = std::weak_ptr(exchange), clock = clock_] {
    const std::shared_ptr<RelayedExchange> running = weak.lock();
    if (running != nullptr && !running->ended &&
        pool->MayCancel(clock->Monotonic())) {
      running->context.TryCancel();
    }
  };
}

absl::Duration LeaderConnections::PollTimeout() {
  absl::MutexLock lock(&mutex_);
  return std::min(poll_timeout_.Extend(kPollTimeout), kPollTimeoutMax);
}

void LeaderConnections::OnPollExpired(absl::Duration timeout) {
  absl::MutexLock lock(&mutex_);
  // Polls that expire together count once.
  if (timeout >= poll_timeout_.Extend(kPollTimeout)) poll_timeout_.OnExpired();
}

void LeaderConnections::OnPollEnded(absl::Duration time) {
  absl::MutexLock lock(&mutex_);
  poll_timeout_.OnTransferred(time <= kPollTimeout, clock_->Monotonic());
}

}  // namespace barnabas::broker
