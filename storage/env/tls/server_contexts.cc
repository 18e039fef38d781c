#include "storage/env/tls/server_contexts.h"

#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/tls/handshake_watch.h"

namespace barnabas::tls {
namespace {

absl::StatusOr<OwnedContext> ServerContextOf(const Credentials& credentials) {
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

}  // namespace

SSL* ServerContexts::NewConnection(
    std::function<void(const std::string&)> failed) {
  if (auto newest = source_->current(); newest != used_ || !context_.ok()) {
    context_ = ServerContextOf(*newest);
    used_ = std::move(newest);
  }
  if (!context_.ok()) {
    failed(std::string(context_.status().message()));
    return nullptr;
  }
  const HandshakeWatch watch({nullptr, std::move(failed)});
  return SSL_new(context_->get());
}

}  // namespace barnabas::tls
