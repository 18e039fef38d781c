#include "client/channels.h"

#include <utility>

#include "client/credentials.h"
#include "client/rpc/channel_tls.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/system_clock.h"

namespace barnabas::client {
namespace {

absl::StatusOr<std::shared_ptr<rpc::ChannelPool>> OpenConnections(
    const ClientOptions& options) {
  const TlsOptions& wanted = options.tls;
  if (!wanted.used())
    return std::make_shared<rpc::ChannelPool>(options.client_name);
  if (wanted.certificate_file.empty() != wanted.key_file.empty()) {
    return MakeError(ErrorCode::kUnauthenticated,
                     "only one of the client's certificate and key is given",
                     "name both files, or neither");
  }
  tls::CertificateSource::Options files;
  files.certificate_file = wanted.certificate_file;
  files.key_file = wanted.key_file;
  files.system_cas = wanted.ca_file.empty();
  if (!files.system_cas) files.ca_paths = {wanted.ca_file};
  files.purpose.client = true;
  ASSIGN_OR_RETURN(auto source, tls::CertificateSource::Open(
                                    files, env::SystemClock().Wall()));
  return std::make_shared<rpc::ChannelPool>(
      options.client_name,
      std::make_shared<rpc::ChannelTls>(rpc::ChannelTls::Owner::kClient,
                                        std::move(source), wanted.server_name));
}

}  // namespace

absl::StatusOr<std::shared_ptr<rpc::ChannelPool>> OpenChannels(
    const ClientOptions& options) {
  ASSIGN_OR_RETURN(auto header, HeaderSourceOf(options));
  ASSIGN_OR_RETURN(auto connections, OpenConnections(options));
  if (header == nullptr) return connections;
  return rpc::ChannelPool::WithHeader(std::move(connections),
                                      std::move(header));
}

}  // namespace barnabas::client
