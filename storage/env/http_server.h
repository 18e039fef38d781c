// HttpServer: an HTTP/1 server for probes and metrics.
//
// It answers GET and HEAD requests for a fixed set of paths. The routes are
// callbacks that run on the thread of the server and must not block. Each
// connection serves one request. Its first byte selects plaintext or TLS;
// libevent's own HTTP server is not used, because it needs that choice earlier.
//
// Start fails with ADDRESS_IN_USE, PERMISSION_DENIED or INVALID_NODE_FILE.
// Clients get 404 (unknown path), 405 (method), 400 (headers), 403
// (certificate) or 413 (body). At most `connections_max` connections are open,
// none for longer than `connection_age_max`; others wait in the kernel's queue.
// Port 0 lets the kernel choose a port.
#ifndef BARNABAS_STORAGE_ENV_HTTP_SERVER_H_
#define BARNABAS_STORAGE_ENV_HTTP_SERVER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/types/units.h"
#include "storage/env/net/peer_certificate.h"

struct bufferevent;
struct event_base;

namespace barnabas::env {

struct HttpReply {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body;
};

using HttpRoute = std::function<HttpReply()>;

// Implemented in storage/env/tls. Called on the thread of the server.
class HttpTls {
 public:
  virtual ~HttpTls() = default;

  // Returns a stream that owns the descriptor, or null.
  virtual bufferevent* Accept(
      event_base* base, int descriptor,
      std::function<void(const std::string& cause)> failed) = 0;
  // Whether the client may read the restricted paths.
  virtual bool Permits(bufferevent* stream) const = 0;
  virtual PeerCertificate Peer(bufferevent* /*stream*/,
                               bool /*common_name*/) const {
    return {};
  }
  virtual void EndOutput(bufferevent* stream) const = 0;
};

class HttpServer {
 public:
  struct Options {
    std::string host;
    int32_t port = 0;
    // Paths, such as "/metrics", and their callbacks.
    std::map<std::string, HttpRoute> routes;
    int32_t connections_max = 256;
    int64_t header_bytes_max = 8 * kKiB;
    int64_t body_bytes_max = 16 * kKiB;
    absl::Duration idle_timeout = absl::Seconds(5);
    absl::Duration connection_age_max = absl::Seconds(30);
    // The accepted protocols. `tls` may be null.
    bool plaintext = true;
    std::shared_ptr<HttpTls> tls = nullptr;
    // The paths for which HttpTls::Permits is asked.
    std::set<std::string> restricted = {"/metrics"};
    // If set, it returns the part of a restricted body that the client may see.
    // `peer` is "host:port".
    std::function<std::string(const PeerCertificate& certificate,
                              const std::string& peer, std::string body)>
        filter = nullptr;
    bool common_name = false;
  };

  static absl::StatusOr<std::unique_ptr<HttpServer>> Start(
      const Options& options);

  // Stops and joins the thread.
  virtual ~HttpServer() = default;

  virtual int32_t port() const = 0;
};

// The routes that every node has: /livez, /readyz, /startupz and /metrics.
// `live`, `ready` and `started` return an empty string if the probe succeeds,
// otherwise the reason, which is sent with status 503.
struct NodeProbes {
  std::function<std::string()> live;
  std::function<std::string()> ready;
  std::function<std::string()> started;
  // Metrics in Prometheus' text format.
  std::function<std::string()> metrics;
  // If set, it answers /syncz like the other probes.
  std::function<std::string()> synced = nullptr;
};
std::map<std::string, HttpRoute> ProbeRoutes(const NodeProbes& probes);

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_HTTP_SERVER_H_
