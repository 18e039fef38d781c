#include "client/serving/listener.h"

#include <fcntl.h>
#include <glog/logging.h>
#include <grpc/grpc.h>
#include <grpc/support/log.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <grpcpp/support/server_interceptor.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/serving/connection_acceptors.h"
#include "client/serving/connection_watch.h"
#include "client/serving/gate.h"
#include "client/serving/health_service.h"
#include "client/serving/reflection.h"
#include "client/serving/server_credentials.h"
#include "client/serving/socket_counts.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/allocator.h"
#include "storage/env/memory.h"
#include "storage/env/tls/trust_watch.h"

namespace barnabas::rpc {
namespace {

// The connection preface of HTTP/2 (RFC 9113, section 3.4).
constexpr char kPreface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
constexpr char kHttp1Answer[] =
    "HTTP/1.1 426 Upgrade Required\r\n"
    "Content-Type: text/plain; charset=utf-8\r\n"
    "Upgrade: h2c\r\n"
    "Connection: close\r\n"
    "Content-Length: 96\r\n"
    "\r\n"
    "PROTOCOL_ERROR: this port speaks gRPC over HTTP/2; probes and metrics "
    "are on the http listener.\n";
// Maximum size of a call's metadata, enough for tokens and traces.
constexpr int kMetadataBytesMax = 16 * 1024;
// The memory of an idle connection, as measured.
constexpr int64_t kPlaintextConnectionBytes = 16 * kKiB;
constexpr int64_t kTlsConnectionBytes = 100 * kKiB;

// gRPC logs an error for each bad client. Each of its statements therefore logs
// at most one error a minute.
void LogGrpcLine(gpr_log_func_args* line) {
  struct Limit {
    env::SystemClock clock;
    absl::Mutex mutex;
    std::map<std::pair<const char*, int>, absl::Duration> next;
  };
  static auto* const limit = new Limit;
  if (line->severity != GPR_LOG_SEVERITY_ERROR) {
    google::LogMessage(line->file, line->line).stream() << line->message;
    return;
  }
  absl::MutexLock lock(&limit->mutex);
  absl::Duration& next = limit->next[{line->file, line->line}];
  if (limit->clock.Monotonic() < next) return;
  next = limit->clock.Monotonic() + absl::Minutes(1);
  google::LogMessage(line->file, line->line, google::GLOG_WARNING).stream()
      << "gRPC: " << line->message;
}

int32_t ConnectionsMax(const ListenerOptions& options) {
  const int64_t each = options.security.certificates == nullptr
                           ? kPlaintextConnectionBytes
                           : kTlsConnectionBytes;
  return std::min(
      options.connections_max,
      env::ConnectionsThatFit(each, options.connection_memory_share));
}

// Returns null if anybody may call all services.
std::shared_ptr<Gate> GateFor(const ListenerOptions& options,
                              std::shared_ptr<env::RefusalLog> refusals) {
  std::vector<std::string> names;
  for (const ServedService& served : options.services) {
    if (served.nodes_only) names.push_back(served.name);
  }
  if (names.empty()) return nullptr;
  return std::make_shared<Gate>(options.security.cluster_id, names,
                                std::move(refusals));
}

void InitPlugins() {
  static std::once_flag once;
  std::call_once(once, [] {
    // Never shut down, because the last shutdown of gRPC may wait up to ten
    // seconds for a poller with a client that does not read.
    grpc_init();
    gpr_set_log_function(LogGrpcLine);
  });
}

void SetBounds(const ListenerOptions& options, grpc::ServerBuilder* builder) {
  builder->SetMaxReceiveMessageSize(
      static_cast<int>(options.message_bytes_max));
  builder->SetMaxSendMessageSize(static_cast<int>(options.message_bytes_max));
  // gRPC limits the size of received messages before decompression, so 261 kB
  // could expand to 256 MiB. Batches have their own compression.
  builder->SetCompressionAlgorithmSupportStatus(GRPC_COMPRESS_GZIP, false);
  builder->SetCompressionAlgorithmSupportStatus(GRPC_COMPRESS_DEFLATE, false);
  builder->SetDefaultCompressionAlgorithm(GRPC_COMPRESS_NONE);
  builder->AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS,
                              options.streams_per_connection_max);
  // Nodes pass on up to 200 groups of a caller, each with its prefix.
  builder->AddChannelArgument(
      GRPC_ARG_MAX_METADATA_SIZE,
      (options.name == "peer" ? 5 : 1) * kMetadataBytesMax);
  builder->AddChannelArgument(
      GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS,
      static_cast<int>(absl::ToInt64Milliseconds(options.handshake_timeout)));
}

void SetKeepalive(const Keepalive& keepalive, grpc::ServerBuilder* builder) {
  builder->AddChannelArgument(
      GRPC_ARG_KEEPALIVE_TIME_MS,
      static_cast<int>(absl::ToInt64Milliseconds(keepalive.time)));
  builder->AddChannelArgument(
      GRPC_ARG_KEEPALIVE_TIMEOUT_MS,
      static_cast<int>(absl::ToInt64Milliseconds(keepalive.timeout)));
  builder->AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  builder->AddChannelArgument(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  // Clients may send a ping every 5 s, also when idle.
  builder->AddChannelArgument(
      GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, 5000);
}

class GrpcListener final : public Listener {
 public:
  GrpcListener(const ListenerOptions& options,
               std::unique_ptr<env::TcpAcceptor> acceptor,
               std::shared_ptr<env::RefusalLog> refusals)
      : name_(options.name),
        health_(options.health),
        security_(options.security),
        refusals_(std::move(refusals)),
        gate_(GateFor(options, refusals_)),
        watch_(WatchDeps(options)),
        acceptor_(std::move(acceptor)) {}

  ~GrpcListener() override { Shutdown(absl::ZeroDuration()); }

  absl::Status Build(const ListenerOptions& options) {
    InitPlugins();
    grpc::ServerBuilder builder;
    std::function<std::shared_ptr<grpc::ServerCredentials>()> credentials;
    if (security_.certificates != nullptr) {
      credentials = [this] {
        return MakeServerCredentials(security_.certificates,
                                     security_.client_certificates, gate_);
      };
      trust_ = std::make_unique<tls::TrustWatch>(name_, security_.certificates,
                                                 acceptor_.get());
    }
    entrances_ =
        std::make_unique<ConnectionAcceptors>(name_, &builder, credentials);
    SetBounds(options, &builder);
    SetKeepalive(options.keepalive, &builder);
    std::vector<std::string> names = {
        grpc::health::v1::Health::service_full_name()};
    builder.RegisterService(&health_service_);
    for (const ServedService& served : options.services) {
      builder.RegisterService(served.service);
      names.push_back(served.name);
    }
    reflection_ = MakeReflectionService(std::move(names));
    builder.RegisterService(reflection_.get());
    if (options.calls != nullptr) {
      std::vector<std::unique_ptr<
          grpc::experimental::ServerInterceptorFactoryInterface>>
          interceptors;
      interceptors.push_back(options.calls->Interceptors());
      builder.experimental().SetInterceptorCreators(std::move(interceptors));
    }
    if (options.extend) options.extend(&builder);
    server_ = builder.BuildAndStart();
    if (server_ == nullptr) {
      return MakeError(ErrorCode::kInternal,
                       "gRPC could not create the server of listener " + name_,
                       "the log lines before this one contain the reason");
    }
    if (health_ != nullptr) {
      for (const ServedService& served : options.services) {
        health_->SetService(served.name, true);
      }
      health_->Attach(&health_service_);
    }
    acceptor_->Start(
        [this, listener = acceptor_->descriptor(),
         second = options.take_second](int descriptor,
                                       const env::OpenConnection& connection) {
          if (connection.second_protocol) return second(descriptor, connection);
          entrances_->AddConnection(listener, descriptor,
                                    HandshakeOf(connection));
        },
        [this](const env::TrafficRound& round) {
          return watch_.OnRound(round);
        });
    return absl::OkStatus();
  }

  int32_t port() const override { return acceptor_->port(); }
  void StopAccepting() override { acceptor_->StopAccepting(); }
  env::AcceptorFacts facts() const override { return acceptor_->facts(); }
  int64_t offenders() const override { return watch_.offenders(); }
  void RegisterMetrics(env::Registry* registry) const override {
    env::RegisterListenerMetrics(
        name_, acceptor_.get(), refusals_.get(), [this] { return offenders(); },
        registry);
  }
  env::TcpAcceptor* acceptor() override { return acceptor_.get(); }
  grpc::Server* server() override { return server_.get(); }

  void Shutdown(absl::Duration grace) override {
    acceptor_->StopAccepting();
    trust_.reset();
    if (server_ == nullptr || shut_) return;
    shut_ = true;
    if (health_ != nullptr) {
      health_->Detach(&health_service_);
    }
    const auto deadline = gpr_time_add(
        gpr_now(GPR_CLOCK_MONOTONIC),
        gpr_time_from_millis(absl::ToInt64Milliseconds(grace), GPR_TIMESPAN));
    server_->Shutdown(deadline);
  }

 private:
  ConnectionWatch::Deps WatchDeps(const ListenerOptions& options);
  std::optional<tls::HandshakeWatch::Events> HandshakeOf(
      const env::OpenConnection& connection) const;

  const std::string name_;
  HealthRegistry* const health_;
  const ListenerSecurity security_;
  // Shared with handshakes, which may end later.
  const std::shared_ptr<env::RefusalLog> refusals_;
  const std::shared_ptr<Gate> gate_;
  // Null without TLS.
  std::unique_ptr<tls::TrustWatch> trust_;
  // Accessed by the acceptor's thread only.
  SocketCounts counts_;
  ConnectionWatch watch_;
  HealthService health_service_;
  std::unique_ptr<grpc::Service> reflection_;
  // Members are destroyed from the last to the first: first the thread of the
  // TcpAcceptor ends, then those of the ConnectionAcceptors, so that no
  // connection is passed to a destroyed server.
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<ConnectionAcceptors> entrances_;
  std::unique_ptr<env::TcpAcceptor> acceptor_;
  bool shut_ = false;
};

ConnectionWatch::Deps GrpcListener::WatchDeps(const ListenerOptions& options) {
  ConnectionWatch::Deps deps;
  deps.name = options.name;
  deps.guard = options.guard;
  deps.memory_bytes_max = options.memory_bytes_max > 0
                              ? options.memory_bytes_max
                              : env::MemoryLimitBytes() / 2;
  deps.counts = [this, held = options.held](const std::string& peer) {
    std::optional<StreamCounts> counts = counts_.Of(peer);
    if (counts.has_value() && held != nullptr) {
      counts->held_bytes = held->Of(peer);
    }
    return counts;
  };
  deps.forget = [this](const std::string& peer) { counts_.Forget(peer); };
  deps.shut = [this](uint64_t id) { acceptor_->Shut(id); };
  deps.memory = [] { return env::ResidentBytes(); };
  deps.trim = [] { env::TrimAllocator(); };
  return deps;
}

std::optional<tls::HandshakeWatch::Events> GrpcListener::HandshakeOf(
    const env::OpenConnection& connection) const {
  if (!connection.tls) return std::nullopt;
  tls::HandshakeWatch::Events events;
  events.failed = [refusals = refusals_, peer = connection.peer](
                      const std::string& cause) { refusals->Add(peer, cause); };
  if (gate_ != nullptr) {
    events.succeeded =
        [gate = gate_, peer = connection.peer](const std::string& certificate) {
          gate->OnHandshake(certificate, peer);
        };
  }
  return events;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Listener>> Listener::Start(
    const ListenerOptions& options) {
  env::TcpAcceptor::Options accept;
  accept.name = options.name;
  accept.host = options.host;
  accept.port = options.port;
  accept.connections_max = ConnectionsMax(options);
  accept.plaintext = options.security.plaintext;
  accept.tls = options.security.certificates != nullptr;
  accept.refusals = std::make_shared<env::RefusalLog>(options.name);
  accept.preface = kPreface;
  accept.second_preface = options.second_preface;
  accept.preface_timeout = options.handshake_timeout;
  accept.http1_answer = kHttp1Answer;
  accept.other_protocol =
      "it does not use gRPC; Kafka's clients need the port of listeners.kafka";
  ASSIGN_OR_RETURN(std::unique_ptr<env::TcpAcceptor> acceptor,
                   env::TcpAcceptor::Bind(accept));
  auto listener = std::make_unique<GrpcListener>(options, std::move(acceptor),
                                                 accept.refusals);
  RETURN_IF_ERROR(listener->Build(options));
  return listener;
}

}  // namespace barnabas::rpc
