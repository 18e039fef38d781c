// Listener: a gRPC server with its own accept loop and limits.
//
// Debian's gRPC 1.51 stops accepting connections after one shortage of file
// descriptors, decompresses messages without a limit, and keeps incomplete
// connections. The listener therefore accepts connections itself
// (env::TcpAcceptor), only keeps those that begin with the HTTP/2 preface or
// TLS, disables gRPC compression, and limits messages, streams and handshakes.
// It adds the health and reflection services. ConnectionWatch monitors what
// cannot be limited in gRPC and closes harmful connections.
//
// When a CA is removed, all earlier TLS connections are closed, spread over ten
// seconds. Those whose CA remains connect again.
//
// BrokerProcess and ControllerProcess create one per port. The owner calls
// Start, Shutdown and the destructor; everything else is thread-safe. Services,
// health status and extensions must outlive the listener. Errors:
// ADDRESS_IN_USE, PERMISSION_DENIED, INVALID_NODE_FILE. HTTP/1 clients get
// status 426.
#ifndef BARNABAS_CLIENT_SERVING_LISTENER_H_
#define BARNABAS_CLIENT_SERVING_LISTENER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/serving/call_metrics.h"
#include "client/serving/connection_guard.h"
#include "client/serving/health.h"
#include "client/serving/peer_memory_usage.h"
#include "proto/types/limits.h"
#include "storage/env/metrics.h"
#include "storage/env/net/tcp_acceptor.h"
#include "storage/env/tls/certificate_source.h"

namespace grpc {
class Server;
class ServerBuilder;
class Service;
}  // namespace grpc

namespace barnabas::rpc {

// A service and its full name: {v1::Discovery::service_full_name(), &x}.
struct ServedService {
  std::string name;
  grpc::Service* service = nullptr;
  // With TLS, only nodes of this cluster may call it (see Gate).
  bool nodes_only = false;
};

struct ListenerSecurity {
  // Null without TLS.
  std::shared_ptr<const tls::CertificateSource> certificates;
  bool plaintext = true;
  // Whether TLS clients need a certificate.
  bool client_certificates = false;
  std::string cluster_id;
};

// A connection that is silent for `time` gets a ping and must answer within
// `timeout`.
struct Keepalive {
  absl::Duration time = absl::Seconds(20);
  absl::Duration timeout = absl::Seconds(10);
};

struct ListenerOptions {
  // "client", "external" or "peer", for logs.
  std::string name;
  std::string host;
  int32_t port = 0;
  std::vector<ServedService> services;
  ListenerSecurity security;
  // May be null.
  HealthRegistry* health = nullptr;
  // Memory that the services use for clients. May be null.
  PeerMemoryUsage* held = nullptr;
  // Counts calls. May be null.
  CallMetrics* calls = nullptr;
  int64_t message_bytes_max = kMessageBytesMax;
  int32_t connections_max = kConnectionsMax;
  int32_t streams_per_connection_max = kStreamsPerConnectionMax;
  absl::Duration handshake_timeout = absl::Seconds(5);
  Keepalive keepalive;
  ConnectionGuard::Options guard;
  // Above this limit, the connections that use the most memory are closed. 0
  // means half of the memory of the machine or control group.
  int64_t memory_bytes_max = 0;
  // Idle connections may use a quarter of the memory of the machine or control
  // group. This listener gets this part of the quarter.
  double connection_memory_share = 1;
  // For other settings, such as completion queues and generic services.
  std::function<void(grpc::ServerBuilder*)> extend;
  // Connections that begin with these bytes go to `take_second` instead of gRPC
  // (see env::TcpAcceptor).
  std::string second_preface;
  std::function<void(int descriptor, const env::OpenConnection&)> take_second;
};

class Listener {
 public:
  // Binds the port, builds the server and accepts connections.
  static absl::StatusOr<std::unique_ptr<Listener>> Start(
      const ListenerOptions& options);

  // Shuts down immediately if Shutdown was not called.
  virtual ~Listener() = default;

  virtual int32_t port() const = 0;

  // Accepts no more connections. Calls and streams continue.
  virtual void StopAccepting() = 0;
  // Calls StopAccepting, waits up to `grace` until all calls have ended, then
  // cancels them. Services must end their streams with GoAway before.
  virtual void Shutdown(absl::Duration grace) = 0;

  virtual env::AcceptorFacts facts() const = 0;
  // Number of harmful connections closed so far.
  virtual int64_t offenders() const = 0;
  // Registers barnabas_connections and the counters of refused connections. The
  // listener must outlive the registry.
  virtual void RegisterMetrics(env::Registry* registry) const = 0;
  virtual env::TcpAcceptor* acceptor() = 0;
  virtual grpc::Server* server() = 0;
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_LISTENER_H_
