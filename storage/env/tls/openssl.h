// Owners of OpenSSL's objects, their conversion from PEM text, and settings for
// connections. Only the sources of this folder include this header.
// Thread-safe.
#ifndef BARNABAS_STORAGE_ENV_TLS_OPENSSL_H_
#define BARNABAS_STORAGE_ENV_TLS_OPENSSL_H_

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/env/tls/certificate.h"

namespace barnabas::tls {

template <auto Free>
struct FreeWith {
  template <typename T>
  void operator()(T* object) const {
    Free(object);
  }
};

template <typename T, auto Free>
using Owned = std::unique_ptr<T, FreeWith<Free>>;

using OwnedCertificate = Owned<X509, X509_free>;
using OwnedKey = Owned<EVP_PKEY, EVP_PKEY_free>;

// Returns all certificates of a file; at least one.
absl::StatusOr<std::vector<OwnedCertificate>> ParseCertificates(
    const PemFile& file);
absl::StatusOr<OwnedKey> ParseKey(const PemFile& file);

Certificate Describe(X509* certificate);
// `certificate` may be null.
env::PeerCertificate PeerOf(X509* certificate, bool common_name);

// Applies the rules of all listeners to a server's connection: intermediate CAs
// are trusted, and no session is resumed. It also makes the connection faster
// and smaller, but enables no cipher suite that the system has disabled. Call
// it before the handshake.
void TuneServerConnection(SSL* connection);

// Returns the reason of this thread's first error, and clears all errors.
std::string TakeOpenSslError();

}  // namespace barnabas::tls

#endif  // BARNABAS_STORAGE_ENV_TLS_OPENSSL_H_
