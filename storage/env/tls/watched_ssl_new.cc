// Replaces SSL_new in a server, because gRPC gives no access to OpenSSL's
// object for a connection. The C++ client does not contain this file.
//
// A callback of SSL_get_ex_new_index would run too early: newer versions of
// OpenSSL than 3.0 call it before they have initialised the object.
#include <dlfcn.h>
#include <glog/logging.h>
#include <openssl/ssl.h>

#include "storage/env/tls/handshake_watch.h"

// NOLINTNEXTLINE(readability-*): OpenSSL has chosen the names.
extern "C" SSL* SSL_new(SSL_CTX* ctx) {
  static const auto original =
      reinterpret_cast<decltype(&SSL_new)>(dlsym(RTLD_NEXT, "SSL_new"));
  CHECK(original != nullptr) << "OpenSSL must be a shared library";
  SSL* const connection = original(ctx);
  barnabas::tls::HandshakeWatch::Attach(connection);
  return connection;
}
