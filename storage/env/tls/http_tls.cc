#include "storage/env/tls/http_tls.h"

#include <event2/bufferevent_ssl.h>

#include <utility>

#include "storage/env/tls/openssl.h"
#include "storage/env/tls/server_contexts.h"

namespace barnabas::tls {
namespace {

class OpenSslHttp final : public env::HttpTls {
 public:
  OpenSslHttp(std::shared_ptr<const CertificateSource> source,
              bool client_certificates)
      : contexts_(std::move(source)),
        client_certificates_(client_certificates) {}

  bufferevent* Accept(event_base* base, int descriptor,
                      std::function<void(const std::string&)> failed) override {
    SSL* const connection = contexts_.NewConnection(std::move(failed));
    if (connection == nullptr) return nullptr;
    return bufferevent_openssl_socket_new(base, descriptor, connection,
                                          BUFFEREVENT_SSL_ACCEPTING,
                                          BEV_OPT_CLOSE_ON_FREE);
  }

  bool Permits(bufferevent* stream) const override {
    return !client_certificates_ ||
           SSL_get0_peer_certificate(bufferevent_openssl_get_ssl(stream)) !=
               nullptr;
  }

  env::PeerCertificate Peer(bufferevent* stream,
                            bool common_name) const override {
    return PeerOf(
        SSL_get0_peer_certificate(bufferevent_openssl_get_ssl(stream)),
        common_name);
  }

  void EndOutput(bufferevent* stream) const override {
    SSL_shutdown(bufferevent_openssl_get_ssl(stream));
    // The client may have left already.
    ERR_clear_error();
  }

 private:
  ServerContexts contexts_;
  const bool client_certificates_;
};

}  // namespace

std::shared_ptr<env::HttpTls> MakeHttpTls(
    std::shared_ptr<const CertificateSource> source, bool client_certificates) {
  return std::make_shared<OpenSslHttp>(std::move(source), client_certificates);
}

}  // namespace barnabas::tls
