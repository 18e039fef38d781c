#include "storage/env/tls/openssl.h"

#include <arpa/inet.h>
#include <glog/logging.h>

#include <algorithm>
#include <ctime>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "storage/env/tls/java_name.h"

namespace barnabas::tls {
namespace {

// By default, OpenSSL frees its state when the process exits, while gRPC's
// threads may still be in a handshake. Only its first call can prevent that.
[[gnu::constructor]] void KeepOpenSslAtExit() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
}

using OwnedBuffer = Owned<BIO, BIO_free>;

OwnedBuffer BufferOf(const std::string& text) {
  return OwnedBuffer(
      BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

// Without it, OpenSSL would ask for a password on the terminal.
int NoPassword(char*, int, int, void*) { return -1; }

absl::Status Unreadable(const PemFile& file, const std::string& what) {
  const std::string reason = TakeOpenSslError();
  const auto error = [&](const std::string& cause, const std::string& hint) {
    return MakeError(ErrorCode::kUnauthenticated, file.path + " " + cause,
                     hint);
  };
  const std::string hint =
      "store the complete " + what + " there, in PEM format";
  if (file.text.empty()) return error("is empty", hint);
  if (file.text.find('\0') != std::string::npos) {
    return error("is binary or UTF-16 text", hint + " as ASCII text");
  }
  if (absl::StrContains(file.text, "ENCRYPTED")) {
    return error("is protected by a password",
                 "remove the password, for example with `openssl pkey`");
  }
  return error(absl::StrCat("has a missing, incomplete or damaged ", what, " (",
                            reason, ")"),
               hint);
}

std::string NameText(const X509_NAME* name) {
  const OwnedBuffer buffer(BIO_new(BIO_s_mem()));
  X509_NAME_print_ex(buffer.get(), name, 0,
                     XN_FLAG_RFC2253 & ~ASN1_STRFLGS_ESC_MSB);
  char* text = nullptr;
  const auto size = BIO_get_mem_data(buffer.get(), &text);
  return {text, static_cast<size_t>(size)};
}

absl::Time TimeOf(const ASN1_TIME* time) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return absl::UnixEpoch();
  return absl::FromTM(parts, absl::UTCTimeZone());
}

// The text may come from a stranger and be printed.
std::string Escaped(const ASN1_STRING* text) {
  return absl::CEscape({reinterpret_cast<const char*>(text->data),
                        static_cast<size_t>(text->length)});
}

void AddAlternativeName(const GENERAL_NAME& name, Certificate& certificate) {
  if (name.type == GEN_DNS) {
    certificate.hosts.push_back(Escaped(name.d.dNSName));
  } else if (name.type == GEN_URI) {
    certificate.uris.push_back(Escaped(name.d.uniformResourceIdentifier));
  } else if (name.type == GEN_IPADD) {
    const ASN1_OCTET_STRING& address = *name.d.iPAddress;
    if (address.length != 4 && address.length != 16) return;
    char text[INET6_ADDRSTRLEN];
    certificate.hosts.emplace_back(
        inet_ntop(address.length == 4 ? AF_INET : AF_INET6, address.data, text,
                  sizeof(text)));
  }
}

}  // namespace

absl::StatusOr<std::vector<OwnedCertificate>> ParseCertificates(
    const PemFile& file) {
  const OwnedBuffer buffer = BufferOf(file.text);
  std::vector<OwnedCertificate> certificates;
  while (X509* next = PEM_read_bio_X509_AUX(buffer.get(), nullptr, NoPassword,
                                            nullptr)) {
    certificates.emplace_back(next);
  }
  // This is how OpenSSL reports the end of the text.
  if (certificates.empty() ||
      ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
    return Unreadable(file, "certificate");
  }
  ERR_clear_error();
  return certificates;
}

absl::StatusOr<OwnedKey> ParseKey(const PemFile& file) {
  OwnedKey key(PEM_read_bio_PrivateKey(BufferOf(file.text).get(), nullptr,
                                       NoPassword, nullptr));
  if (key == nullptr) return Unreadable(file, "private key");
  return key;
}

Certificate Describe(X509* certificate) {
  Certificate result;
  result.subject = NameText(X509_get_subject_name(certificate));
  result.issuer = NameText(X509_get_issuer_name(certificate));
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned int size = 0;
  X509_digest(certificate, EVP_sha256(), digest, &size);
  result.fingerprint =
      absl::BytesToHexString({reinterpret_cast<const char*>(digest), size});
  result.not_before = TimeOf(X509_get0_notBefore(certificate));
  result.not_after = TimeOf(X509_get0_notAfter(certificate));
  const Owned<GENERAL_NAMES, GENERAL_NAMES_free> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(
          certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    AddAlternativeName(*sk_GENERAL_NAME_value(names.get(), i), result);
  }
  result.ca = X509_check_ca(certificate) != 0;
  result.for_servers =
      X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) == 1;
  result.for_clients =
      X509_check_purpose(certificate, X509_PURPOSE_SSL_CLIENT, 0) == 1;
  return result;
}

void TuneServerConnection(SSL* connection) {
  // A trusted CA need not be a root.
  X509_VERIFY_PARAM_set_flags(SSL_get0_param(connection),
                              X509_V_FLAG_PARTIAL_CHAIN);
  // No session is resumed, so each connection shows a certificate that is valid
  // now.
  SSL_set_options(connection, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
  SSL_set_num_tickets(connection, 0);
  SSL_set_not_resumable_session_callback(connection,
                                         [](SSL*, int) { return 1; });
  // gRPC enables only P-256. In TLS 1.2, this list also limits the curves of
  // certificates.
  CHECK(SSL_set1_groups_list(connection, "P-256:X25519:P-384:P-521") == 1)
      << "OpenSSL lacks a standard curve: " << TakeOpenSslError();
  // Otherwise an idle connection keeps two record buffers.
  SSL_set_mode(connection, SSL_MODE_RELEASE_BUFFERS);
  // For TLS 1.3, OpenSSL prefers AES-256, although AES-128 is a quarter faster.
  std::vector<std::string> names;
  const STACK_OF(SSL_CIPHER)* suites = SSL_get_ciphers(connection);
  for (int i = 0; i < sk_SSL_CIPHER_num(suites); ++i) {
    const SSL_CIPHER* suite = sk_SSL_CIPHER_value(suites, i);
    if (SSL_CIPHER_get_kx_nid(suite) != NID_kx_any) continue;
    const bool fast = SSL_CIPHER_get_cipher_nid(suite) == NID_aes_128_gcm;
    names.insert(fast ? names.begin() : names.end(),
                 SSL_CIPHER_get_name(suite));
  }
  CHECK(SSL_set_ciphersuites(connection, absl::StrJoin(names, ":").c_str()))
      << "OpenSSL refused its own cipher suites: " << TakeOpenSslError();
  // A client that prefers ChaCha20 probably has no instructions for AES.
  SSL_set_options(connection,
                  SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
}

std::string TakeOpenSslError() {
  const char* reason = ERR_reason_error_string(ERR_get_error());
  ERR_clear_error();
  return reason == nullptr ? "unknown reason" : reason;
}

env::PeerCertificate PeerOf(X509* certificate, bool common_name) {
  if (certificate == nullptr) return {};
  const Certificate described = Describe(certificate);
  env::PeerCertificate peer{.user = described.subject,
                            .fingerprint = described.fingerprint};
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  const int index = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (common_name && index >= 0 &&
      X509_NAME_get_index_by_NID(subject, NID_commonName, index) < 0) {
    unsigned char* text = nullptr;
    const int size = ASN1_STRING_to_UTF8(
        &text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index)));
    std::string name(text, text + std::max(size, 0));
    OPENSSL_free(text);
    if (!name.empty() && name.find_first_of(":=") == name.npos) {
      peer.user = name;
      return peer;
    }
  }
  if (const std::string java = JavaNameText(subject); java != peer.user)
    peer.alias = java;
  // Without a scheme, a URI could be the name of a user with a password.
  if (X509_NAME_entry_count(subject) == 0 && !described.uris.empty() &&
      absl::StrContains(described.uris[0], ':'))
    peer.user = described.uris[0];
  return peer;
}

}  // namespace barnabas::tls
