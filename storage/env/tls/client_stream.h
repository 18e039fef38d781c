// ClientStream: a blocking TCP connection of a client, with or without TLS.
//
// Use a stream on one thread at a time. It raises no SIGPIPE. Each call ends
// within its timeout, apart from the resolution of a name. After an error, only
// destroy the stream.
//
// Errors: REQUEST_TIMED_OUT; UNAUTHENTICATED if a file is unusable or one side
// refuses the other; otherwise BROKER_NOT_AVAILABLE.
#ifndef BARNABAS_STORAGE_ENV_TLS_CLIENT_STREAM_H_
#define BARNABAS_STORAGE_ENV_TLS_CLIENT_STREAM_H_

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "storage/env/system_clock.h"
#include "storage/env/tls/certificate.h"

struct ssl_ctx_st;
struct ssl_st;

namespace barnabas::tls {

// A store may be PEM, PKCS12 or JKS. It is absent if it has no path, and is
// read from its path if it has no text.
struct ClientOptions {
  // It may also be a directory of OpenSSL. If absent, the CAs of the system.
  PemFile trust_store = {};
  std::string trust_store_password = {};
  PemFile key_store = {};
  std::string key_store_password = {};
  std::string key_password = {};
  // The certificates of the key in PEM format, if the key store lacks them.
  PemFile chain = {};
  bool checks_issuer = true;
  bool checks_host = true;
  bool permits_tls12 = true;
  bool permits_tls13 = true;
  // Names of IANA or OpenSSL, with commas or colons. If empty, the defaults.
  std::string cipher_suites = {};
};

// The loaded files. Streams on several threads may share them.
struct ClientContext {
  static absl::StatusOr<ClientContext> Load(const ClientOptions& options);

  std::shared_ptr<ssl_ctx_st> openssl;
  bool checks_host = true;
  // The subject of the client's certificate as Java spells it, or empty.
  std::string subject;
};

class ClientStream {
 public:
  // `endpoint` is "host:port" or "[IPv6]:port". Without `context`, the stream
  // is plaintext. The addresses of the host share the timeout.
  static absl::StatusOr<std::unique_ptr<ClientStream>> Open(
      const std::string& endpoint, const ClientContext* context,
      absl::Duration timeout);
  ClientStream(const ClientStream&) = delete;
  ClientStream& operator=(const ClientStream&) = delete;
  ~ClientStream();

  absl::Status Send(std::string_view bytes, absl::Duration timeout);
  // Receives exactly `size` bytes.
  absl::Status Receive(char* buffer, size_t size, absl::Duration timeout);
  // Waits for `time`. Returns false early if the server closes the connection.
  bool StaysOpenFor(absl::Duration time);

  // Whether the server has asked for the certificate of the client.
  bool certificate_requested() const { return certificate_requested_; }

 private:
  ClientStream() = default;

  void SetTimeout(absl::Duration timeout);
  absl::Status Await(int16_t events);
  absl::Status Connect(const std::string& host, const std::string& port,
                       absl::Duration timeout);
  absl::Status Handshake(const std::string& host, const ClientContext& context);
  absl::Status SendToSocket(std::string_view bytes);
  absl::Status FlushTls();
  // Returns OK when the call of OpenSSL with this result can be repeated.
  absl::Status ContinueTls(int result);

  const env::SystemClock clock_{};

  int socket_ = -1;
  // It reads from the socket, but writes to memory, which avoids SIGPIPE.
  ssl_st* ssl_ = nullptr;
  bool certificate_requested_ = false;
  // The limits of the current call.
  absl::Duration timeout_;
  absl::Duration deadline_;
};

}  // namespace barnabas::tls

#endif  // BARNABAS_STORAGE_ENV_TLS_CLIENT_STREAM_H_
