// ChannelTls: makes TLS channels with the newest content of a certificate
// source.
//
// A client reads its files again when it is about to connect. A node has a
// thread that reloads the source and ends the calls on channels that trust a
// removed CA. Several ChannelPools can share one object. Thread-safe.
#ifndef BARNABAS_CLIENT_RPC_CHANNEL_TLS_H_
#define BARNABAS_CLIENT_RPC_CHANNEL_TLS_H_

#include <grpcpp/channel.h>
#include <grpcpp/support/channel_arguments.h>

#include <cstdint>
#include <memory>
#include <string>

#include "storage/env/system_clock.h"
#include "storage/env/tls/certificate_source.h"

namespace barnabas::rpc {

class ChannelTls {
 public:
  enum class Owner { kClient, kNode };

  // Certificates of servers must have `server_name`, or if it is empty, the
  // host of the endpoint.
  ChannelTls(Owner owner, std::shared_ptr<tls::CertificateSource> source,
             std::string server_name = "");

  // Returns the credentials for new channels. `connecting` says that a new
  // connection is needed.
  std::shared_ptr<const tls::Credentials> Current(bool connecting);

  std::shared_ptr<grpc::Channel> MakeChannel(
      const std::string& endpoint, const tls::Credentials& credentials,
      grpc::ChannelArguments arguments);

  // Ends the calls of a node with UNAVAILABLE if their channel was made before
  // a CA was removed.
  void EndUntrustedCalls();

 private:
  struct OpenCalls;
  class CallTracker;
  class CallTrackers;

  const Owner owner_;
  const std::shared_ptr<tls::CertificateSource> source_;
  const std::string server_name_;
  const env::SystemClock clock_;
  const std::shared_ptr<OpenCalls> calls_;
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_RPC_CHANNEL_TLS_H_
