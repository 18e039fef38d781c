#include "storage/env/tls/client_stream.h"

#include <glog/logging.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "proto/types/units.h"
#include "storage/env/net/socket_address.h"
#include "storage/env/tls/java_name.h"
#include "storage/env/tls/key_store.h"
#include "storage/env/tls/openssl.h"

namespace barnabas::tls {
namespace {

// The bytes of TLS that one system call transfers.
constexpr size_t kTransferBytes = 128 * kKiB;
constexpr char kReachHint[] =
    "check the address, and that this machine can reach the server";

absl::Status StreamFailure(const std::string& what) {
  return MakeError(ErrorCode::kBrokerNotAvailable, what, kReachHint);
}

absl::Status ClosedByServer() {
  return StreamFailure("the server closed the connection");
}

absl::Status SocketFailure(int error) {
  if (error == EPIPE || error == ECONNRESET) return ClosedByServer();
  return StreamFailure(std::generic_category().message(error));
}

absl::StatusOr<PemFile> ContentOfStore(const PemFile& store) {
  return store.text.empty() ? ReadPemFile(store.path) : store;
}

absl::Status LoadTrustStore(const ClientOptions& options, SSL_CTX* context) {
  PemFile store = options.trust_store;
  if (store.path.empty()) store.path = SystemCaFile();
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  // A trusted CA need not be a root.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context),
                              X509_V_FLAG_PARTIAL_CHAIN);
  std::error_code reported_below;
  if (store.text.empty() &&
      std::filesystem::is_directory(store.path, reported_below) &&
      SSL_CTX_load_verify_dir(context, store.path.c_str()) == 1)
    return absl::OkStatus();
  ASSIGN_OR_RETURN(store, ContentOfStore(store));
  ASSIGN_OR_RETURN(const auto cas,
                   ParseTrustStore(store, options.trust_store_password));
  for (const OwnedCertificate& ca : cas) {
    CHECK(X509_STORE_add_cert(SSL_CTX_get_cert_store(context), ca.get()) == 1)
        << "no memory for a CA";
  }
  return absl::OkStatus();
}

// Returns the subject.
absl::StatusOr<std::string> LoadKeyStore(const ClientOptions& options,
                                         SSL_CTX* context) {
  ASSIGN_OR_RETURN(const PemFile store, ContentOfStore(options.key_store));
  ASSIGN_OR_RETURN(
      KeyEntry entry,
      ParseKeyStore(store, options.key_store_password, options.key_password));
  if (!options.chain.path.empty()) {
    ASSIGN_OR_RETURN(const PemFile chain, ContentOfStore(options.chain));
    ASSIGN_OR_RETURN(entry.chain, ParseCertificates(chain));
  }
  ERR_clear_error();
  bool usable = !entry.chain.empty() &&
                SSL_CTX_use_cert_and_key(context, entry.chain[0].get(),
                                         entry.key.get(), nullptr, 1) == 1;
  for (size_t i = 1; usable && i < entry.chain.size(); ++i)
    usable = SSL_CTX_add1_chain_cert(context, entry.chain[i].get()) == 1;
  if (usable) return JavaNameText(X509_get_subject_name(entry.chain[0].get()));
  return MakeError(ErrorCode::kUnauthenticated,
                   absl::StrCat("the key of ", store.path, " cannot be used: ",
                                entry.chain.empty() ? "it has no certificate"
                                                    : TakeOpenSslError()),
                   "use a certificate together with its own key");
}

absl::Status LimitCipherSuites(const std::string& list, SSL_CTX* context) {
  std::vector<std::string> tls12, tls13;
  const std::vector<std::string> names =
      absl::StrSplit(list, absl::ByAnyChar(",: "), absl::SkipEmpty());
  for (const std::string& name : names) {
    const std::string own =
        name.starts_with("TLS_") ? OPENSSL_cipher_name(name.c_str()) : name;
    if (own != "(NONE)")
      (own.starts_with("TLS_") ? tls13 : tls12).push_back(own);
  }
  // A list with OpenSSL's names does not apply to TLS 1.3.
  if (tls13.empty() && list.starts_with("TLS_"))
    SSL_CTX_set_max_proto_version(context, TLS1_2_VERSION);
  if (tls12.empty()) SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  const auto apply = [&](const std::vector<std::string>& suites, auto set) {
    return suites.empty() ||
           set(context, absl::StrJoin(suites, ":").c_str()) == 1;
  };
  if (tls12.size() + tls13.size() > 0 &&
      apply(tls12, SSL_CTX_set_cipher_list) &&
      apply(tls13, SSL_CTX_set_ciphersuites))
    return absl::OkStatus();
  ERR_clear_error();
  return MakeError(ErrorCode::kUnauthenticated,
                   "the configured cipher suites are not available",
                   "choose among those of `openssl ciphers -stdname`");
}

}  // namespace

absl::StatusOr<ClientContext> ClientContext::Load(
    const ClientOptions& options) {
  SSL_CTX* const context = SSL_CTX_new(TLS_client_method());
  CHECK(context != nullptr) << "OpenSSL lacks TLS: " << TakeOpenSslError();
  ClientContext result{{context, SSL_CTX_free}, options.checks_host, ""};
  SSL_CTX_set_min_proto_version(
      context, options.permits_tls12 ? TLS1_2_VERSION : TLS1_3_VERSION);
  if (!options.permits_tls13)
    SSL_CTX_set_max_proto_version(context, TLS1_2_VERSION);
  // Receive detects a truncated message by its size.
  SSL_CTX_set_options(context,
                      SSL_OP_IGNORE_UNEXPECTED_EOF | SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_read_ahead(context, 1);
  SSL_CTX_set_default_read_buffer_len(context, kTransferBytes);
  if (!options.cipher_suites.empty())
    RETURN_IF_ERROR(LimitCipherSuites(options.cipher_suites, context));
  if (options.checks_issuer) RETURN_IF_ERROR(LoadTrustStore(options, context));
  if (!options.key_store.path.empty()) {
    ASSIGN_OR_RETURN(result.subject, LoadKeyStore(options, context));
  }
  return result;
}

absl::StatusOr<std::unique_ptr<ClientStream>> ClientStream::Open(
    const std::string& endpoint, const ClientContext* context,
    absl::Duration timeout) {
  const size_t colon = endpoint.rfind(':');
  std::string host = endpoint.substr(0, colon);
  if (host.starts_with('[')) host = host.substr(1, host.size() - 2);
  std::unique_ptr<ClientStream> stream(new ClientStream);
  const absl::Duration deadline = stream->clock_.Monotonic() + timeout;
  RETURN_IF_ERROR(stream->Connect(host, endpoint.substr(colon + 1), timeout));
  stream->timeout_ = timeout;
  stream->deadline_ = deadline;
  if (context != nullptr) RETURN_IF_ERROR(stream->Handshake(host, *context));
  return stream;
}

ClientStream::~ClientStream() {
  SSL_free(ssl_);
  if (socket_ >= 0) ::close(socket_);
}

void ClientStream::SetTimeout(absl::Duration timeout) {
  timeout_ = timeout;
  deadline_ = clock_.Monotonic() + timeout;
}

absl::Status ClientStream::Await(int16_t events) {
  do {
    pollfd wait{socket_, events, 0};
    const int64_t ms = std::clamp<int64_t>(
        absl::ToInt64Milliseconds(deadline_ - clock_.Monotonic()), 1, 60'000);
    if (::poll(&wait, 1, static_cast<int>(ms)) > 0) return absl::OkStatus();
  } while (clock_.Monotonic() < deadline_);
  return MakeError(
      ErrorCode::kRequestTimedOut,
      "the server did not answer within " +
          absl::FormatDuration(absl::Trunc(timeout_, absl::Milliseconds(1))),
      kReachHint);
}

absl::Status ClientStream::Connect(const std::string& host,
                                   const std::string& port,
                                   absl::Duration timeout) {
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  wanted.ai_flags = AI_NUMERICSERV;
  addrinfo* found = nullptr;
  if (const int error =
          getaddrinfo(host.c_str(), port.c_str(), &wanted, &found))
    return StreamFailure(
        absl::StrCat("the host cannot be resolved: ", gai_strerror(error)));
  const Owned<addrinfo, freeaddrinfo> owner(found);
  std::vector<env::SocketAddress> addresses;
  for (; found != nullptr; found = found->ai_next) {
    env::SocketAddress& address = addresses.emplace_back();
    address.size = found->ai_addrlen;
    std::memcpy(&address.storage, found->ai_addr, address.size);
  }
  const auto connect = [&](const env::SocketAddress& address) {
    if (socket_ >= 0) ::close(socket_);
    const absl::StatusOr<int> opened = env::BeginConnecting(address);
    socket_ = opened.value_or(-1);
    if (!opened.ok())
      return StreamFailure(std::string(opened.status().message()));
    SetTimeout(timeout / std::ssize(addresses));
    RETURN_IF_ERROR(Await(POLLOUT));
    int error = 0;
    socklen_t size = sizeof(error);
    if (::getsockopt(socket_, SOL_SOCKET, SO_ERROR, &error, &size) != 0)
      error = errno;
    return error == 0 ? absl::OkStatus() : SocketFailure(error);
  };
  absl::Status status = StreamFailure("the host has no address");
  for (size_t i = 0; i < addresses.size() && !status.ok(); ++i)
    status = connect(addresses[i]);
  return status;
}

absl::Status ClientStream::Handshake(const std::string& host,
                                     const ClientContext& context) {
  ssl_ = SSL_new(context.openssl.get());
  CHECK(ssl_ != nullptr) << "no memory for a connection";
  SSL_set_bio(ssl_, BIO_new_socket(socket_, BIO_NOCLOSE), BIO_new(BIO_s_mem()));
  SSL_set_cert_cb(
      ssl_,
      [](SSL*, void* requested) {
        *static_cast<bool*>(requested) = true;
        return 1;
      },
      &certificate_requested_);
  const Owned<ASN1_OCTET_STRING, ASN1_OCTET_STRING_free> address(
      a2i_IPADDRESS(host.c_str()));
  // SSL_set1_host also accepts an IP address, but the extension does not.
  if ((context.checks_host && SSL_set1_host(ssl_, host.c_str()) != 1) ||
      (address == nullptr && SSL_set_tlsext_host_name(ssl_, host.c_str()) != 1))
    return StreamFailure("the host name is invalid: " + TakeOpenSslError());
  absl::Status status;
  while (status.ok()) {
    ERR_clear_error();
    const int result = SSL_connect(ssl_);
    if (result == 1) return FlushTls();
    status = ContinueTls(result);
  }
  if (SSL_get_state(ssl_) != TLS_ST_CW_CLNT_HELLO ||
      !absl::IsUnavailable(status))
    return status;
  // Kafka 2.8 sends no valid alert if the sides share no cipher suite.
  return WithHint(WithContext(status, "the port does not seem to use TLS"),
                  "connect without TLS; if the port does use TLS, compare the "
                  "versions and cipher suites of both sides");
}

absl::Status ClientStream::ContinueTls(int result) {
  const int error = SSL_get_error(ssl_, result);
  if (error == SSL_ERROR_WANT_READ) {
    RETURN_IF_ERROR(FlushTls());
    return Await(POLLIN);
  }
  const int reason = ERR_GET_REASON(ERR_peek_error());
  const std::string text = TakeOpenSslError();
  if (error != SSL_ERROR_SSL) return ClosedByServer();
  // The alert only informs the server's log.
  FlushTls().IgnoreError();
  if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED) {
    const auto verdict = SSL_get_verify_result(ssl_);
    return MakeError(ErrorCode::kUnauthenticated,
                     absl::StrCat("the server's certificate is refused: ",
                                  X509_verify_cert_error_string(verdict)),
                     verdict == X509_V_ERR_HOSTNAME_MISMATCH ||
                             verdict == X509_V_ERR_IP_ADDRESS_MISMATCH
                         ? "use a host name that the certificate contains"
                         : "check that the trust store has the server's CA, "
                           "and that the certificate is valid now");
  }
  if (reason < SSL_AD_REASON_OFFSET || reason > SSL_AD_REASON_OFFSET + 255 ||
      reason == SSL_R_TLSV1_ALERT_INTERNAL_ERROR)
    return StreamFailure("TLS failed: " + text);
  if (!certificate_requested_) {
    return MakeError(
        ErrorCode::kUnauthenticated,
        "the server refuses the TLS handshake: " + text,
        "compare the TLS versions and cipher suites of both sides");
  }
  return MakeError(ErrorCode::kUnauthenticated,
                   absl::StrCat(SSL_get_certificate(ssl_) == nullptr
                                    ? "the server requires a"
                                    : "the server refuses the",
                                " client certificate: ", text),
                   "configure a key with a valid certificate from a CA that "
                   "the server trusts");
}

absl::Status ClientStream::SendToSocket(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent =
        ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent >= 0) {
      bytes.remove_prefix(sent);
    } else if (errno == EAGAIN) {
      RETURN_IF_ERROR(Await(POLLOUT));
    } else {
      return SocketFailure(errno);
    }
  }
  return absl::OkStatus();
}

absl::Status ClientStream::FlushTls() {
  char* bytes = nullptr;
  const auto size = BIO_get_mem_data(SSL_get_wbio(ssl_), &bytes);
  if (size == 0) return absl::OkStatus();
  RETURN_IF_ERROR(SendToSocket({bytes, static_cast<size_t>(size)}));
  CHECK(BIO_reset(SSL_get_wbio(ssl_)) == 1) << "a buffer can be emptied";
  return absl::OkStatus();
}

absl::Status ClientStream::Send(std::string_view bytes,
                                absl::Duration timeout) {
  SetTimeout(timeout);
  if (ssl_ == nullptr) return SendToSocket(bytes);
  absl::Status status;
  while (!bytes.empty() && status.ok()) {
    size_t sent = 0;
    ERR_clear_error();
    const int result = SSL_write_ex(
        ssl_, bytes.data(), std::min(bytes.size(), kTransferBytes), &sent);
    status = result == 1 ? FlushTls() : ContinueTls(result);
    bytes.remove_prefix(sent);
  }
  if (!absl::IsUnavailable(status)) return status;
  // The server may have sent its reason before it closed the connection.
  char byte = 0;
  const absl::Status alert = Receive(&byte, 1, absl::ZeroDuration());
  return absl::IsUnauthenticated(alert) ? alert : status;
}

absl::Status ClientStream::Receive(char* buffer, size_t size,
                                   absl::Duration timeout) {
  SetTimeout(timeout);
  while (size > 0) {
    size_t received = 0;
    if (ssl_ != nullptr) {
      ERR_clear_error();
      const int result = SSL_read_ex(ssl_, buffer, size, &received);
      if (result != 1) RETURN_IF_ERROR(ContinueTls(result));
    } else if (const ssize_t got = ::recv(socket_, buffer, size, 0); got >= 0) {
      if (got == 0) return ClosedByServer();
      received = got;
    } else {
      RETURN_IF_ERROR(errno == EAGAIN ? Await(POLLIN) : SocketFailure(errno));
    }
    buffer += received;
    size -= received;
  }
  return absl::OkStatus();
}

bool ClientStream::StaysOpenFor(absl::Duration time) {
  SetTimeout(time);
  return !Await(POLLRDHUP).ok();
}

}  // namespace barnabas::tls
