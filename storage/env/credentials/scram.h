// The computations of SCRAM (RFC 5802, section 3), with OpenSSL.
//
// All strings are bytes; passwords are not normalised. Thread-safe. A failure
// of OpenSSL fails a CHECK.
#ifndef BARNABAS_STORAGE_ENV_CREDENTIALS_SCRAM_H_
#define BARNABAS_STORAGE_ENV_CREDENTIALS_SCRAM_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace barnabas::credentials {

enum class Hash { kSha256, kSha512 };

struct ScramKeys {
  std::string stored_key;
  std::string server_key;
};

inline constexpr size_t kSaltBytes = 24;

// Suitable for secrets.
std::string RandomBytes(size_t size);
std::string Digest(Hash hash, std::string_view text);
std::string Hmac(Hash hash, std::string_view key, std::string_view text);
// Its time depends only on the sizes.
bool SecretsEqual(std::string_view left, std::string_view right);

// Takes milliseconds. `iterations` must be positive.
std::string SaltedPassword(Hash hash, std::string_view password,
                           std::string_view salt, int32_t iterations);
ScramKeys KeysOf(Hash hash, std::string_view salted_password);
// Whether `proof` is the ClientProof for this AuthMessage.
bool IsClientProof(Hash hash, std::string_view stored_key,
                   std::string_view auth_message, std::string_view proof);

}  // namespace barnabas::credentials

#endif  // BARNABAS_STORAGE_ENV_CREDENTIALS_SCRAM_H_
