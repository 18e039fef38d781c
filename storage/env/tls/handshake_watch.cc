#include "storage/env/tls/handshake_watch.h"

#include <glog/logging.h>

#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "storage/env/tls/openssl.h"

namespace barnabas::tls {
namespace {

struct Handshake {
  HandshakeWatch::Events events;
  bool succeeded = false;
  // From the first alert.
  std::string cause;
};

std::unique_ptr<Handshake>& NextHandshake() {
  thread_local std::unique_ptr<Handshake> next;
  return next;
}

std::string CauseOfRefusal(const SSL* connection, int alert) {
  switch (const auto result = SSL_get_verify_result(connection)) {
    case X509_V_OK:
      break;
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return "its certificate has expired";
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return "its certificate is not yet valid";
    case X509_V_ERR_INVALID_PURPOSE:
      return "its certificate has the wrong usage: it is not for clients";
    default:
      return absl::StrCat(alert == SSL_AD_UNKNOWN_CA
                              ? "its certificate is from an unknown CA ("
                              : "its certificate is not valid (",
                          X509_verify_cert_error_string(result), ")");
  }
  if (alert == SSL_AD_PROTOCOL_VERSION)
    return "it offers only TLS versions below 1.2";
  if (ERR_GET_REASON(ERR_peek_last_error()) ==
      SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE) {
    return "it has no certificate, and one is required";
  }
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  return absl::StrCat(
      "the TLS handshake failed: ",
      reason != nullptr ? reason : SSL_alert_desc_string_long(alert));
}

std::string ClientCertificateOf(const SSL* connection) {
  const X509* certificate = SSL_get0_peer_certificate(connection);
  if (certificate == nullptr) return "";
  const Owned<BIO, BIO_free> buffer(BIO_new(BIO_s_mem()));
  PEM_write_bio_X509(buffer.get(), certificate);
  char* text = nullptr;
  const auto size = BIO_get_mem_data(buffer.get(), &text);
  return {text, static_cast<size_t>(size)};
}

void OnProtocolMessage(int sent, int, int type, const void* message,
                       size_t size, SSL* connection, void* watched) {
  auto& handshake = *static_cast<Handshake*>(watched);
  if (handshake.succeeded || !handshake.cause.empty() || size < 2) return;
  const auto* bytes = static_cast<const unsigned char*>(message);
  if (type == SSL3_RT_ALERT) {
    handshake.cause =
        sent != 0 ? CauseOfRefusal(connection, bytes[1])
                  : absl::StrCat("it ended the TLS handshake with the alert \"",
                                 SSL_alert_desc_string_long(bytes[1]), "\"");
  } else if (type == SSL3_RT_HANDSHAKE && sent == 0 &&
             bytes[0] == SSL3_MT_FINISHED) {
    // OpenSSL reads this message only after it has accepted the certificate.
    handshake.succeeded = true;
    if (handshake.events.succeeded)
      handshake.events.succeeded(ClientCertificateOf(connection));
  }
}

void OnFreed(void*, void* watched, CRYPTO_EX_DATA*, int, long, void*) {
  const std::unique_ptr<Handshake> handshake(static_cast<Handshake*>(watched));
  if (handshake == nullptr || handshake->succeeded) return;
  handshake->events.failed(handshake->cause.empty()
                               ? "it did not complete the TLS handshake; it "
                                 "may not accept the certificate of this node"
                               : handshake->cause);
}

}  // namespace

HandshakeWatch::HandshakeWatch(Events events) {
  NextHandshake() = std::make_unique<Handshake>();
  NextHandshake()->events = std::move(events);
}

HandshakeWatch::~HandshakeWatch() { NextHandshake() = nullptr; }

void HandshakeWatch::Attach(SSL* connection) {
  if (connection == nullptr || NextHandshake() == nullptr) return;
  static const int index =
      SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, OnFreed);
  Handshake* const handshake = NextHandshake().release();
  CHECK(index >= 0 && SSL_set_ex_data(connection, index, handshake) == 1)
      << "OpenSSL could not allocate memory";
  TuneServerConnection(connection);
  SSL_set_msg_callback(connection, OnProtocolMessage);
  SSL_set_msg_callback_arg(connection, handshake);
}

}  // namespace barnabas::tls
