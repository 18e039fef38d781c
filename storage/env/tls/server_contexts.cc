#include "storage/env/tls/server_contexts.h"

#include <algorithm>
#include <vector>

#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/tls/handshake_watch.h"

namespace barnabas::tls {
namespace {

// Java refuses a handshake message of more than 32 KiB.
constexpr int kCaNamesBytesMax = 31 * 1024;

// Clients choose among their certificates by these names. An incomplete list
// would hide valid certificates, so a list that is too long is left out.
bool NameClientCas(const std::vector<OwnedCertificate>& cas, SSL_CTX* context) {
  int bytes = 0;
  for (const OwnedCertificate& ca : cas)
    bytes += 2 + i2d_X509_NAME(X509_get_subject_name(ca.get()), nullptr);
  return bytes > kCaNamesBytesMax ||
         std::all_of(cas.begin(), cas.end(), [&](const OwnedCertificate& ca) {
           return SSL_CTX_add_client_CA(context, ca.get()) == 1;
         });
}

}  // namespace

absl::StatusOr<OwnedContext> NodeContextOf(const Credentials& credentials) {
  ASSIGN_OR_RETURN(const auto chain, ParseCertificates(credentials.chain));
  ASSIGN_OR_RETURN(const auto cas, ParseCertificates(credentials.cas));
  ASSIGN_OR_RETURN(const OwnedKey key, ParseKey(credentials.key));
  OwnedContext owned(SSL_CTX_new(TLS_method()));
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
  if (!ok || !NameClientCas(cas, context)) {
    return MakeError(ErrorCode::kInternal, "OpenSSL cannot use " +
                                               credentials.chain.path + ": " +
                                               TakeOpenSslError());
  }
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  return owned;
}

SSL* ServerContexts::NewConnection(
    std::function<void(const std::string&)> failed) {
  if (auto newest = source_->current(); newest != used_ || !context_.ok()) {
    context_ = NodeContextOf(*newest);
    used_ = std::move(newest);
  }
  if (!context_.ok()) {
    failed(std::string(context_.status().message()));
    return nullptr;
  }
  const HandshakeWatch watch({nullptr, std::move(failed)});
  SSL* const connection = SSL_new(context_->get());
  HandshakeWatch::Attach(connection);
  return connection;
}

}  // namespace barnabas::tls
