// TlsSockets: makes sockets that are the server's side of a TLS connection.
//
// The handshake is a part of the first calls of Receive. No ALPN is required.
// Use the object on one event loop, and each socket on that of its poller.
#ifndef BARNABAS_STORAGE_ENV_TLS_TLS_SOCKET_H_
#define BARNABAS_STORAGE_ENV_TLS_TLS_SOCKET_H_

#include <functional>
#include <memory>
#include <string>

#include "storage/env/net/socket.h"
#include "storage/env/tls/certificate_source.h"

namespace barnabas::tls {

class ServerContexts;

class TlsSockets {
 public:
  // `client_certificates` says whether clients need a certificate.
  TlsSockets(std::shared_ptr<const CertificateSource> source,
             bool client_certificates);
  ~TlsSockets();

  // Like env::MakeTcpSocket. `failed` gets the cause if the handshake fails, or
  // if the result is null.
  std::unique_ptr<env::Socket> Make(
      int descriptor, env::Poller* poller,
      std::function<void(const std::string&)> failed);

 private:
  const std::unique_ptr<ServerContexts> contexts_;
  const bool client_certificates_;
};

// Like env::MakeTcpSocket, for the client's side. The server needs a
// certificate for `host`. An error closes the descriptor.
absl::StatusOr<std::unique_ptr<env::Socket>> MakeClientSocket(
    int descriptor, env::Poller* poller, const Credentials& credentials,
    const std::string& host);

}  // namespace barnabas::tls

#endif  // BARNABAS_STORAGE_ENV_TLS_TLS_SOCKET_H_
