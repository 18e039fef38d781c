#include "broker/broker_process.h"

#include <glog/logging.h>

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/v1/producer.grpc.pb.h"
#include "broker/access_plane.h"
#include "broker/broker_core.h"
#include "broker/broker_services.h"
#include "broker/broker_threads.h"
#include "broker/cluster/saved_metadata_service.h"
#include "broker/data_plane.h"
#include "broker/kafka_plane.h"
#include "broker/membership.h"
#include "broker/node_connections.h"
#include "broker/node_metrics.h"
#include "broker/partition/core/sync_probe.h"
#include "broker/partition/high_watermark_file.h"
#include "broker/relay/relay.h"
#include "broker/remote_threads.h"
#include "broker/replication/peer_sockets.h"
#include "broker/replication/replication_service.h"
#include "broker/schema_plane.h"
#include "broker/service/transactions_service.h"
#include "client/serving/access/guarded_services.h"
#include "client/serving/access/metrics_filter.h"
#include "client/serving/health.h"
#include "client/serving/listener.h"
#include "client/serving/node_security.h"
#include "metadata/config/address.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/corrected_clock.h"
#include "storage/env/http_server.h"
#include "storage/env/loop_watch.h"
#include "storage/env/memory.h"
#include "storage/env/metrics.h"
#include "storage/env/posix_file.h"
#include "storage/env/random.h"
#include "storage/env/restore_check.h"
#include "storage/env/service_notifier.h"
#include "storage/env/system_clock.h"
#include "storage/log/log_directory.h"
#include "storage/log/metadata_file.h"
#include "storage/offsets/offset_store.h"
#include "storage/offsets/rocks_offset_store.h"

namespace barnabas::broker {
namespace {

// Timeouts of the steps of a clean stop. After a timeout, the next step begins
// anyway.
constexpr absl::Duration kHandOverPatience = absl::Seconds(10);
constexpr absl::Duration kStreamsPatience = absl::Seconds(5);
constexpr absl::Duration kCallsPatience = absl::Seconds(2);
constexpr absl::Duration kLogsPatience = absl::Minutes(1);
constexpr absl::Duration kControllerPatience = absl::Seconds(2);
// The part of the memory for connections that the peer listener gets. The
// listeners for clients share the rest.
constexpr double kPeerMemoryShare = 0.125;

config::HostPort AddressOf(const std::string& text) {
  // The node file has been validated.
  return config::ParseHostPort(text).value_or(config::HostPort{});
}

// Returns the address of a listener for others, with the port that the kernel
// has chosen.
image::BrokerEndpoint Advertised(const std::string& name,
                                 const v1::ListenerConfig& listener,
                                 int32_t bound_port) {
  const config::HostPort address = AddressOf(
      listener.advertised().empty() ? listener.bind() : listener.advertised());
  return {.listener = name,
          .host = address.host,
          .port = address.port == 0 ? bound_port : address.port};
}

// A gRPC listener. A gRPC service belongs to one server, so
// each has its own services.
struct GrpcServer {
  ServiceContext context;
  std::unique_ptr<BrokerServices> services;
  std::unique_ptr<SavedMetadataService> recovery;
  std::unique_ptr<rpc::GuardedServices> guard;
  std::unique_ptr<rpc::Listener> listener;
};

class RunningBroker final : public BrokerProcess {
 public:
  RunningBroker(const v1::BrokerNodeConfig& config, env::LogLevels* levels,
                std::unique_ptr<rpc::NodeSecurity> security)
      : config_(config),
        levels_(levels),
        security_(std::move(security)),
        loop_lag_(registry_.AddHistogram(
            "barnabas_event_loop_lag_seconds",
            "Time that tasks waited in the queue of an event loop.",
            env::Scale::Seconds())),
        threads_(&clock_,
                 config.node().has_data_loops()
                     ? config.node().data_loops()
                     : BrokerThreads::DefaultLoopCount(),
                 loop_lag_) {}
  ~RunningBroker() override { Stop(); }

  absl::Status Open() {
    ASSIGN_OR_RETURN(directory_, OpenDirectory());
    RETURN_IF_ERROR(env::SyncTree(directory_->path()));
    restore_ = std::make_unique<env::RestoreCheck>(directory_->path());
    const uint64_t seed = env::RandomSeed();
    const Uuid incarnation = Uuid::FromRandom(seed, env::RandomSeed());
    ASSIGN_OR_RETURN(auto sockets, StartPeerSockets());
    connections_ = std::make_unique<NodeConnections>(
        ControllerEndpoints(config_), security_->to_peers(), std::move(sockets),
        threads_.groups());
    LOG(INFO) << "The number of data loops is " << threads_.partitions().size();
    RETURN_IF_ERROR(StartCore());
    data_ = std::make_unique<DataPlane>(DataPlane::Deps{
        .core = core_.get(),
        .threads = &threads_,
        .metrics = &service_metrics_,
        .held = &held_,
        .incarnation = incarnation.ToString(),
        .tls = {security_->to_clients(), security_->to_peers()}});
    transaction_peer_ = MakeTransactionPeerService(data_->context());
    const v1::ListenerConfig& peer = config_.listeners().peer();
    ASSIGN_OR_RETURN(access_, AccessPlane::Start(
                                  {.config = &config_,
                                   .context = data_->context(),
                                   .metadata = &core_->metadata(),
                                   .saved = &core_->saved(),
                                   .files = &files_,
                                   .directory = directory_->path(),
                                   .relay = &relay_,
                                   .registry = &registry_,
                                   .open_peer_listener =
                                       security_->ForListener(peer).plaintext &&
                                       !AddressOf(peer.bind()).IsLoopback()}));
    core_->heartbeats().AddFindings([this](internal::v1::BrokerFaults& faults) {
      access_->AddFindings(&faults);
    });
    membership_ = std::make_unique<Membership>(
        config_, incarnation,
        Membership::Deps{
            .threads = &threads_,
            .channels = connections_->controller_channels(),
            .controllers = connections_->controllers(),
            .core = core_.get(),
            .directory = directory_.get(),
            .restore = restore_.get(),
            .health = &health_,
            .services = BrokerServices::Names(),
            .on_refused = [this](const absl::Status& why) { End(why); },
            .seed = seed,
            .certificate_fault = [this] { return security_->Fault(); },
            .on_ready = [this] { OnReady(); }});
    schemas_ = std::make_unique<SchemaPlane>(
        *data_->context(), membership_->forwarder(), &registry_);
    replication_ =
        std::make_unique<ReplicationService>(ReplicationService::Deps{
            .context = data_->context(),
            .cluster_id = directory_->identity().cluster_id.ToString(),
            .following = threads_.following(),
            .sockets = connections_->sockets()});
    RETURN_IF_ERROR(
        ListenForClients(kClientListener, config_.listeners().client()));
    if (config_.listeners().has_external()) {
      RETURN_IF_ERROR(
          ListenForClients(kExternalListener, config_.listeners().external()));
    }
    if (config_.listeners().has_kafka()) {
      RETURN_IF_ERROR(
          ListenForKafka(image::kKafkaListener, config_.listeners().kafka()));
    }
    if (config_.listeners().has_kafka_external()) {
      RETURN_IF_ERROR(ListenForKafka(image::kKafkaExternalListener,
                                     config_.listeners().kafka_external()));
    }
    if (config_.listeners().has_schemas()) {
      const v1::ListenerConfig& rest = config_.listeners().schemas();
      ASSIGN_OR_RETURN(
          const int32_t port,
          schemas_->Listen(AddressOf(rest.bind()), security_->ForListener(rest),
                           access_.get()));
      endpoints_.push_back(Advertised(kSchemasListener, rest, port));
    }
    RETURN_IF_ERROR(ListenForHttp());
    RETURN_IF_ERROR(ListenForPeers());
    endpoints_.push_back(
        Advertised(kPeerListener, peer, peers_.listener->port()));
    const auto text_of = [](const image::BrokerEndpoint& endpoint) {
      return config::HostPort{endpoint.host, endpoint.port}.ToString();
    };
    relay_.Start(text_of(endpoints_.front()), text_of(endpoints_.back()),
                 security_->to_peers());
    {
      absl::MutexLock lock(&mutex_);
      peer_endpoint_ = text_of(endpoints_.back());
    }
    endpoints_.push_back(
        Advertised("http", config_.listeners().http(), http_port()));
    membership_->Start(endpoints_);
    threads_.AddLoopsTo(&loop_watch_);
    connections_->sockets()->AddLoopsTo(&loop_watch_);
    LOG(INFO) << "Broker " << config_.node().id() << " of cluster "
              << directory_->identity().cluster_id << " listens on port "
              << client_port() << " for clients and on port "
              << peers_.listener->port()
              << " for other brokers; data directory: " << directory_->path();
    return absl::OkStatus();
  }

  int32_t client_port() const override {
    return clients_.front().listener->port();
  }
  int32_t http_port() const override { return http_->port(); }

  void RequestStop() override { End(absl::OkStatus()); }

  absl::Status Wait() override {
    const env::ServiceNotifier systemd(
        [this] { return health_.LivenessError(); });
    absl::MutexLock lock(&mutex_);
    mutex_.Await(absl::Condition(
        +[](std::optional<absl::Status>* end) { return end->has_value(); },
        &end_));
    return *end_;
  }

  void Stop() override {
    if (std::exchange(stopped_, true)) return;
    health_.Drain();
    watch_timers_.Stop();
    relay_.Stop();
    // Clients are still served meanwhile.
    if (membership_ != nullptr) membership_->HandOver(kHandOverPatience);
    bool closed = false;
    if (schemas_ != nullptr) schemas_->Stop();
    if (kafka_ != nullptr) kafka_->Drain();
    if (!clients_.empty()) {
      for (GrpcServer& each : clients_) each.listener->StopAccepting();
      data_->DrainStreams(kStreamsPatience);
      threads_.groups()->PostAlways(
          [this] { connections_->peer_calls()->Stop(); });
      for (GrpcServer& each : clients_) each.listener->Shutdown(kCallsPatience);
    }
    if (kafka_ != nullptr) kafka_->Stop(kCallsPatience);
    // Relayed calls need the loop of the groups to end.
    if (peers_.listener != nullptr) peers_.listener->Shutdown(kCallsPatience);
    if (access_ != nullptr) access_->Stop();
    if (core_ != nullptr) core_->remote().Stop();
    threads_.StopGroups();
    std::optional<BrokerEpoch> epoch;
    if (data_ != nullptr) closed = data_->CloseLogs(kLogsPatience);
    if (membership_ != nullptr) {
      epoch = membership_->epoch();
      membership_->Stop(kControllerPatience);
    }
    if (core_ != nullptr) {
      threads_.RunOnMembership([this] { core_->reporter().Stop(); });
      threads_.RunOnFollowing([this] { core_->leaders().Stop(); });
    }
    // The metrics refer to the listeners.
    http_.reset();
    peers_.listener.reset();
    for (GrpcServer& each : clients_) each.listener.reset();
    threads_.Stop();
    if (connections_ != nullptr) {
      connections_->sockets()->Stop();
      connections_->peer_calls()->Stop();
    }
    for (GrpcServer& each : clients_) each.services.reset();
    peers_.services.reset();
    replication_.reset();
    transaction_peer_.reset();
    if (core_ != nullptr) core_->Finish();
    if (!closed || !epoch.has_value()) return;
    const absl::Status marked = directory_->MarkCleanStop(*epoch);
    LOG_IF(ERROR, !marked.ok())
        << "The clean-stop marker could not be written: " << marked.message();
    LOG_IF(INFO, marked.ok()) << "Stopped cleanly";
  }

 private:
  absl::StatusOr<std::unique_ptr<log::LogDirectory>> OpenDirectory() {
    const std::optional<Uuid> cluster = Uuid::Parse(config_.cluster().id());
    return log::LogDirectory::Open(
        {.files = &files_,
         .clock = &clock_,
         .path = config_.node().data_dirs(0),
         .node_id = NodeId(config_.node().id()),
         .role = "broker",
         .cluster_id = cluster,
         .seed = env::RandomSeed(),
         .owner_files = {kHighWatermarksFileName, log::kMetadataFileName,
                         offsets::kDirectoryName, env::kInodeFileName,
                         env::kRestoredFileName}});
  }

  absl::StatusOr<std::unique_ptr<PeerSockets>> StartPeerSockets() {
    return PeerSockets::Start(
        {.loop = threads_.following(),
         // A loop that has several sockets is woken less often.
         .network_loops = (threads_.partitions().size() + 1) / 2,
         .lag = loop_lag_,
         .certificates =
             security_->ForListener(config_.listeners().peer()).certificates,
         .credentials = [tls = security_->to_peers()] {
           return tls == nullptr ? nullptr : tls->Current(/*connecting=*/true);
         }});
  }

  absl::Status StartCore() {
    ASSIGN_OR_RETURN(auto remote,
                     OpenRemoteThreads(&config_, &clock_, &files_));
    const auto open_offsets = [this](bool discard) {
      return offsets::OpenRocksOffsetStore(
          directory_->path() + "/" + offsets::kDirectoryName, discard);
    };
    // The broker itself stays ready.
    const auto on_full = [this](bool full) {
      health_.HoldService(v1::Producer::service_full_name(), full);
    };
    core_ = std::make_unique<BrokerCore>(
        BrokerCore::Deps{
            .self = BrokerId(config_.node().id()),
            .clock = &clock_,
            .registry = &registry_,
            .draw = env::RandomSeed,
            .threads = threads_.ForCore(),
            .disk = {.files = &files_,
                     .directory = directory_.get(),
                     .boot_id = env::ReadBootId(),
                     .restored = restore_->restored(),
                     .longest_wait = [this] { return files_.LongestWait(); },
                     .open_offsets = open_offsets,
                     .on_full = on_full},
            .network = connections_->ForCore(),
            .limits = {}},
        std::move(remote));
    core_->Start();
    core_->StartLogMaintenance();
    return absl::OkStatus();
  }

  absl::Status AddPublicServices(GrpcServer& server,
                                 rpc::ListenerOptions& options) {
    server.context = *data_->context();
    server.context.listener = options.name;
    access_->Fill(&server.context);
    server.services = std::make_unique<BrokerServices>(BrokerServices::Deps{
        .context = &server.context,
        .board = &core_->metadata(),
        .ids = membership_->producer_ids(),
        .forwarder = membership_->forwarder(),
        .relay = &relay_,
        .levels = levels_,
        .timers = threads_.control(),
        .cluster_id = directory_->identity().cluster_id.ToString(),
        .disk = [directory = directory_.get()]() -> view::DiskUse {
          const auto space = directory->Space();
          if (!space.ok()) return {};
          return {space->total_bytes - space->free_bytes, space->free_bytes};
        },
        .security = access_->security(),
        .schemas = schemas_->registry()});
    options.services = server.services->All();
    server.recovery =
        std::make_unique<SavedMetadataService>(SavedMetadataService::Deps{
            threads_.workers(), directory_.get(), &core_->saved(),
            membership_->outdated(), config_.node().rack()});
    options.services.push_back(
        {internal::v1::Recovery::service_full_name(), server.recovery.get()});
    rpc::Admission::Options admission = access_->AdmissionFor(&server.context);
    admission.peer_endpoint = [this] {
      absl::MutexLock lock(&mutex_);
      return peer_endpoint_;
    };
    ASSIGN_OR_RETURN(server.guard,
                     rpc::GuardedServices::Install(std::move(admission),
                                                   request_budget_, &options));
    return absl::OkStatus();
  }

  absl::Status ListenForPeers() {
    const config::HostPort peer = AddressOf(config_.listeners().peer().bind());
    rpc::ListenerOptions options;
    options.name = kPeerListener;
    options.host = peer.host;
    options.port = peer.port;
    RETURN_IF_ERROR(AddPublicServices(peers_, options));
    options.services.push_back(
        {internal::v1::Replication::service_full_name(), replication_.get()});
    options.services.push_back(
        {kTransactionPeerService, transaction_peer_.get()});
    for (rpc::ServedService& served : options.services)
      served.nodes_only = true;
    options.security = security_->ForListener(config_.listeners().peer());
    // Only nodes connect here.
    options.security.client_certificates = true;
    options.connection_memory_share = kPeerMemoryShare;
    options.second_preface = PeerSockets::kPreface;
    options.take_second =
        std::bind_front(&PeerSockets::Accept, connections_->sockets());
    options.calls = service_metrics_.calls();
    options.held = &held_;
    absl::StatusOr<std::unique_ptr<rpc::Listener>> listener =
        rpc::Listener::Start(options);
    if (CodeOf(listener.status()) == ErrorCode::kAddressInUse) {
      // Earlier versions did not listen here, so the node file may name the
      // port of a controller on the same host.
      LOG(WARNING) << "The port of listeners.peer is in use, another one is "
                   << "taken: " << listener.status().message();
      options.port = 0;
      listener = rpc::Listener::Start(options);
      config_.mutable_listeners()->mutable_peer()->clear_advertised();
      config_.mutable_listeners()->mutable_peer()->set_bind(
          config::HostPort{peer.host, 0}.ToString());
    }
    if (!listener.ok()) return listener.status();
    peers_.listener = *std::move(listener);
    peers_.listener->RegisterMetrics(&registry_);
    return absl::OkStatus();
  }

  absl::Status ListenForClients(const std::string& name,
                                const v1::ListenerConfig& settings) {
    GrpcServer& server = clients_.emplace_back();

    const config::HostPort address = AddressOf(settings.bind());
    rpc::ListenerOptions options;
    options.name = name;
    options.host = address.host;
    options.port = address.port;

    options.security = security_->ForListener(settings);
    options.health = &health_;
    options.calls = service_metrics_.calls();
    options.held = &held_;
    options.connection_memory_share = ClientMemoryShare();
    const absl::Status added = AddPublicServices(server, options);
    auto listener = added.ok() ? rpc::Listener::Start(options) : added;
    if (!listener.ok()) {
      clients_.pop_back();
      return listener.status();
    }
    server.listener = *std::move(listener);
    endpoints_.push_back(Advertised(name, settings, server.listener->port()));
    return absl::OkStatus();
  }

  absl::Status ListenForKafka(const std::string& name,
                              const v1::ListenerConfig& settings) {
    if (kafka_ == nullptr) {
      ASSIGN_OR_RETURN(
          kafka_,
          KafkaPlane::Start(&clock_, threads_.partitions().size(), loop_lag_));
      kafka_->AddLoopsTo(&loop_watch_);
    }
    KafkaListener::Options options;
    KafkaContext& context = options.context;
    context = {*data_->context()};
    context.listener = name;
    access_->Fill(&context);
    context.cluster_id = directory_->identity().cluster_id.ToString();
    context.read_at_controller =
        std::bind_front(&AdminForwarder::Read, membership_->forwarder());
    context.write_at_controller =
        std::bind_front(&AdminForwarder::Write, membership_->forwarder());
    context.next_producer_id =
        std::bind_front(&ProducerIdBlock::Next, membership_->producer_ids());
    context.coordinator = &core_->coordinator();
    context.coordinator_loop = threads_.groups().get();
    context.queues = &core_->queues();
    context.dispatcher = &core_->dispatcher();
    const config::HostPort address = AddressOf(settings.bind());
    options.host = address.host;
    options.port = address.port;
    const rpc::ListenerSecurity security = security_->ForListener(settings);
    options.certificates = security.certificates;
    options.plaintext = security.plaintext;
    options.client_certificates = security.client_certificates;
    options.connection_memory_share = ClientMemoryShare();
    options.registry = &registry_;
    ASSIGN_OR_RETURN(const int32_t port, kafka_->Bind(std::move(options)));
    endpoints_.push_back(Advertised(name, settings, port));
    LOG(INFO) << "Listener " << name << " accepts Kafka's clients on port "
              << port << " when the broker is ready";
    return absl::OkStatus();
  }

  // Until then, Kafka's clients are refused and try another broker. They would
  // take a broker without metadata for an empty cluster.
  void OnReady() {
    absl::Status opened = access_->CheckLevel();
    if (opened.ok() && kafka_ != nullptr) opened = kafka_->Open();
    if (!opened.ok()) End(opened);
  }

  // The part of the memory for connections that each listener for clients gets.
  double ClientMemoryShare() const {
    const v1::NodeListeners& listeners = config_.listeners();
    return (1 - kPeerMemoryShare) /
           (1 + listeners.has_external() + listeners.has_kafka() +
            listeners.has_kafka_external());
  }

  absl::Status ListenForHttp() {
    RegisterNodeMetrics({.self = BrokerId(config_.node().id()),
                         .table = &core_->table(),
                         .directory = directory_.get(),
                         .disk = core_->context().disk,
                         .health = &health_,
                         .buffers = data_->context()->buffers,
                         .cache = &core_->cache(),
                         .clock = &clock_,
                         .listener = clients_.front().listener.get()},
                        &registry_);
    if (clients_.size() > 1)
      clients_.back().listener->RegisterMetrics(&registry_);
    security_->RegisterMetrics(&registry_);
    registry_.AddCounterFunction(
        "barnabas_storage_reopened_files_total",
        "Files that were opened again because the broker had closed them to "
        "stay within its limit of open files.",
        {}, [this] { return static_cast<double>(files_.reopened()); });
    const rpc::HealthRegistry* health = &health_;
    env::NodeProbes probes;
    probes.live = [health] { return health->LivenessError(); };
    probes.ready = [health] { return health->ReadinessError(); };
    probes.started = [health] { return health->StartupError(); };
    probes.synced = [this, health] {
      const std::string unready = health->ReadinessError();
      return unready.empty() ? sync_probe_.Check(core_->table().image())
                             : unready;
    };
    probes.metrics = [this] {
      return registry_.Render() + data_->RenderMetrics();
    };
    const config::HostPort http = AddressOf(config_.listeners().http().bind());
    env::HttpServer::Options options{.host = http.host,
                                     .port = http.port,
                                     .routes = env::ProbeRoutes(probes)};
    security_->SecureHttp(&options);
    rpc::FilterMetrics([this] { return access_->Rules(); },
                       clients_.front().context.common_name, &options);
    ASSIGN_OR_RETURN(http_, env::HttpServer::Start(options));
    return absl::OkStatus();
  }

  void OnLoopFault(const std::string& fault) {
    LOG_IF(ERROR, !fault.empty()) << "The liveness probe fails: " << fault;
    LOG_IF(INFO, fault.empty()) << "All event loops respond again";
    health_.SetLive(fault.empty(), fault);
  }

  void End(const absl::Status& status) {
    absl::MutexLock lock(&mutex_);
    if (!end_.has_value()) end_ = status;
  }

  v1::BrokerNodeConfig config_;
  env::LogLevels* const levels_;

  // In order of their dependencies.
  env::SystemClock machine_clock_;
  env::CorrectedClock clock_{&machine_clock_};
  env::PosixFileSystem files_;
  env::Registry registry_;
  rpc::HealthRegistry health_;
  const std::unique_ptr<rpc::NodeSecurity> security_;
  env::ThreadEventLoop watch_timers_{{.clock = &clock_, .name = "loop watch"}};
  env::LoopWatch loop_watch_{
      &watch_timers_, [this](const std::string& fault) { OnLoopFault(fault); }};
  std::unique_ptr<log::LogDirectory> directory_;
  std::unique_ptr<env::RestoreCheck> restore_;
  env::Histogram* const loop_lag_;
  BrokerThreads threads_;
  std::unique_ptr<NodeConnections> connections_;
  // The next three members outlive the partitions, whose unanswered calls refer
  // to them. `kafka_` is null without a Kafka listener.
  std::unique_ptr<KafkaPlane> kafka_;
  ServiceMetrics service_metrics_{BrokerServices::Names(), &registry_, &clock_};
  rpc::PeerMemoryUsage held_;
  std::unique_ptr<BrokerCore> core_;
  std::unique_ptr<DataPlane> data_;
  std::unique_ptr<AccessPlane> access_;
  std::unique_ptr<Membership> membership_;
  std::unique_ptr<SchemaPlane> schemas_;
  Relay relay_{BrokerId(config_.node().id()), &clock_, security_->to_clients(),
               &loop_watch_};
  std::unique_ptr<ReplicationService> replication_;
  std::unique_ptr<grpc::Service> transaction_peer_;
  // The client listener is the first in both.
  std::list<GrpcServer> clients_;
  std::vector<image::BrokerEndpoint> endpoints_;
  const std::shared_ptr<rpc::RequestBudget> request_budget_ =
      std::make_shared<rpc::RequestBudget>(env::MemoryLimitBytes());
  GrpcServer peers_;
  // Accessed by the thread of the HTTP server only.
  replica::SyncProbe sync_probe_{BrokerId(config_.node().id())};
  std::unique_ptr<env::HttpServer> http_;
  bool stopped_ = false;

  absl::Mutex mutex_;
  std::optional<absl::Status> end_ ABSL_GUARDED_BY(mutex_);
  std::string peer_endpoint_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

absl::StatusOr<std::unique_ptr<BrokerProcess>> BrokerProcess::Start(
    const v1::BrokerNodeConfig& config, env::LogLevels* levels) {
  ASSIGN_OR_RETURN(
      auto security,
      rpc::NodeSecurity::Open(config.tls(), config.listeners(),
                              config.cluster().id(), config.node().id()));
  auto broker =
      std::make_unique<RunningBroker>(config, levels, std::move(security));
  RETURN_IF_ERROR(broker->Open());
  return broker;
}

}  // namespace barnabas::broker
