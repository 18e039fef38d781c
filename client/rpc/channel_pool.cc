#include "client/rpc/channel_pool.h"

#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>

#include <utility>

#include "client/rpc/callback_threads.h"
#include "client/rpc/channel_tls.h"
#include "proto/types/limits.h"
#include "storage/env/tls/certificate.h"

namespace barnabas::rpc {
namespace {

// A dead peer is detected after at most the sum of both.
constexpr int kKeepaliveTimeMs = 20'000;
constexpr int kKeepaliveTimeoutMs = 10'000;
// The defaults of gRPC (1 s to 2 min) are intended for the public internet.
constexpr int kReconnectFirstMs = 50;
constexpr int kReconnectMaxMs = 1'000;
// Timeout of an attempt to connect.
constexpr int kConnectMs = 3'000;
// The minimum time between two resolutions of a name. gRPC resolves again when
// a connection is lost. With its default of 30 s, a node that restarts under
// its old name with a new address would stay unreachable for that long.
constexpr int kResolveGapMs = 500;

grpc::ChannelArguments ArgumentsFor(const std::string& agent) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(static_cast<int>(kMessageBytesMax));
  arguments.SetMaxSendMessageSize(static_cast<int>(kMessageBytesMax));
  // Batches have their own compression. Compressing them again only takes time.
  arguments.SetCompressionAlgorithm(GRPC_COMPRESS_NONE);
  arguments.SetInt(GRPC_COMPRESSION_CHANNEL_ENABLED_ALGORITHMS_BITSET,
                   1 << GRPC_COMPRESS_NONE);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, kKeepaliveTimeMs);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kKeepaliveTimeoutMs);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, kReconnectFirstMs);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, kReconnectMaxMs);
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, kConnectMs);
  arguments.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, kResolveGapMs);
  // Proxies from the environment must not be used between nodes.
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetUserAgentPrefix(agent);
  return arguments;
}

// gRPC compares an IPv6 address with those of a certificate as text.
std::string AsInCertificates(const std::string& endpoint) {
  const size_t end = endpoint.find(']');
  if (!endpoint.starts_with('[') || end == std::string::npos) return endpoint;
  return "[" + tls::ShortestHost(endpoint.substr(1, end - 1)) +
         endpoint.substr(end);
}

}  // namespace

void CallHeader::AddTo(grpc::ClientContext* context) const {
  if (!name.empty()) context->AddMetadata(name, value);
}

std::shared_ptr<ChannelPool> ChannelPool::WithHeader(
    std::shared_ptr<ChannelPool> connections, std::string name,
    std::string value) {
  return WithHeader(std::move(connections),
                    [header = CallHeader{std::move(name), std::move(value)}](
                        const std::string&) { return header; });
}

std::shared_ptr<ChannelPool> ChannelPool::WithHeader(
    std::shared_ptr<ChannelPool> connections, HeaderSource source) {
  auto pool = std::make_shared<ChannelPool>(connections->agent_);
  pool->connections_ = std::move(connections);
  pool->header_ = std::move(source);
  return pool;
}

absl::StatusOr<CallHeader> ChannelPool::HeaderFor(
    const std::string& endpoint) const {
  return header_ == nullptr ? CallHeader() : header_(endpoint);
}

ChannelPool::ChannelPool(std::string agent, std::shared_ptr<ChannelTls> tls)
    : agent_(std::move(agent)), tls_(std::move(tls)) {
  StartCallbackThreads();
}

std::shared_ptr<grpc::Channel> ChannelPool::Get(const std::string& endpoint) {
  if (connections_ != nullptr) return connections_->Get(endpoint);
  absl::MutexLock lock(&mutex_);
  Entry& entry = channels_[endpoint];
  const grpc_connectivity_state state =
      entry.channel == nullptr
          ? GRPC_CHANNEL_IDLE
          : entry.channel->GetState(/*try_to_connect=*/false);
  const bool usable =
      state == GRPC_CHANNEL_READY || state == GRPC_CHANNEL_CONNECTING;
  const auto newest = tls_ == nullptr ? nullptr : tls_->Current(!usable);
  // A changed certificate does not replace a connection, because the other side
  // may not know its CA yet.
  if (usable && (newest == nullptr ||
                 newest->trust_epoch == entry.credentials->trust_epoch))
    return entry.channel;
  const grpc::ChannelArguments arguments = ArgumentsFor(agent_);
  entry.credentials = newest;
  entry.channel =
      newest != nullptr
          ? tls_->MakeChannel(AsInCertificates(endpoint), *newest, arguments)
          : grpc::CreateCustomChannel(
                endpoint, grpc::InsecureChannelCredentials(), arguments);
  // From now on, an idle channel is one that has lost its connection.
  entry.channel->GetState(/*try_to_connect=*/true);
  return entry.channel;
}

void ChannelPool::Forget(const std::string& endpoint) {
  if (connections_ != nullptr) return connections_->Forget(endpoint);
  std::shared_ptr<grpc::Channel> dropped;
  absl::MutexLock lock(&mutex_);
  const auto found = channels_.find(endpoint);
  if (found == channels_.end()) return;
  dropped = std::move(found->second.channel);
  channels_.erase(found);
}

}  // namespace barnabas::rpc
