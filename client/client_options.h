// ClientOptions: the options that producer, consumer and admin client share.
//
// The functions that create clients validate them.
#ifndef BARNABAS_CLIENT_CLIENT_OPTIONS_H_
#define BARNABAS_CLIENT_CLIENT_OPTIONS_H_

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/time/time.h"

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
};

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
