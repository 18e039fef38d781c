// TLS for the HTTP server, with the newest certificate of a source.
//
// Clients need no certificate for the handshake, because probes have none. One
// that they send must be valid.
#ifndef BARNABAS_STORAGE_ENV_TLS_HTTP_TLS_H_
#define BARNABAS_STORAGE_ENV_TLS_HTTP_TLS_H_

#include <memory>

#include "storage/env/http_server.h"
#include "storage/env/tls/certificate_source.h"

namespace barnabas::tls {

// With `client_certificates`, only clients with a certificate may read the
// restricted paths.
std::shared_ptr<env::HttpTls> MakeHttpTls(
    std::shared_ptr<const CertificateSource> source, bool client_certificates);

}  // namespace barnabas::tls

#endif  // BARNABAS_STORAGE_ENV_TLS_HTTP_TLS_H_
