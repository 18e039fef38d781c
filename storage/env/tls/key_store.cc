#include "storage/env/tls/key_store.h"

#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <openssl/sha.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/match.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::tls {
namespace {

constexpr std::string_view kJksMagic = "\xFE\xED\xFE\xED";
constexpr size_t kSha1Bytes = SHA_DIGEST_LENGTH;

absl::Status StoreError(const PemFile& file, const std::string& cause) {
  ERR_clear_error();
  return MakeError(ErrorCode::kUnauthenticated, file.path + " " + cause,
                   "check the file and its passwords; PEM, PKCS12 and JKS are "
                   "supported");
}

template <auto Parse>
auto* FromDer(std::string_view der) {
  const auto* bytes = reinterpret_cast<const unsigned char*>(der.data());
  return Parse(nullptr, &bytes, std::ssize(der));
}

std::string Sha1(const std::string& text) {
  std::string digest(kSha1Bytes, '\0');
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(),
       reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

std::string BigEndianUtf16(const std::string& text) {
  int size = 0;
  unsigned char* wide = OPENSSL_utf82uni(text.c_str(), -1, nullptr, &size);
  // The size includes a terminator.
  std::string result(wide, wide + std::max(size - 2, 0));
  OPENSSL_free(wide);
  return result;
}

// Version 2 of JKS. Numbers are big-endian, and [n] is a length of n bytes with
// its content.
//
//   file         magic:4 version:4 count:4 entry... SHA-1:20
//   entry        1:4 alias[2] time:8 key[4] count:4 certificate...
//                2:4 alias[2] time:8 certificate
//   certificate  type[2] DER[4]
struct JksEntry {
  // Encrypted. Empty for a trusted certificate.
  std::string_view key;
  std::vector<OwnedCertificate> chain;
};

absl::StatusOr<std::vector<JksEntry>> ParseJks(const PemFile& file,
                                               const std::string& password) {
  std::string_view rest = file.text;
  bool valid = true;
  const auto take = [&](size_t size) {
    valid = valid && size <= rest.size();
    const std::string_view bytes = rest.substr(0, valid ? size : 0);
    rest.remove_prefix(bytes.size());
    return bytes;
  };
  const auto number = [&](size_t size) {
    size_t value = 0;
    for (const char byte : take(size))
      value = value << 8 | static_cast<uint8_t>(byte);
    return value;
  };
  take(kJksMagic.size());
  if (number(4) != 2) valid = false;
  std::vector<JksEntry> entries;
  for (size_t left = number(4); left > 0 && valid; --left) {
    JksEntry& entry = entries.emplace_back();
    const bool has_key = number(4) == 1;
    take(number(2) + 8);
    if (has_key) entry.key = take(number(4));
    for (size_t count = has_key ? number(4) : 1; count > 0 && valid; --count) {
      take(number(2));
      entry.chain.emplace_back(FromDer<d2i_X509>(take(number(4))));
      if (entry.chain.back() == nullptr) valid = false;
    }
    if (entry.chain.empty()) valid = false;
  }
  if (!valid || rest.size() != kSha1Bytes)
    return StoreError(file, "is a damaged JKS store");
  if (!password.empty() &&
      rest != Sha1(BigEndianUtf16(password) + "Mighty Aphrodite" +
                   file.text.substr(0, file.text.size() - kSha1Bytes)))
    return StoreError(file, "has another password");
  return entries;
}

// The content is a salt, the key XORed with a chain of digests, and a digest of
// the key. Returns null for a wrong password.
OwnedKey DecryptJksKey(std::string_view der, const std::string& password) {
  const Owned<X509_SIG, X509_SIG_free> envelope(FromDer<d2i_X509_SIG>(der));
  if (envelope == nullptr) return nullptr;
  const ASN1_OCTET_STRING* octets = nullptr;
  X509_SIG_get0(envelope.get(), nullptr, &octets);
  const std::string content(octets->data, octets->data + octets->length);
  if (content.size() <= 2 * kSha1Bytes) return nullptr;
  const std::string secret = BigEndianUtf16(password);
  std::string digest = content.substr(0, kSha1Bytes);
  std::string key = content.substr(kSha1Bytes, content.size() - 2 * kSha1Bytes);
  for (size_t i = 0; i < key.size(); ++i) {
    if (i % kSha1Bytes == 0) digest = Sha1(digest.insert(0, secret));
    key[i] = static_cast<char>(key[i] ^ digest[i % kSha1Bytes]);
  }
  if (!content.ends_with(Sha1(secret + key))) return nullptr;
  return OwnedKey(FromDer<d2i_AutoPrivateKey>(key));
}

// The key may be null.
absl::StatusOr<KeyEntry> ParsePkcs12(const PemFile& file,
                                     const std::string& password) {
  const Owned<PKCS12, PKCS12_free> store(FromDer<d2i_PKCS12>(file.text));
  if (store == nullptr)
    return StoreError(file, "is damaged or has an unknown format");
  KeyEntry entry;
  const auto parse = [&] {
    EVP_PKEY* key = nullptr;
    X509* own = nullptr;
    STACK_OF(X509)* others = nullptr;
    ERR_clear_error();
    if (PKCS12_parse(store.get(), password.c_str(), &key, &own, &others) != 1)
      return false;
    entry.key.reset(key);
    if (own != nullptr) entry.chain.emplace_back(own);
    while (X509* next = sk_X509_shift(others)) entry.chain.emplace_back(next);
    sk_X509_free(others);
    return true;
  };
  if (parse()) return entry;
  if (ERR_GET_REASON(ERR_peek_last_error()) == PKCS12_R_MAC_VERIFY_FAILURE)
    return StoreError(file, "has another password");
  // Older versions of Java and OpenSSL encrypt the certificates with RC2.
  const Owned<OSSL_PROVIDER, OSSL_PROVIDER_unload> legacy(
      OSSL_PROVIDER_try_load(nullptr, "legacy", /*retain_fallbacks=*/1));
  if (parse()) return entry;
  return StoreError(file, "cannot be decrypted: " + TakeOpenSslError());
}

bool IsPemStore(const PemFile& file) {
  return absl::StrContains(file.text, "-----BEGIN ");
}

}  // namespace

absl::StatusOr<std::vector<OwnedCertificate>> ParseTrustStore(
    const PemFile& file, const std::string& password) {
  if (IsPemStore(file)) return ParseCertificates(file);
  std::vector<OwnedCertificate> trusted;
  if (file.text.starts_with(kJksMagic)) {
    ASSIGN_OR_RETURN(auto entries, ParseJks(file, password));
    for (JksEntry& entry : entries)
      trusted.push_back(std::move(entry.chain.front()));
  } else {
    ASSIGN_OR_RETURN(KeyEntry entry, ParsePkcs12(file, password));
    trusted = std::move(entry.chain);
  }
  if (trusted.empty()) return StoreError(file, "has no certificate");
  return trusted;
}

absl::StatusOr<KeyEntry> ParseKeyStore(const PemFile& file,
                                       const std::string& password,
                                       const std::string& key_password) {
  std::string secret = key_password.empty() ? password : key_password;
  KeyEntry result;
  if (IsPemStore(file)) {
    const Owned<BIO, BIO_free> text(
        BIO_new_mem_buf(file.text.data(), static_cast<int>(file.text.size())));
    result.key.reset(
        PEM_read_bio_PrivateKey(text.get(), nullptr, nullptr, secret.data()));
    if (absl::StrContains(file.text, "CERTIFICATE-----")) {
      ASSIGN_OR_RETURN(result.chain, ParseCertificates(file));
    }
  } else if (file.text.starts_with(kJksMagic)) {
    ASSIGN_OR_RETURN(auto entries, ParseJks(file, password));
    for (JksEntry& entry : entries) {
      if (result.key == nullptr && !entry.key.empty())
        result = {DecryptJksKey(entry.key, secret), std::move(entry.chain)};
    }
  } else {
    ASSIGN_OR_RETURN(result, ParsePkcs12(file, password));
  }
  if (result.key != nullptr) return result;
  return StoreError(file,
                    "has no private key, or the key has another password");
}

}  // namespace barnabas::tls
