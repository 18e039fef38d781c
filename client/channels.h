// Makes the channels of a client from its options.
//
// Errors: UNAUTHENTICATED if its TLS files or credentials cannot be used.
#ifndef BARNABAS_CLIENT_CHANNELS_H_
#define BARNABAS_CLIENT_CHANNELS_H_

#include <memory>

#include "absl/status/statusor.h"
#include "client/client_options.h"
#include "client/rpc/channel_pool.h"

namespace barnabas::client {

absl::StatusOr<std::shared_ptr<rpc::ChannelPool>> OpenChannels(
    const ClientOptions& options);

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_CHANNELS_H_
