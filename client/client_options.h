// ClientOptions: the options that producer, consumer and admin client share.
//
// The functions that create clients validate them.
#ifndef BARNABAS_CLIENT_CLIENT_OPTIONS_H_
#define BARNABAS_CLIENT_CLIENT_OPTIONS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "proto/types/error.h"

namespace barnabas::client {

// A finished call of an Admin.
struct AdminCall {
  // "barnabas.v1.TopicAdmin/CreateTopics"
  std::string method;
  absl::Status status;
  // Including all attempts.
  absl::Duration took;
};

// Encryption of the connections. TLS is used if any member is set. The files
// have PEM format. When they change, new connections use the new content.
struct TlsOptions {
  bool enabled = false;
  // The CAs that vouch for the nodes: a file, or a folder with files named
  // ca*.crt. Those of the system if empty.
  std::string ca_file;
  // The identity of this client, if the cluster requires one.
  std::string certificate_file;
  std::string key_file;
  // The name that the certificates of the nodes must have, instead of the host
  // to which the client connects.
  std::string server_name;

  bool operator==(const TlsOptions&) const = default;
  bool used() const { return *this != TlsOptions{}; }
};

// How the client proves its identity. Set at most one of `user`, `token_file`,
// `token` and `node_id`. Without any, the certificate is the identity.
struct Credentials {
  std::string user = {};
  std::string password = {};
  // A file with a token. It is read before calls and new streams, but a busy
  // client reads it only every 10 ms. While it is missing or empty, the client
  // sends the last token.
  std::string token_file = {};
  // Returns a token for each call and each new stream. It runs on the threads
  // of the client, so it must be thread-safe and should keep its token. The
  // client retries after an Unavailable or DeadlineExceeded error of it.
  std::function<absl::StatusOr<std::string>()> token = {};
  // Permits sending a password or a token without TLS outside loopback.
  bool allow_plaintext = false;
  // Calls as this node. Only peer listeners accept that, and with TLS only from
  // the certificate of a node.
  std::optional<int32_t> node_id = {};
};

struct ClientOptions {
  // "host:port" of any brokers, or controllers for admin calls.
  // "localhost:9292" if empty.
  std::vector<std::string> bootstrap;
  // Identifies the client in logs.
  std::string client_name = "barnabas-cpp";
  // Deadline of a unary call.
  absl::Duration request_timeout = absl::Seconds(30);
  // First and longest wait between attempts. It doubles each time, with jitter.
  absl::Duration backoff_first = absl::Milliseconds(50);
  absl::Duration backoff_max = absl::Seconds(1);
  // Age at which metadata is refreshed.
  absl::Duration metadata_age_max = absl::Minutes(5);
  // Called by an Admin after each call, on the caller's thread, for tracing.
  // May be empty.
  std::function<void(const AdminCall&)> on_admin_call;
  TlsOptions tls = {};
  Credentials credentials = {};
};

// Whether the identity is not accepted or lacks a right. Clients do not retry
// after such an error.
inline bool IsAccessRefusal(const absl::Status& status) {
  if (!absl::IsUnauthenticated(status)) return absl::IsPermissionDenied(status);
  return CodeOf(status) != ErrorCode::kCredentialsExpired;
}

// Returns the endpoints in `options` without surrounding spaces and empty
// entries, or the default.
inline std::vector<std::string> BootstrapOf(const ClientOptions& options) {
  std::vector<std::string> endpoints;
  for (std::string endpoint : options.bootstrap) {
    absl::StripAsciiWhitespace(&endpoint);
    if (!endpoint.empty()) endpoints.push_back(std::move(endpoint));
  }
  if (endpoints.empty()) endpoints.push_back("localhost:9292");
  return endpoints;
}

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_CLIENT_OPTIONS_H_
