#include "broker/broker_process.h"

#include <glog/logging.h>

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.grpc.pb.h"
#include "broker/broker_services.h"
#include "broker/broker_threads.h"
#include "broker/cluster/controller_choice.h"
#include "broker/data_plane.h"
#include "broker/follow/isr_reporter.h"
#include "broker/follow/leader_links.h"
#include "broker/group_plane.h"
#include "broker/membership.h"
#include "broker/node_metrics.h"
#include "broker/relay/relay.h"
#include "broker/replication/high_watermark_file.h"
#include "broker/service/metadata_notifier.h"
#include "broker/service/replication_service.h"
#include "client/rpc/byte_stream.h"
#include "client/rpc/channel_pool.h"
#include "client/rpc/unary_call.h"
#include "client/serving/health.h"
#include "client/serving/listener.h"
#include "metadata/config/address.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/http_server.h"
#include "storage/env/metrics.h"
#include "storage/env/posix_file.h"
#include "storage/env/random.h"
#include "storage/env/system_clock.h"
#include "storage/log/log_directory.h"
#include "storage/offsets/offset_store.h"

namespace barnabas::broker {
namespace {

// Timeouts of the steps of a clean stop. After a timeout, the next step begins
// anyway.
constexpr absl::Duration kHandOverPatience = absl::Seconds(10);
constexpr absl::Duration kStreamsPatience = absl::Seconds(5);
constexpr absl::Duration kCallsPatience = absl::Seconds(2);
constexpr absl::Duration kLogsPatience = absl::Minutes(1);
constexpr absl::Duration kControllerPatience = absl::Seconds(2);
constexpr absl::Duration kProposalTimeout = absl::Seconds(5);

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

// State of this broker that other components read.
struct PublishedState {
  rpc::HealthRegistry health;
  MetadataNotifier metadata;
};

// The listening servers.
struct ListeningServers {
  std::unique_ptr<rpc::Listener> clients;
  std::unique_ptr<rpc::Listener> peers;
  std::unique_ptr<env::HttpServer> http;
};

// The connections to other nodes. The partitions refer to them.
struct NodeConnections {
  explicit NodeConnections(const v1::BrokerNodeConfig& config)
      : controllers(ControllerEndpoints(config)) {}

  // Records travel on other connections than metadata.
  rpc::ChannelPool controller_channels{"barnabas-broker"};
  rpc::ChannelPool peer_channels{"barnabas-broker"};
  ControllerChoice controllers;
  // The epoch of the last registration, or -1.
  std::atomic<int64_t> epoch{-1};
  std::unique_ptr<LeaderLinks> leaders;
  std::unique_ptr<IsrReporter> reporter;
};

class RunningBroker final : public BrokerProcess {
 public:
  RunningBroker(const v1::BrokerNodeConfig& config, env::LogLevels* levels)
      : config_(config),
        levels_(levels),
        connections_(config),
        threads_(&clock_,
                 registry_.AddHistogram(
                     "barnabas_event_loop_lag_seconds",
                     "Time that tasks waited in the queue of an event loop.",
                     env::Scale::Seconds())) {}
  ~RunningBroker() override { Stop(); }

  absl::Status Open() {
    ASSIGN_OR_RETURN(directory_, OpenDirectory());
    const uint64_t seed = env::RandomSeed();
    const Uuid incarnation = Uuid::FromRandom(seed, env::RandomSeed());
    ConnectToNodes(seed);
    data_ = std::make_unique<DataPlane>(
        DataPlane::Deps{.self = BrokerId(config_.node().id()),
                        .incarnation = incarnation.ToString(),
                        .clock = &clock_,
                        .threads = &threads_,
                        .directory = directory_.get(),
                        .health = &published_state_.health,
                        .registry = &registry_,
                        .services = BrokerServices::Names(),
                        .network = connections_.leaders.get(),
                        .reporter = connections_.reporter.get(),
                        .files = &files_});
    groups_ = std::make_unique<GroupPlane>(GroupPlane::Deps{
        .context = data_->context(),
        .metadata = &published_state_.metadata,
        .clock = data_->clock_watch(),
        .registry = &registry_,
        .controller_channels = &connections_.controller_channels,
        .controllers = &connections_.controllers});
    data_->SetGroups(groups_->router());
    RETURN_IF_ERROR(groups_->Start());
    membership_ = std::make_unique<Membership>(
        config_, incarnation,
        Membership::Deps{
            .threads = &threads_,
            .channels = &connections_.controller_channels,
            .controllers = &connections_.controllers,
            .table = data_->table(),
            .board = &published_state_.metadata,
            .directory = directory_.get(),
            .health = &published_state_.health,
            .disk = data_->disk(),
            .clock = data_->clock_watch(),
            .services = BrokerServices::Names(),
            .on_refused = [this](const absl::Status& why) { End(why); },
            .on_registered =
                [this](BrokerEpoch epoch) {
                  connections_.epoch = epoch.value();
                  connections_.leaders->SetEpoch(epoch);
                },
            .unreachable =
                [this] { return connections_.leaders->Unreachable(); },
            .seed = seed});
    services_ = std::make_unique<BrokerServices>(BrokerServices::Deps{
        .context = data_->context(),
        .board = &published_state_.metadata,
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
        }});
    replication_ =
        std::make_unique<ReplicationService>(ReplicationService::Deps{
            .context = data_->context(),
            .cluster_id = directory_->identity().cluster_id.ToString(),
            .following = threads_.following()});
    RETURN_IF_ERROR(Listen());
    RETURN_IF_ERROR(ListenForPeers());
    const image::BrokerEndpoint client =
        Advertised("client", config_.listeners().client(), client_port());
    relay_.Start(config::HostPort{client.host, client.port}.ToString());
    membership_->Start(
        {client,
         Advertised("peer", config_.listeners().peer(),
                    listening_servers_.peers->port()),
         Advertised("http", config_.listeners().http(), http_port())});
    LOG(INFO) << "Broker " << config_.node().id() << " of cluster "
              << directory_->identity().cluster_id << " listens on port "
              << client_port() << " for clients and on port "
              << listening_servers_.peers->port()
              << " for other brokers; data directory: " << directory_->path();
    return absl::OkStatus();
  }

  int32_t client_port() const override {
    return listening_servers_.clients->port();
  }
  int32_t http_port() const override { return listening_servers_.http->port(); }

  void RequestStop() override { End(absl::OkStatus()); }

  absl::Status Wait() override {
    absl::MutexLock lock(&mutex_);
    mutex_.Await(absl::Condition(
        +[](std::optional<absl::Status>* end) { return end->has_value(); },
        &end_));
    return *end_;
  }

  void Stop() override {
    if (std::exchange(stopped_, true)) return;
    published_state_.health.Drain();
    relay_.Stop();
    // Clients are still served meanwhile.
    if (membership_ != nullptr) membership_->HandOver(kHandOverPatience);
    bool closed = false;
    if (listening_servers_.clients != nullptr) {
      listening_servers_.clients->StopAccepting();
      data_->DrainStreams(kStreamsPatience);
      groups_->EndCalls();
      listening_servers_.clients->Shutdown(kCallsPatience);
    }
    if (groups_ != nullptr) groups_->Stop();
    if (listening_servers_.peers != nullptr) {
      listening_servers_.peers->Shutdown(kCallsPatience);
    }
    std::optional<BrokerEpoch> epoch;
    if (data_ != nullptr) closed = data_->CloseLogs(kLogsPatience);
    if (membership_ != nullptr) {
      epoch = membership_->epoch();
      membership_->Stop(kControllerPatience);
    }
    if (connections_.leaders != nullptr) {
      threads_.RunOnMembership([this] { connections_.reporter->Stop(); });
      threads_.RunOnFollowing([this] { connections_.leaders->Stop(); });
    }
    listening_servers_.peers.reset();
    listening_servers_.clients.reset();
    listening_servers_.http.reset();
    threads_.Stop();
    services_.reset();
    replication_.reset();
    // Closes RocksDB.
    groups_.reset();
    if (!closed || !epoch.has_value()) return;
    const absl::Status marked = directory_->MarkCleanStop(*epoch);
    LOG_IF(ERROR, !marked.ok())
        << "The clean-stop marker could not be written: " << marked;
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
         .owner_files = {kHighWatermarksFileName, offsets::kDirectoryName}});
  }

  void ConnectToNodes(uint64_t seed) {
    connections_.leaders = std::make_unique<LeaderLinks>(LeaderLinks::Deps{
        .self = BrokerId(config_.node().id()),
        .cluster_id = directory_->identity().cluster_id.ToString(),
        .loop = threads_.following(),
        .dial =
            [this](const std::string& endpoint,
                   std::shared_ptr<env::EventLoop> loop,
                   rpc::ByteStreamEvents* events,
                   std::shared_ptr<rpc::ByteStreamTap> tap) {
              return rpc::ByteStream::Open(
                  connections_.peer_channels.Get(endpoint),
                  "/barnabas.internal.v1.Replication/Follow", std::move(loop),
                  events, std::move(tap));
            },
        .seed = seed + 3});
    IsrReporter::Options options;
    options.broker = BrokerId(config_.node().id());
    options.epoch = [this]() -> std::optional<BrokerEpoch> {
      const int64_t epoch = connections_.epoch;
      if (epoch < 0) return std::nullopt;
      return BrokerEpoch(epoch);
    };
    options.seed = seed + 4;
    IsrReporter::Deps deps;
    deps.loop = threads_.membership();
    deps.controllers = &connections_.controllers;
    deps.call = [this](const std::string& endpoint,
                       const internal::v1::AlterPartitionsRequest& request,
                       IsrReporter::Answer answer) {
      rpc::UnaryOptions call;
      call.timeout = kProposalTimeout;
      rpc::CallUnary<internal::v1::AlterPartitionsResponse>(
          call, request,
          [channel = connections_.controller_channels.Get(endpoint)](
              auto... arguments) {
            internal::v1::Controller::NewStub(channel)
                ->async()
                ->AlterPartitions(arguments...);
          },
          std::move(answer));
    };
    connections_.reporter =
        std::make_unique<IsrReporter>(std::move(options), std::move(deps));
  }

  absl::Status ListenForPeers() {
    const config::HostPort peer = AddressOf(config_.listeners().peer().bind());
    rpc::ListenerOptions options;
    options.name = "peer";
    options.host = peer.host;
    options.port = peer.port;
    options.services = {
        {internal::v1::Replication::service_full_name(), replication_.get()}};
    options.calls = data_->calls();
    options.held = data_->context()->held;
    absl::StatusOr<std::unique_ptr<rpc::Listener>> listener =
        rpc::Listener::Start(options);
    if (CodeOf(listener.status()) == ErrorCode::kAddressInUse) {
      // Earlier versions did not listen here, so the node file may name the
      // port of a controller on the same host.
      LOG(WARNING) << "The port of listeners.peer is in use, another one is "
                   << "taken: " << listener.status();
      options.port = 0;
      listener = rpc::Listener::Start(options);
      config_.mutable_listeners()->mutable_peer()->clear_advertised();
      config_.mutable_listeners()->mutable_peer()->set_bind(
          config::HostPort{peer.host, 0}.ToString());
    }
    if (!listener.ok()) return listener.status();
    listening_servers_.peers = *std::move(listener);
    return absl::OkStatus();
  }

  absl::Status Listen() {
    const config::HostPort client =
        AddressOf(config_.listeners().client().bind());
    rpc::ListenerOptions options;
    options.name = "client";
    options.host = client.host;
    options.port = client.port;
    options.services = services_->All();
    options.health = &published_state_.health;
    options.calls = data_->calls();
    options.held = data_->context()->held;
    ASSIGN_OR_RETURN(listening_servers_.clients, rpc::Listener::Start(options));
    RegisterNodeMetrics({.self = BrokerId(config_.node().id()),
                         .table = data_->table(),
                         .directory = directory_.get(),
                         .disk = data_->disk(),
                         .health = &published_state_.health,
                         .buffers = data_->context()->buffers,
                         .clock = &clock_,
                         .listener = listening_servers_.clients.get()},
                        &registry_);
    const config::HostPort http = AddressOf(config_.listeners().http().bind());
    ASSIGN_OR_RETURN(
        listening_servers_.http,
        env::HttpServer::Start(
            {.host = http.host,
             .port = http.port,
             .routes = env::ProbeRoutes(
                 {.live =
                      [this] {
                        return published_state_.health.LivenessError();
                      },
                  .ready =
                      [this] {
                        return published_state_.health.ReadinessError();
                      },
                  .started =
                      [this] { return published_state_.health.StartupError(); },
                  .metrics =
                      [this] {
                        return registry_.Render() + groups_->lag().Render();
                      }})}));
    return absl::OkStatus();
  }

  void End(const absl::Status& status) {
    absl::MutexLock lock(&mutex_);
    if (!end_.has_value()) end_ = status;
  }

  v1::BrokerNodeConfig config_;
  env::LogLevels* const levels_;

  // In order of their dependencies.
  env::SystemClock clock_;
  env::PosixFileSystem files_;
  env::Registry registry_;
  PublishedState published_state_;
  std::unique_ptr<log::LogDirectory> directory_;
  NodeConnections connections_;
  std::unique_ptr<DataPlane> data_;
  BrokerThreads threads_;
  std::unique_ptr<GroupPlane> groups_;
  std::unique_ptr<Membership> membership_;
  Relay relay_{BrokerId(config_.node().id()), &clock_};
  std::unique_ptr<BrokerServices> services_;
  std::unique_ptr<ReplicationService> replication_;
  ListeningServers listening_servers_;
  bool stopped_ = false;

  absl::Mutex mutex_;
  std::optional<absl::Status> end_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

absl::StatusOr<std::unique_ptr<BrokerProcess>> BrokerProcess::Start(
    const v1::BrokerNodeConfig& config, env::LogLevels* levels) {
  auto broker = std::make_unique<RunningBroker>(config, levels);
  RETURN_IF_ERROR(broker->Open());
  return broker;
}

}  // namespace barnabas::broker
