// Reads, verifies and signs JSON Web Tokens (RFC 7519), with cjose.
//
// Only RS, PS and ES signatures are accepted. A token cannot bring its own key:
// `jku`, `jwk` and `x5u` are ignored. Thread-safe. Errors are UNAUTHENTICATED
// for tokens, otherwise INVALID_REQUEST, and contain no part of a token or key.
#ifndef BARNABAS_STORAGE_ENV_CREDENTIALS_JWT_H_
#define BARNABAS_STORAGE_ENV_CREDENTIALS_JWT_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

struct json_t;

namespace barnabas::credentials {

inline constexpr size_t kTokenBytesMax = size_t{12} * 1024;
inline constexpr size_t kKeysMax = 100;

// An EC key, or an RSA key of 2,048 to 16,384 bits.
struct PublicKey {
  // `kid`; may be empty.
  std::string id;
  // Only the public numbers.
  std::string jwk;
  // The values of `alg` that it verifies.
  std::vector<std::string> algorithms;
  size_t signature_bytes = 0;
  // cjose's form of `jwk`.
  std::shared_ptr<const void> imported;
};

// Returns the usable keys of a JWK set, and skips the others.
absl::StatusOr<std::vector<PublicKey>> ParseKeySet(std::string_view json);

// Returns `jwks_uri` of an OIDC discovery document, which must name `issuer`.
absl::StatusOr<std::string> KeysUrlOf(std::string_view discovery_json,
                                      const std::string& issuer);

// A well-formed token. Do not trust its claims before IsSignedBy.
class Token {
 public:
  // Refuses `crit` and repeated JSON keys.
  static absl::StatusOr<Token> Parse(std::string_view text);

  // `kid`; may be empty.
  const std::string& key_id() const { return key_id_; }
  bool IsSignedBy(const PublicKey& key) const;

  // The following methods take a JSON pointer to a claim.
  // Whether the claim is present, and is not null, false or an empty object.
  bool Has(const std::string& pointer) const;
  // Returns "" unless the claim is a string.
  std::string Text(const std::string& pointer) const;
  // Accepts a string, a list of strings, null and an absent claim.
  absl::StatusOr<std::vector<std::string>> Texts(
      const std::string& pointer) const;
  // Accepts a number of seconds and an absent claim.
  absl::StatusOr<std::optional<int64_t>> TimeMs(
      const std::string& pointer) const;

 private:
  Token() = default;

  std::string text_;
  std::string algorithm_;
  std::string key_id_;
  size_t signature_bytes_ = 0;
  std::shared_ptr<const json_t> claims_;
};

struct SigningKey {
  std::string private_jwk;
  // A JWK set, for `keys_file`.
  std::string public_jwks;
};

// Returns a new P-256 key with a random `kid`.
absl::StatusOr<SigningKey> MakeSigningKey();
// Signs a JSON object with a private EC or RSA key.
absl::StatusOr<std::string> SignToken(std::string_view private_jwk,
                                      std::string_view claims_json);

}  // namespace barnabas::credentials

#endif  // BARNABAS_STORAGE_ENV_CREDENTIALS_JWT_H_
