#include "storage/env/credentials/scram.h"

#include <glog/logging.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <string>
#include <string_view>

namespace barnabas::credentials {
namespace {

// With EVP_sha256(), OpenSSL would look up the implementation at each use.
const EVP_MD* MethodOf(Hash hash) {
  static const EVP_MD* const sha256 = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  static const EVP_MD* const sha512 = EVP_MD_fetch(nullptr, "SHA512", nullptr);
  CHECK(sha256 != nullptr && sha512 != nullptr) << "OpenSSL lacks SHA-2";
  return hash == Hash::kSha256 ? sha256 : sha512;
}

size_t DigestBytes(Hash hash) {
  return static_cast<size_t>(EVP_MD_get_size(MethodOf(hash)));
}

// OpenSSL gives a null pointer another meaning than an empty text.
const unsigned char* InputBytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.empty() ? ""
                                                             : text.data());
}

unsigned char* OutputBytes(std::string& text) {
  return reinterpret_cast<unsigned char*>(text.data());
}

}  // namespace

std::string RandomBytes(size_t size) {
  std::string bytes(size, '\0');
  CHECK(RAND_bytes(OutputBytes(bytes), static_cast<int>(size)) == 1)
      << "OpenSSL has no source of random bytes";
  return bytes;
}

std::string Digest(Hash hash, std::string_view text) {
  std::string digest(DigestBytes(hash), '\0');
  CHECK(EVP_Digest(InputBytes(text), text.size(), OutputBytes(digest), nullptr,
                   MethodOf(hash), nullptr) == 1)
      << "OpenSSL lacks SHA-2";
  return digest;
}

std::string Hmac(Hash hash, std::string_view key, std::string_view text) {
  std::string code(DigestBytes(hash), '\0');
  CHECK(HMAC(MethodOf(hash), InputBytes(key), static_cast<int>(key.size()),
             InputBytes(text), text.size(), OutputBytes(code),
             nullptr) != nullptr)
      << "OpenSSL lacks HMAC";
  return code;
}

bool SecretsEqual(std::string_view left, std::string_view right) {
  return left.size() == right.size() &&
         CRYPTO_memcmp(left.data(), right.data(), left.size()) == 0;
}

std::string SaltedPassword(Hash hash, std::string_view password,
                           std::string_view salt, int32_t iterations) {
  std::string salted(DigestBytes(hash), '\0');
  CHECK(PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()),
                          InputBytes(salt), static_cast<int>(salt.size()),
                          iterations, MethodOf(hash),
                          static_cast<int>(salted.size()),
                          OutputBytes(salted)) == 1)
      << "OpenSSL refuses PBKDF2 with " << iterations << " iterations";
  return salted;
}

ScramKeys KeysOf(Hash hash, std::string_view salted_password) {
  return {Digest(hash, Hmac(hash, salted_password, "Client Key")),
          Hmac(hash, salted_password, "Server Key")};
}

bool IsClientProof(Hash hash, std::string_view stored_key,
                   std::string_view auth_message, std::string_view proof) {
  std::string client_key = Hmac(hash, stored_key, auth_message);
  if (proof.size() != client_key.size()) return false;
  for (size_t i = 0; i < proof.size(); ++i)
    client_key[i] = static_cast<char>(client_key[i] ^ proof[i]);
  return SecretsEqual(Digest(hash, client_key), stored_key);
}

}  // namespace barnabas::credentials
