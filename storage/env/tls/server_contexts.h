// ServerContexts: creates OpenSSL's objects for the connections of a server,
// each with the newest certificates.
//
// Use it on one thread at a time. Only the sources of this folder include this
// header.
#ifndef BARNABAS_STORAGE_ENV_TLS_SERVER_CONTEXTS_H_
#define BARNABAS_STORAGE_ENV_TLS_SERVER_CONTEXTS_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "storage/env/tls/certificate_source.h"
#include "storage/env/tls/openssl.h"

namespace barnabas::tls {

using OwnedContext = Owned<SSL_CTX, SSL_CTX_free>;

// Its connections show the certificate and check that of the peer, as servers
// or as clients.
absl::StatusOr<OwnedContext> NodeContextOf(const Credentials& credentials);

class ServerContexts {
 public:
  explicit ServerContexts(std::shared_ptr<const CertificateSource> source)
      : source_(std::move(source)) {}

  // The connection asks for a client's certificate, but does not require one.
  // `failed` gets the cause if the result is null or the handshake fails.
  SSL* NewConnection(std::function<void(const std::string&)> failed);

 private:
  const std::shared_ptr<const CertificateSource> source_;

  std::shared_ptr<const Credentials> used_;
  absl::StatusOr<OwnedContext> context_;
};

}  // namespace barnabas::tls

#endif  // BARNABAS_STORAGE_ENV_TLS_SERVER_CONTEXTS_H_
