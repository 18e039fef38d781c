// Checks the claims of a token whose signature is valid, and names its user.
//
// Errors are UNAUTHENTICATED, and CREDENTIALS_EXPIRED for an expired token.
#ifndef BARNABAS_BROKER_AUTHENTICATION_TOKEN_CLAIMS_H_
#define BARNABAS_BROKER_AUTHENTICATION_TOKEN_CLAIMS_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "barnabas/v1/config.pb.h"
#include "metadata/access/caller.h"
#include "storage/env/credentials/jwt.h"

namespace barnabas::broker {

// The claims `nbf` and `exp`.
struct TokenTimes {
  int64_t begin_ms = 0;
  int64_t end_ms = 0;

  // Returns the end of a session that begins now. It is `exp`, so that clients
  // renew in time. Within the 60 s of tolerance after `exp`, it is their end.
  absl::StatusOr<int64_t> ExpiryAt(int64_t now_ms) const;
};

struct TokenClaims {
  // Without its validity.
  access::Login login;
  TokenTimes times;
};

// `config` has the prefixes of the other issuers.
absl::StatusOr<TokenClaims> ReadClaims(const credentials::Token& token,
                                       const v1::TokenIssuer& issuer,
                                       const v1::NodeAuthentication& config,
                                       const std::string& cluster_id);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_AUTHENTICATION_TOKEN_CLAIMS_H_
