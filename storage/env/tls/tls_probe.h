// Connects to a gRPC port, to find out why a client cannot.
//
// gRPC reports most failures of TLS as a closed socket. A probe repeats the
// handshake with OpenSSL and waits for the first HTTP/2 frame. It makes no
// call, and shows its own certificate only to a server that it has verified.
//
// Thread-safe. A probe blocks for the resolution of the name, and then at most
// for its timeout. Errors are those of certificate.h, for the client's files.
#ifndef BARNABAS_STORAGE_ENV_TLS_TLS_PROBE_H_
#define BARNABAS_STORAGE_ENV_TLS_TLS_PROBE_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "storage/env/tls/certificate.h"

namespace barnabas::tls {

// How the client connects.
struct ProbeRequest {
  // "host:port".
  std::string endpoint = {};
  bool tls = true;
  // If empty, the CAs of the system.
  std::string ca_file = {};
  std::string certificate_file = {};
  std::string key_file = {};
  // If empty, the host.
  std::string server_name = {};
  absl::Duration timeout = absl::Seconds(2);
};

enum class ProbeFinding {
  kAccepted,
  // There was no TCP connection.
  kUnresolved,
  kUnreachable,
  // The server was silent, or closed the connection for an unknown reason.
  kUnknown,
  // The port does not speak the protocol of the client.
  kPlaintextPort,
  kTlsPort,
  kOtherProtocol,
  kOldVersion,
  // The client refuses the certificate of the server.
  kUnknownCa,
  kWrongName,
  kExpired,
  kNotYetValid,
  kWrongUsage,
  kInvalidCertificate,
  // The server asked for a certificate, and then closed the connection. gRPC
  // sends no alert that would confirm the cause.
  kCertificateRequired,
  kCertificateRefused,
};

struct ProbeResult {
  ProbeFinding finding = ProbeFinding::kUnknown;
  // The error of the system or of OpenSSL, if any.
  std::string detail;
  // The name that the certificate of the server must have.
  std::string server_name;
  // For example "TLSv1.3". Set together with `chain`.
  std::string version;
  // What the server sent, even if it is invalid. Its own certificate is first.
  std::vector<Certificate> chain;
  // The certificate that either side refused. It may be that of a CA.
  Certificate refused;
};

absl::StatusOr<ProbeResult> Probe(const ProbeRequest& request);

}  // namespace barnabas::tls

#endif  // BARNABAS_STORAGE_ENV_TLS_TLS_PROBE_H_
