// ChannelPool: one gRPC channel per endpoint.
//
// All channels have the same settings: messages up to kMessageBytesMax, no gRPC
// compression, keepalive, no proxies, fast reconnection. Different pools share
// no connections, so bulk traffic of one does not delay another. A new
// channel begins to connect. Thread-safe.
//
// The same endpoint ("host:port") returns the same channel until Forget, or
// until the channel fails to connect or loses its connection. A new channel
// resolves the name immediately. The old one would first try the former address
// of a node, and wait up to two minutes before it tries an unknown name again.
// With TLS, changed certificates apply to the next connection; one that exists
// stays in use unless a CA was removed.
#ifndef BARNABAS_CLIENT_RPC_CHANNEL_POOL_H_
#define BARNABAS_CLIENT_RPC_CHANNEL_POOL_H_

#include <grpcpp/channel.h>

#include <functional>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"

namespace barnabas::tls {
struct Credentials;
}  // namespace barnabas::tls

namespace barnabas::rpc {

class ChannelTls;

// The header that says who calls. There is none if the name is empty.
struct CallHeader {
  std::string name;
  std::string value;

  void AddTo(grpc::ClientContext* context) const;
};

class ChannelPool {
 public:
  // Returns the header of a call to an endpoint. Must be thread-safe.
  using HeaderSource =
      std::function<absl::StatusOr<CallHeader>(const std::string& endpoint)>;

  // Both return a pool that shares the connections, and whose HeaderFor returns
  // this header. All calls of the client library send it.
  static std::shared_ptr<ChannelPool> WithHeader(
      std::shared_ptr<ChannelPool> connections, std::string name,
      std::string value);
  static std::shared_ptr<ChannelPool> WithHeader(
      std::shared_ptr<ChannelPool> connections, HeaderSource source);

  // `agent` is the first part of the user agent, for example "barnabas-cpp".
  // Without `tls`, the channels use plaintext.
  explicit ChannelPool(std::string agent,
                       std::shared_ptr<ChannelTls> tls = nullptr);

  std::shared_ptr<grpc::Channel> Get(const std::string& endpoint);
  // A channel does not add the header itself. After an error, the call must not
  // be made.
  absl::StatusOr<CallHeader> HeaderFor(const std::string& endpoint) const;

  // Removes the channel of an endpoint that left the cluster. Calls in progress
  // are not affected.
  void Forget(const std::string& endpoint);

 private:
  struct Entry {
    std::shared_ptr<grpc::Channel> channel;
    std::shared_ptr<const tls::Credentials> credentials;
  };

  const std::string agent_;
  const std::shared_ptr<ChannelTls> tls_;
  // Set only by WithHeader.
  std::shared_ptr<ChannelPool> connections_;
  HeaderSource header_;

  absl::Mutex mutex_;
  absl::flat_hash_map<std::string, Entry> channels_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_RPC_CHANNEL_POOL_H_
