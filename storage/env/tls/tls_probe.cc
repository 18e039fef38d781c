#include "storage/env/tls/tls_probe.h"

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string_view>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/system_clock.h"
#include "storage/env/tls/certificate_source.h"
#include "storage/env/tls/openssl.h"

namespace barnabas::tls {
namespace {

// The preface of an HTTP/2 client with an empty SETTINGS frame (RFC 9113, 3.4).
constexpr std::string_view kClientPreface(
    "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0", 33);
// Kafka's ApiVersions request of version 0, which needs no login. The answer
// repeats the correlation id "port" after its length.
constexpr std::string_view kKafkaRequest("\0\0\0\12\0\22\0\0port\0\0", 14);
constexpr unsigned char kHttp2Alpn[] = {2, 'h', '2'};
// Long enough for one repetition of a lost SYN.
constexpr absl::Duration kProbeConnectMax = absl::Milliseconds(1200);
constexpr int kProbeReadBytes = 4096;

// An HTTP/2 server begins with a short frame, whose length has three bytes.
bool BeginsHttp2(const std::string& bytes) { return bytes.starts_with('\0'); }

// Returns the name of the protocol of an answer, or "" if it is unknown.
std::string OtherProtocolOf(const std::string& answer) {
  if (answer.starts_with("HTTP/")) return "HTTP";
  return answer.find("port") == 4 ? "Kafka's protocol" : "";
}

// One TCP connection at a time. All of them share a deadline.
class ProbeSocket {
 public:
  ProbeSocket(const addrinfo* addresses, absl::Duration timeout)
      : addresses_(addresses), deadline_(clock_.Monotonic() + timeout) {}
  ProbeSocket(const ProbeSocket&) = delete;
  ProbeSocket& operator=(const ProbeSocket&) = delete;
  ~ProbeSocket() {
    if (socket_ >= 0) ::close(socket_);
  }

  // Returns 0, or the errno of the last address.
  int Connect() {
    int error = 0;
    for (const addrinfo* at = addresses_; at != nullptr; at = at->ai_next) {
      error = ConnectTo(*at);
      if (error == 0) break;
    }
    return error;
  }

  // Sends `bytes` and returns the next bytes of the server. The result is empty
  // after the deadline, and if the connection is closed.
  std::string Exchange(std::string_view bytes) {
    while (!bytes.empty() && Await(POLLOUT)) {
      const ssize_t sent =
          ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      // The server may have answered before it closed the connection.
      if (sent < 0) break;
      bytes.remove_prefix(sent);
    }
    if (!Await(POLLIN)) return "";
    std::string answer(kProbeReadBytes, '\0');
    const ssize_t got = ::recv(socket_, answer.data(), answer.size(), 0);
    answer.resize(std::max<ssize_t>(got, 0));
    return answer;
  }

  bool TimedOut() const { return clock_.Monotonic() >= deadline_; }

 private:
  int ConnectTo(const addrinfo& address) {
    if (socket_ >= 0) ::close(socket_);
    socket_ = ::socket(address.ai_family,
                       SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (socket_ < 0) return errno;
    if (::connect(socket_, address.ai_addr, address.ai_addrlen) == 0) return 0;
    if (errno != EINPROGRESS) return errno;
    if (!Await(POLLOUT, kProbeConnectMax)) return ETIMEDOUT;
    int error = 0;
    socklen_t size = sizeof(error);
    return ::getsockopt(socket_, SOL_SOCKET, SO_ERROR, &error, &size) == 0
               ? error
               : errno;
  }

  bool Await(int16_t events, absl::Duration limit = absl::InfiniteDuration()) {
    const absl::Duration end = std::min(deadline_, clock_.Monotonic() + limit);
    while (clock_.Monotonic() < end) {
      pollfd wait{socket_, events, 0};
      const int64_t ms = std::clamp<int64_t>(
          absl::ToInt64Milliseconds(end - clock_.Monotonic()), 1, 1000);
      if (::poll(&wait, 1, static_cast<int>(ms)) > 0) return true;
    }
    return false;
  }

  const env::SystemClock clock_{};
  const addrinfo* const addresses_;
  const absl::Duration deadline_;
  int socket_ = -1;
};

ProbeFinding FindingOf(int verification_error) {
  switch (verification_error) {
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
      return ProbeFinding::kUnknownCa;
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return ProbeFinding::kWrongName;
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return ProbeFinding::kExpired;
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return ProbeFinding::kNotYetValid;
    case X509_V_ERR_INVALID_PURPOSE:
      return ProbeFinding::kWrongUsage;
    default:
      return ProbeFinding::kInvalidCertificate;
  }
}

// The client's side of one TLS connection. OpenSSL reads and writes memory, so
// that a closed socket raises no SIGPIPE.
class ProbeHandshake {
 public:
  ProbeHandshake(ProbeSocket* socket, const std::string& server_name)
      : socket_(*socket), context_(SSL_CTX_new(TLS_client_method())) {
    result_.server_name = server_name;
    // Old versions are offered only to name them. OnChain refuses them.
    SSL_CTX_set_security_level(context_.get(), 0);
    SSL_CTX_set_min_proto_version(context_.get(), TLS1_VERSION);
    SSL_CTX_set_alpn_protos(context_.get(), kHttp2Alpn, sizeof(kHttp2Alpn));
    SSL_CTX_set_verify(context_.get(), SSL_VERIFY_PEER, nullptr);
    SSL_CTX_set_cert_verify_callback(
        context_.get(),
        [](X509_STORE_CTX* store, void* self) {
          return static_cast<ProbeHandshake*>(self)->OnChain(store) ? 1 : 0;
        },
        this);
    SSL_CTX_set_cert_cb(
        context_.get(),
        [](SSL*, void* self) {
          static_cast<ProbeHandshake*>(self)->certificate_requested_ = true;
          return 1;
        },
        this);
  }

  absl::Status LoadFiles(const ProbeRequest& request) {
    CertificateSource::Options files;
    files.system_cas = request.ca_file.empty();
    if (!files.system_cas) files.ca_paths = {request.ca_file};
    const auto source =
        CertificateSource::Open(files, env::SystemClock().Wall());
    // A system may have no CAs. Every issuer is then unknown.
    if (!files.system_cas) RETURN_IF_ERROR(source.status());
    if (source.ok()) {
      ASSIGN_OR_RETURN(const auto cas,
                       ParseCertificates((*source)->current()->cas));
      for (const OwnedCertificate& ca : cas) {
        X509_STORE_add_cert(SSL_CTX_get_cert_store(context_.get()), ca.get());
      }
    }
    if (request.certificate_file.empty()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const PemFile key_file, ReadPemFile(request.key_file));
    ASSIGN_OR_RETURN(const OwnedKey key, ParseKey(key_file));
    if (SSL_CTX_use_certificate_chain_file(
            context_.get(), request.certificate_file.c_str()) == 1 &&
        SSL_CTX_use_PrivateKey(context_.get(), key.get()) == 1) {
      return absl::OkStatus();
    }
    return MakeError(
        ErrorCode::kUnauthenticated,
        absl::StrCat(request.certificate_file, " cannot be used with ",
                     request.key_file, ": ", TakeOpenSslError()),
        "use a certificate together with its own key");
  }

  ProbeResult Run(std::string_view greeting = kClientPreface) {
    ERR_clear_error();
    ssl_.reset(SSL_new(context_.get()));
    SSL* ssl = ssl_.get();
    SSL_set_bio(ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    const char* name = result_.server_name.c_str();
    if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), name) != 1) {
      SSL_set1_host(ssl, name);
      SSL_set_tlsext_host_name(ssl, name);
    }
    std::string answer(kProbeReadBytes, '\0');
    if (Complete([&] { return SSL_connect(ssl); }) &&
        SSL_write(ssl, greeting.data(), static_cast<int>(greeting.size())) >
            0 &&
        Complete(
            [&] { return SSL_read(ssl, answer.data(), kProbeReadBytes); })) {
      result_.detail = OtherProtocolOf(answer);
      result_.finding = BeginsHttp2(answer) && result_.detail.empty()
                            ? ProbeFinding::kAccepted
                            : ProbeFinding::kOtherProtocol;
    } else if (result_.finding == ProbeFinding::kUnknown) {
      OnClosed();
    }
    ERR_clear_error();
    return result_;
  }

 private:
  // Repeats an operation of OpenSSL as long as it needs bytes of the server.
  template <typename Operation>
  bool Complete(Operation operation) {
    for (int result = operation(); result <= 0; result = operation()) {
      if (SSL_get_error(ssl_.get(), result) != SSL_ERROR_WANT_READ) {
        return false;
      }
      BIO* out = SSL_get_wbio(ssl_.get());
      std::string bytes(BIO_ctrl_pending(out), '\0');
      BIO_read(out, bytes.data(), static_cast<int>(bytes.size()));
      bytes = socket_.Exchange(bytes);
      if (bytes.empty()) return false;
      BIO_write(SSL_get_rbio(ssl_.get()), bytes.data(),
                static_cast<int>(bytes.size()));
    }
    return true;
  }

  // Returns whether the handshake continues.
  bool OnChain(X509_STORE_CTX* store) {
    const auto* sent = X509_STORE_CTX_get0_untrusted(store);
    for (int i = 0; i < sk_X509_num(sent); ++i) {
      result_.chain.push_back(Describe(sk_X509_value(sent, i)));
    }
    result_.version = SSL_get_version(ssl_.get());
    if (SSL_version(ssl_.get()) < TLS1_2_VERSION) {
      result_.finding = ProbeFinding::kOldVersion;
      return false;
    }
    // Debian's default, which gRPC uses: no SHA-1, no RSA below 2,048 bits.
    X509_STORE_CTX_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
    X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(store), 2);
    if (X509_verify_cert(store) == 1) return true;
    const int error = X509_STORE_CTX_get_error(store);
    result_.finding = FindingOf(error);
    result_.detail = X509_verify_cert_error_string(error);
    X509* refused = X509_STORE_CTX_get_current_cert(store);
    if (refused != nullptr) result_.refused = Describe(refused);
    return false;
  }

  void OnClosed() {
    if (socket_.TimedOut()) {
      result_.detail = "it did not answer in time";
      return;
    }
    result_.detail =
        ERR_peek_error() != 0 ? TakeOpenSslError() : "it closed the connection";
    if (!certificate_requested_) return;
    X509* own = SSL_get_certificate(ssl_.get());
    result_.finding = own == nullptr ? ProbeFinding::kCertificateRequired
                                     : ProbeFinding::kCertificateRefused;
    if (own != nullptr) result_.refused = Describe(own);
  }

  ProbeSocket& socket_;
  const Owned<SSL_CTX, SSL_CTX_free> context_;
  Owned<SSL, SSL_free> ssl_;
  bool certificate_requested_ = false;
  ProbeResult result_;
};

ProbeResult ResultWith(ProbeFinding finding, const std::string& detail = "") {
  ProbeResult result;
  result.finding = finding;
  result.detail = detail;
  return result;
}

ProbeResult ProbeAsPlaintextClient(ProbeSocket* socket,
                                   ProbeHandshake* handshake) {
  const std::string answer = socket->Exchange(kClientPreface);
  if (BeginsHttp2(answer)) return ResultWith(ProbeFinding::kAccepted);
  if (!socket->TimedOut() && socket->Connect() == 0 &&
      !handshake->Run().chain.empty()) {
    return ResultWith(ProbeFinding::kTlsPort);
  }
  return ResultWith(
      answer.empty() ? ProbeFinding::kUnknown : ProbeFinding::kOtherProtocol,
      OtherProtocolOf(answer));
}

ProbeResult ProbeAsTlsClient(ProbeSocket* socket, ProbeHandshake* handshake) {
  ProbeResult result = handshake->Run();
  if (!result.chain.empty() || socket->TimedOut() || socket->Connect() != 0) {
    return result;
  }
  const std::string answer = socket->Exchange(kClientPreface);
  if (BeginsHttp2(answer)) return ResultWith(ProbeFinding::kPlaintextPort);
  if (answer.empty() || answer[0] == SSL3_RT_ALERT) return result;
  return ResultWith(ProbeFinding::kOtherProtocol, OtherProtocolOf(answer));
}

// A Kafka listener closes the connection of a gRPC client without an answer,
// which looks like a refused certificate. Returns `result` for other servers.
ProbeResult ProbeAsKafkaClient(ProbeSocket* socket, ProbeHandshake* handshake,
                               ProbeResult result) {
  const bool closed = result.finding == ProbeFinding::kUnknown ||
                      result.finding == ProbeFinding::kCertificateRequired ||
                      result.finding == ProbeFinding::kCertificateRefused;
  if (!closed || socket->TimedOut() || socket->Connect() != 0) return result;
  std::string protocol;
  if (result.chain.empty()) {
    protocol = OtherProtocolOf(socket->Exchange(kKafkaRequest));
  } else if (const ProbeResult again = handshake->Run(kKafkaRequest);
             again.finding == ProbeFinding::kOtherProtocol) {
    protocol = again.detail;
  }
  if (protocol.empty()) return result;
  result.finding = ProbeFinding::kOtherProtocol;
  result.detail = protocol;
  return result;
}

}  // namespace

absl::StatusOr<ProbeResult> Probe(const ProbeRequest& request) {
  const size_t colon = request.endpoint.rfind(':');
  const std::string host(absl::StripSuffix(
      absl::StripPrefix(request.endpoint.substr(0, colon), "["), "]"));
  const std::string port = request.endpoint.substr(colon + 1);
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV;
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), port.c_str(), &hints, &found) != 0) {
    return ResultWith(ProbeFinding::kUnresolved, "the name cannot be resolved");
  }
  const Owned<addrinfo, freeaddrinfo> addresses(found);
  ProbeSocket socket(found, request.timeout);
  if (const int error = socket.Connect(); error != 0) {
    return ResultWith(ProbeFinding::kUnreachable,
                      std::generic_category().message(error));
  }
  ProbeHandshake handshake(
      &socket, request.server_name.empty() ? host : request.server_name);
  if (request.tls) RETURN_IF_ERROR(handshake.LoadFiles(request));
  return ProbeAsKafkaClient(&socket, &handshake,
                            request.tls
                                ? ProbeAsTlsClient(&socket, &handshake)
                                : ProbeAsPlaintextClient(&socket, &handshake));
}

}  // namespace barnabas::tls
