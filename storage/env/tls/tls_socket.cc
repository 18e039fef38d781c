#include "storage/env/tls/tls_socket.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/env/tls/openssl.h"
#include "storage/env/tls/server_contexts.h"

namespace barnabas::tls {
namespace {

// The most that one TLS record contains.
constexpr size_t kTlsRecordBytes = 16 * kKiB;
// One system call reads two records. OpenSSL moves all unread bytes for each
// record, so a larger buffer is slower.
constexpr size_t kReadAheadBytes = 33 * kKiB;

class TlsSocket final : public env::Socket, private env::SocketEvents {
 public:
  TlsSocket(std::unique_ptr<env::Socket> tcp, Owned<SSL, SSL_free> connection)
      : tcp_(std::move(tcp)), connection_(std::move(connection)) {
    SSL* const ssl = connection_.get();
    // A repeated write has the same bytes, perhaps at another address.
    SSL_set_mode(ssl, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                          SSL_MODE_ENABLE_PARTIAL_WRITE);
    SSL_set_read_ahead(ssl, 1);
    SSL_set_default_read_buffer_len(ssl, kReadAheadBytes);
  }
  ~TlsSocket() override {
    // Tells the client that the data is complete, if the socket takes it.
    if (!failed_ && !InHandshake()) SSL_shutdown(connection_.get());
    ERR_clear_error();
  }

  absl::Status Start(env::SocketEvents* events) override {
    events_ = events;
    return tcp_->Start(this);
  }
  void SetInterest(env::Interest interest) override {
    interest.write |= interest.read && read_needs_write_;
    // OpenSSL may have read a part of these bytes already.
    interest.read_bytes = std::max(
        1, interest.read_bytes - static_cast<int32_t>(2 * kReadAheadBytes));
    tcp_->SetInterest(interest);
  }

  absl::StatusOr<size_t> Receive(char* buffer, size_t size) override {
    size_t done = 0;
    buffered_ = true;
    // SSL_get_error would take an earlier error of this thread for ours.
    ERR_clear_error();
    while (done < size) {
      size_t got = 0;
      const int result =
          SSL_read_ex(connection_.get(), buffer + done, size - done, &got);
      done += got;
      read_needs_write_ = SSL_want_write(connection_.get());
      if (result != 1) {
        // The next call fails again, so bytes before an error are not lost.
        const absl::Status status = StatusOf(result);
        if (status.ok()) buffered_ = false;
        if (done == 0) RETURN_IF_ERROR(status);
        break;
      }
      // The bytes that remain in the kernel cause another event.
      if (got < kTlsRecordBytes && SSL_has_pending(connection_.get()) == 0) {
        buffered_ = false;
        break;
      }
    }
    return done;
  }
  bool HasBuffered() const override { return buffered_; }

  absl::StatusOr<size_t> Send(
      absl::Span<const std::string_view> parts) override {
    std::array<char, kTlsRecordBytes> joined;
    size_t done = 0;
    // The number of bytes of parts[0] that were sent.
    size_t skip = 0;
    ERR_clear_error();
    while (!parts.empty()) {
      std::string_view record = parts[0].substr(skip, kTlsRecordBytes);
      if (record.size() < kTlsRecordBytes && parts.size() > 1) {
        size_t size = 0;
        for (size_t i = 0; i < parts.size() && size < joined.size(); ++i) {
          size += parts[i].copy(joined.data() + size, joined.size() - size,
                                i == 0 ? skip : 0);
        }
        record = std::string_view(joined.data(), size);
      }
      size_t sent = 0;
      const int result =
          SSL_write_ex(connection_.get(), record.data(), record.size(), &sent);
      if (result != 1) {
        RETURN_IF_ERROR(StatusOf(result));
        break;
      }
      done += sent;
      for (skip += sent; !parts.empty() && skip >= parts[0].size();
           parts.remove_prefix(1))
        skip -= parts[0].size();
    }
    return done;
  }

  bool sends_files() const override { return false; }
  absl::StatusOr<size_t> SendFile(const env::File&, int64_t, size_t) override {
    return absl::UnavailableError("TLS cannot send from a file");
  }
  void Cork(bool corked) override { tcp_->Cork(corked); }

  bool InHandshake() const override {
    return SSL_is_init_finished(connection_.get()) == 0;
  }
  env::PeerCertificate Peer(bool common_name) const override {
    return PeerOf(SSL_get0_peer_certificate(connection_.get()), common_name);
  }

 private:
  void OnReady(env::Readiness readiness) override {
    readiness.read |= readiness.write && read_needs_write_;
    events_->OnReady(readiness);
  }

  // Returns OK if the call only has to wait for the socket.
  absl::Status StatusOf(int result) {
    const int error = SSL_get_error(connection_.get(), result);
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE)
      return absl::OkStatus();
    failed_ = true;
    return absl::UnavailableError(TakeOpenSslError());
  }

  const std::unique_ptr<env::Socket> tcp_;
  const Owned<SSL, SSL_free> connection_;
  env::SocketEvents* events_ = nullptr;

  bool buffered_ = false;
  // The handshake has filled the socket.
  bool read_needs_write_ = false;
  bool failed_ = false;
};

}  // namespace

TlsSockets::TlsSockets(std::shared_ptr<const CertificateSource> source,
                       bool client_certificates)
    : contexts_(std::make_unique<ServerContexts>(std::move(source))),
      client_certificates_(client_certificates) {}

TlsSockets::~TlsSockets() = default;

std::unique_ptr<env::Socket> TlsSockets::Make(
    int descriptor, env::Poller* poller,
    std::function<void(const std::string&)> failed) {
  std::unique_ptr<env::Socket> tcp = env::MakeTcpSocket(descriptor, poller);
  Owned<SSL, SSL_free> connection(contexts_->NewConnection(std::move(failed)));
  SSL* const ssl = connection.get();
  if (ssl == nullptr || SSL_set_fd(ssl, descriptor) != 1) return nullptr;
  if (client_certificates_)
    SSL_set_verify(ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                   nullptr);
  SSL_set_accept_state(ssl);
  return std::make_unique<TlsSocket>(std::move(tcp), std::move(connection));
}

absl::StatusOr<std::unique_ptr<env::Socket>> MakeClientSocket(
    int descriptor, env::Poller* poller, const Credentials& credentials,
    const std::string& host) {
  std::unique_ptr<env::Socket> tcp = env::MakeTcpSocket(descriptor, poller);
  ASSIGN_OR_RETURN(const OwnedContext context, NodeContextOf(credentials));
  Owned<SSL, SSL_free> connection(SSL_new(context.get()));
  SSL* const ssl = connection.get();
  if (ssl == nullptr || SSL_set_fd(ssl, descriptor) != 1 ||
      (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host.c_str()) != 1 &&
       SSL_set1_host(ssl, host.c_str()) != 1)) {
    return absl::UnavailableError(TakeOpenSslError());
  }
  // A trusted CA need not be a root.
  X509_VERIFY_PARAM_set_flags(SSL_get0_param(ssl), X509_V_FLAG_PARTIAL_CHAIN);
  SSL_set_connect_state(ssl);
  return std::make_unique<TlsSocket>(std::move(tcp), std::move(connection));
}

}  // namespace barnabas::tls
