// HandshakeWatch: reports the outcome of a TLS handshake on a server.
//
// gRPC tells neither which client failed nor why. It creates OpenSSL's object
// for a connection on the thread that adds the connection. A watch attaches
// itself to the first such object that its thread creates while the watch
// exists (watched_ssl_new.cc). It also applies TuneServerConnection.
//
// One of the callbacks runs once, on any thread, possibly after the watch was
// destroyed.
#ifndef BARNABAS_STORAGE_ENV_TLS_HANDSHAKE_WATCH_H_
#define BARNABAS_STORAGE_ENV_TLS_HANDSHAKE_WATCH_H_

#include <openssl/types.h>

#include <functional>
#include <string>

namespace barnabas::tls {

class HandshakeWatch {
 public:
  struct Events {
    // Gets the client's certificate in PEM format, if there is one. May be
    // empty.
    std::function<void(const std::string& certificate)> succeeded;
    std::function<void(const std::string& cause)> failed;
  };

  explicit HandshakeWatch(Events events);
  ~HandshakeWatch();

  HandshakeWatch(const HandshakeWatch&) = delete;
  HandshakeWatch& operator=(const HandshakeWatch&) = delete;

  // Attaches the unused watch of this thread, if any, to a result of SSL_new.
  static void Attach(SSL* connection);
};

}  // namespace barnabas::tls

#endif  // BARNABAS_STORAGE_ENV_TLS_HANDSHAKE_WATCH_H_
