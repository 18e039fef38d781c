// Reads certificates and private keys from PEM, PKCS12 and JKS stores.
//
// The content determines the format. Only the sources of this folder include
// this header. Thread-safe. Errors are UNAUTHENTICATED and contain no password.
#ifndef BARNABAS_STORAGE_ENV_TLS_KEY_STORE_H_
#define BARNABAS_STORAGE_ENV_TLS_KEY_STORE_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/env/tls/openssl.h"

namespace barnabas::tls {

// Returns at least one certificate. JKS needs no password for this.
absl::StatusOr<std::vector<OwnedCertificate>> ParseTrustStore(
    const PemFile& file, const std::string& password);

struct KeyEntry {
  OwnedKey key;
  // The certificate of the key is first. A PEM file may have none.
  std::vector<OwnedCertificate> chain;
};

// Returns the first key. An empty `key_password` means `password`.
absl::StatusOr<KeyEntry> ParseKeyStore(const PemFile& file,
                                       const std::string& password,
                                       const std::string& key_password);

}  // namespace barnabas::tls

#endif  // BARNABAS_STORAGE_ENV_TLS_KEY_STORE_H_
