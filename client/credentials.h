// Turns the credentials of a client into the header of its calls.
//
// Errors are UNAUTHENTICATED and contain no secret. The exception is a
// temporary error of a token callback, which is the retriable
// CREDENTIALS_EXPIRED.
#ifndef BARNABAS_CLIENT_CREDENTIALS_H_
#define BARNABAS_CLIENT_CREDENTIALS_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "client/client_options.h"
#include "client/rpc/channel_pool.h"

namespace barnabas::client {

// Validates the credentials. The result is empty if there are none.
absl::StatusOr<rpc::ChannelPool::HeaderSource> HeaderSourceOf(
    const ClientOptions& options);

// The header of a call with `token` instead of the credentials of `options`.
absl::StatusOr<rpc::CallHeader> TokenHeader(const ClientOptions& options,
                                            const std::string& endpoint,
                                            const std::string& token);

// The header with which a node calls a peer listener for its own work.
rpc::CallHeader NodeHeader(int32_t id);

// Returns the token in a text as people save it: in UTF-8 or UTF-16, wrapped,
// in quotes, or after "Bearer". `source` names the text in errors.
absl::StatusOr<std::string> ParseToken(std::string text,
                                       const std::string& source);

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_CREDENTIALS_H_
