#include "storage/env/tls/http_tls.h"

#include <event2/bufferevent_ssl.h>

#include <utility>

#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/tls/handshake_watch.h"
#include "storage/env/tls/openssl.h"

namespace barnabas::tls {
namespace {

using OwnedContext = Owned<SSL_CTX, SSL_CTX_free>;

absl::StatusOr<OwnedContext> HttpContextOf(const Credentials& credentials) {
  ASSIGN_OR_RETURN(const auto chain, ParseCertificates(credentials.chain));
  ASSIGN_OR_RETURN(const auto cas, ParseCertificates(credentials.cas));
  ASSIGN_OR_RETURN(const OwnedKey key, ParseKey(credentials.key));
  OwnedContext owned(SSL_CTX_new(TLS_server_method()));
  SSL_CTX* const context = owned.get();
  bool ok = context != nullptr &&
            SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1 &&
            SSL_CTX_use_certificate(context, chain.front().get()) == 1 &&
            SSL_CTX_use_PrivateKey(context, key.get()) == 1;
  for (size_t i = 1; ok && i < chain.size(); ++i)
    ok = SSL_CTX_add1_chain_cert(context, chain[i].get()) == 1;
  for (const OwnedCertificate& ca : cas) {
    ok = ok &&
         X509_STORE_add_cert(SSL_CTX_get_cert_store(context), ca.get()) == 1;
  }
  if (!ok) {
    return MakeError(ErrorCode::kInternal, "OpenSSL cannot use " +
                                               credentials.chain.path + ": " +
                                               TakeOpenSslError());
  }
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  return owned;
}

class OpenSslHttp final : public env::HttpTls {
 public:
  OpenSslHttp(std::shared_ptr<const CertificateSource> source,
              bool client_certificates)
      : source_(std::move(source)), client_certificates_(client_certificates) {}

  bufferevent* Accept(event_base* base, int descriptor,
                      std::function<void(const std::string&)> failed) override {
    if (auto newest = source_->current(); newest != used_ || !context_.ok()) {
      context_ = HttpContextOf(*newest);
      used_ = std::move(newest);
    }
    if (!context_.ok()) {
      failed(std::string(context_.status().message()));
      return nullptr;
    }
    const HandshakeWatch watch({nullptr, std::move(failed)});
    SSL* const connection = SSL_new(context_->get());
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

  void EndOutput(bufferevent* stream) const override {
    SSL_shutdown(bufferevent_openssl_get_ssl(stream));
    // The client may have left already.
    ERR_clear_error();
  }

 private:
  const std::shared_ptr<const CertificateSource> source_;
  const bool client_certificates_;

  std::shared_ptr<const Credentials> used_;
  absl::StatusOr<OwnedContext> context_;
};

}  // namespace

std::shared_ptr<env::HttpTls> MakeHttpTls(
    std::shared_ptr<const CertificateSource> source, bool client_certificates) {
  return std::make_shared<OpenSslHttp>(std::move(source), client_certificates);
}

}  // namespace barnabas::tls
