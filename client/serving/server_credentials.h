// TLS credentials for a gRPC server that use the newest content of a
// certificate source at each handshake.
//
// They use gRPC's C interface. Of its C++ classes, one cannot change the
// certificate, and the other refuses all connections after one bad file. Each
// acceptor needs its own object, because gRPC asks for a change only once.
#ifndef BARNABAS_CLIENT_SERVING_SERVER_CREDENTIALS_H_
#define BARNABAS_CLIENT_SERVING_SERVER_CREDENTIALS_H_

#include <grpcpp/security/server_credentials.h>

#include <memory>

#include "client/serving/gate.h"
#include "storage/env/tls/certificate_source.h"

namespace barnabas::rpc {

// A certificate that a client sends must be valid even if none is required.
// `gate` checks every call; it may be null.
std::shared_ptr<grpc::ServerCredentials> MakeServerCredentials(
    std::shared_ptr<const tls::CertificateSource> source,
    bool client_certificates, std::shared_ptr<Gate> gate);

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_SERVER_CREDENTIALS_H_
