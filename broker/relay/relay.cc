#include "broker/relay/relay.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/relay/relayed_consumer.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"

namespace barnabas::broker {
namespace {

constexpr size_t kLoops = 4;
// A member has up to three streams and a few calls on a connection.
constexpr size_t kConsumersPerConnection = kStreamsPerConnectionMax / 16;

}  // namespace

void Relay::Start(std::string endpoint, std::string peer_endpoint,
                  std::shared_ptr<rpc::ChannelTls> peer_tls) {
  absl::MutexLock lock(&mutex_);
  endpoint_ = std::move(endpoint);
  peer_endpoint_ = std::move(peer_endpoint);
  peer_tls_ = std::move(peer_tls);
}

void Relay::UsePeerListeners() {
  absl::MutexLock lock(&mutex_);
  if (std::exchange(uses_peers_, true)) return;
  channels_.clear();
  for (const auto& entry : consumers_) {
    entry.second->GoAway(MakeError(ErrorCode::kBrokerNotAvailable,
                                   "the feature level of the cluster has risen",
                                   "open the stream again"));
  }
}

void Relay::Stop() {
  std::map<size_t, std::shared_ptr<env::ThreadEventLoop>> loops;
  {
    absl::MutexLock lock(&mutex_);
    endpoint_.clear();
    for (const auto& entry : consumers_) {
      entry.second->GoAway(
          MakeError(ErrorCode::kShuttingDown,
                    absl::StrCat("broker ", self_.value(), " stops"),
                    "open the stream on another broker"));
    }
    const auto ended = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
      return consumers_.empty();
    };
    mutex_.Await(absl::Condition(&ended));
    loops.swap(loops_);
    channels_.clear();
  }
  for (const auto& entry : loops) entry.second->Stop();
}

absl::StatusOr<std::shared_ptr<RelayedConsumer>> Relay::Add(
    const access::Caller& caller, std::shared_ptr<RelayClient> client,
    WriteOutputs write) {
  absl::MutexLock lock(&mutex_);
  if (endpoint_.empty()) {
    return MakeError(ErrorCode::kBrokerNotAvailable,
                     "the broker is starting or stopping",
                     "open the stream on another broker");
  }
  if (consumers_.size() >= kRelayedConsumersMax) {
    return MakeError(ErrorCode::kOverloaded,
                     absl::StrCat("the broker has reached its limit of ",
                                  kRelayedConsumersMax, " Consume streams"),
                     "open the stream on another broker");
  }
  size_t key = 0;
  while (consumers_.contains(key)) ++key;
  auto& loop = loops_[key % kLoops];
  if (loop == nullptr) {
    loop = std::make_shared<env::ThreadEventLoop>(env::ThreadEventLoop::Options{
        .clock = clock_, .name = absl::StrCat("relay-", key % kLoops)});
    loop_watch_->Add("relay", loop.get());
  }
  auto& channels = channels_[key / kConsumersPerConnection];
  if (channels == nullptr) {
    channels = std::make_shared<rpc::ChannelPool>(
        "barnabas-relay", uses_peers_ ? peer_tls_ : tls_);
  }
  auto consumer = std::make_shared<RelayedConsumer>(RelayedConsumer::Deps{
      self_, caller, uses_peers_ ? peer_endpoint_ : endpoint_, loop,
      uses_peers_
          ? rpc::ChannelPool::WithHeader(channels, access::kCallerHeader,
                                         access::ToHeader(caller))
          : channels,
      std::move(client),
      [this, key] {
        absl::MutexLock ended(&mutex_);
        consumers_.erase(key);
      },
      std::move(write)});
  consumers_[key] = consumer;
  return consumer;
}

}  // namespace barnabas::broker
