// The client's side of PLAIN (RFC 4616), SCRAM (RFC 5802) and OAUTHBEARER
// (RFC 7628).
//
// The functions block and are thread-safe. A refused login is UNAUTHENTICATED.
// Errors contain no password or token, even if the server repeats it.
#ifndef BARNABAS_TOOLS_KAFKA_CLIENT_SASL_LOGIN_H_
#define BARNABAS_TOOLS_KAFKA_CLIENT_SASL_LOGIN_H_

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tools/kafka_client/client_settings.h"

namespace barnabas::kafka_client {

struct BearerToken {
  std::string text = {};
  // How long further logins may use it.
  absl::Duration reusable = {};
};

// Reads the token's file, or asks the token endpoint (RFC 6749, section 4.4).
// storage/env/credentials/https_get.h says what a request needs beforehand.
absl::StatusOr<BearerToken> ObtainToken(const SaslSettings& settings,
                                        absl::Duration timeout);

// Sends a message to the server and returns its reply.
using SaslRoundTrip =
    absl::FunctionRef<absl::StatusOr<std::string>(const std::string&)>;

// `secret` is the password or the token.
absl::Status RunSasl(const SaslSettings& settings, const std::string& secret,
                     SaslRoundTrip round_trip);

}  // namespace barnabas::kafka_client

#endif  // BARNABAS_TOOLS_KAFKA_CLIENT_SASL_LOGIN_H_
