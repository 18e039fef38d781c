#include "controller/controller_process.h"

#include <glog/logging.h>

#include <algorithm>
#include <atomic>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "client/rpc/channel_pool.h"
#include "client/serving/access/guarded_services.h"
#include "client/serving/access/metrics_filter.h"
#include "client/serving/call_metrics.h"
#include "client/serving/health.h"
#include "client/serving/listener.h"
#include "client/serving/node_admin.h"
#include "client/serving/node_security.h"
#include "controller/controller_metrics.h"
#include "controller/duplicate_voter_check.h"
#include "controller/quorum/commit_file.h"
#include "controller/quorum/hard_state_file.h"
#include "controller/quorum/quorum_members.h"
#include "controller/quorum/raft_quorum.h"
#include "controller/quorum/recovered_snapshot.h"
#include "controller/quorum/snapshot_codec.h"
#include "controller/service/active_driver.h"
#include "controller/service/controller_services.h"
#include "controller/service/quorum_peers.h"
#include "metadata/config/address.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/http_server.h"
#include "storage/env/memory.h"
#include "storage/env/metrics.h"
#include "storage/env/net/connect_probe.h"
#include "storage/env/posix_file.h"
#include "storage/env/random.h"
#include "storage/env/restore_check.h"
#include "storage/env/service_notifier.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"
#include "storage/env/thread_pool.h"
#include "storage/log/log_directory.h"

namespace barnabas::controller {
namespace {

// Timeouts of the steps of a stop. After a timeout, the next step begins
// anyway.
constexpr absl::Duration kDrainPatience = absl::Seconds(3);
constexpr absl::Duration kNoPatience = absl::ZeroDuration();
constexpr absl::Duration kCallsPatience = absl::Seconds(2);
// Interval for checking readiness, and the longest time without a response of
// the loop.
constexpr absl::Duration kWatchdogPeriod = absl::Milliseconds(200);
constexpr absl::Duration kStuck = absl::Seconds(10);
// Within this time, an existing quorum calls a controller that has started.
constexpr absl::Duration kFirstContactTime = absl::Seconds(5);
constexpr int kWorkers = 4;

config::HostPort AddressOf(const v1::ListenerConfig& listener) {
  // The node file has been validated.
  return config::ParseHostPort(listener.bind()).value_or(config::HostPort{});
}

std::set<NodeId> ControllerIds(const v1::NodeCluster& cluster) {
  std::set<NodeId> ids;
  for (const std::string& entry : cluster.controllers()) {
    const auto address = config::ParseControllerAddress(entry);
    if (address.has_value()) ids.insert(address->id);
  }
  return ids;
}

// Whether to end, and the reason. The first one counts.
class Ending {
 public:
  void Ask(const absl::Status& status) {
    absl::MutexLock lock(&mutex_);
    if (!reason_.has_value()) reason_ = status;
  }
  void AskForRestart() {
    absl::MutexLock lock(&mutex_);
    restart_ = true;
  }
  // Returns nullopt for a restart.
  std::optional<absl::Status> Wait() {
    absl::MutexLock lock(&mutex_);
    mutex_.Await(absl::Condition(this, &Ending::Asked));
    restart_ = false;
    return reason_;
  }

 private:
  bool Asked() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
    return restart_ || reason_.has_value();
  }

  absl::Mutex mutex_;
  bool restart_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<absl::Status> reason_ ABSL_GUARDED_BY(mutex_);
};

// All components. They are created again after `quorum recover`.
class RunningController {
 public:
  RunningController(const v1::ControllerNodeConfig& config,
                    env::LogLevels* levels, Ending* ending,
                    std::unique_ptr<rpc::NodeSecurity> security)
      : config_(config),
        levels_(levels),
        ending_(ending),
        security_(std::move(security)),
        loop_(std::make_shared<env::ThreadEventLoop>(
            env::ThreadEventLoop::Options{
                &clock_, "control", kLoopTasksMax,
                registry_.AddHistogram(
                    "barnabas_event_loop_lag_seconds",
                    "Time that tasks waited in the queue of an event loop.",
                    env::Scale::Seconds())})),
        workers_({"worker", kWorkers}) {}
  ~RunningController() { Stop(kNoPatience); }

  absl::Status Open();
  void Stop(absl::Duration patience);

  int32_t peer_port() const { return listener_->port(); }
  int32_t http_port() const { return http_->port(); }
  std::string LivenessError() const;

 private:
  // Fails if this controller is not a voter, and another running process is one
  // with the same id.
  absl::Status RefuseDuplicateVoter();
  absl::Status OpenQuorum();
  void OpenPeers();
  absl::Status Listen();
  absl::Status ListenHttp();
  void ReportAlive();
  // Says what an operator must do if the log is empty; otherwise an empty text.
  std::string EmptyLogAdvice() const;
  // Writes the file "quorum-commit" if the commit has changed. Blocks.
  void SaveCommit();
  absl::Status StageRecovery(const quorum::Snapshot& snapshot);
  void StopStreams(absl::Duration patience);
  void CloseLog();
  // Runs `work` on the loop and waits until it has finished.
  void OnLoop(absl::AnyInvocable<void()> work);

  const v1::ControllerNodeConfig config_;
  env::LogLevels* const levels_;
  Ending* const ending_;

  // In order of their dependencies.
  const std::unique_ptr<rpc::NodeSecurity> security_;
  env::SystemClock clock_;
  env::PosixFileSystem files_;
  env::Registry registry_;
  rpc::HealthRegistry health_;
  // Monotonic time in ns at which the loop last responded.
  std::atomic<int64_t> last_alive_ns_ = 0;
  // Shared with streams to other controllers, which may end later.
  const std::shared_ptr<env::ThreadEventLoop> loop_;
  env::ThreadPool workers_;
  std::unique_ptr<log::LogDirectory> directory_;
  std::unique_ptr<env::RestoreCheck> restore_;
  std::unique_ptr<rpc::AccessRecorder> recorder_;
  rpc::ChannelPool channels_{"barnabas-controller", security_->to_peers()};
  std::unique_ptr<QuorumPeers> peers_;
  std::unique_ptr<quorum::MetadataQuorum> quorum_;
  std::unique_ptr<ActiveDriver> driver_;
  std::unique_ptr<ControllerServices> front_;
  std::unique_ptr<rpc::NodeAdminService> node_admin_;
  std::unique_ptr<rpc::CallMetrics> calls_;
  std::unique_ptr<rpc::GuardedServices> guard_;
  std::unique_ptr<rpc::Listener> listener_;
  std::unique_ptr<env::HttpServer> http_;
  // Whether a worker runs SaveCommit, which alone uses the two members below.
  std::atomic<bool> saving_commit_ = false;
  raft::EntryId saved_commit_;
  bool commit_save_failed_ = false;
  // The last result of EmptyLogAdvice. Accessed on the loop only.
  std::string advice_;
  const absl::Duration started_at_ = clock_.Monotonic();
  // The log is empty, and no quorum expects this controller.
  std::atomic<bool> awaits_first_start_ = false;
  // Whether it serves requests. False during a failed start.
  bool opened_ = false;
  bool stopped_ = false;
};

absl::Status RunningController::Open() {
  ASSIGN_OR_RETURN(auto audit, env::AuditLog::Open(config_.node().id(),
                                                   config_.log().audit_file()));
  recorder_ = std::make_unique<rpc::AccessRecorder>(
      rpc::AccessRecorder::Deps{config_.node().id(), &clock_, loop_.get(),
                                &registry_},
      std::move(audit));
  RETURN_IF_ERROR(OpenQuorum());
  RETURN_IF_ERROR(Listen());
  RETURN_IF_ERROR(ListenHttp());
  loop_->PostAlways([this] {
    front_->Start();
    driver_->Start();
    ReportAlive();
  });
  RETURN_IF_ERROR(RefuseDuplicateVoter());
  opened_ = true;
  LOG(INFO) << "Controller " << config_.node().id() << " of cluster "
            << directory_->identity().cluster_id << " listens on port "
            << peer_port() << "; data directory: " << directory_->path() << ".";
  return absl::OkStatus();
}

absl::Status RunningController::RefuseDuplicateVoter() {
  const log::Identity& identity = directory_->identity();
  const raft::ReplicaKey self{identity.node_id, identity.directory_id};
  bool votes = false;
  OnLoop([&] {
    for (const auto& member : quorum_->members()->Describe()) {
      votes = votes || (member.votes && member.replica.key == self);
    }
  });
  if (votes) return absl::OkStatus();
  std::vector<std::string> endpoints;
  for (const std::string& entry : config_.cluster().controllers()) {
    const auto address = config::ParseControllerAddress(entry);
    if (address.has_value()) endpoints.push_back(address->address.ToString());
  }
  return CheckNoDuplicateVoter(self, endpoints, &channels_);
}

absl::Status RunningController::OpenQuorum() {
  const NodeId self(config_.node().id());
  log::LogDirectory::Options options;
  options.files = &files_;
  options.clock = &clock_;
  options.path = config_.node().data_dir();
  options.node_id = self;
  options.role = "controller";
  options.cluster_id = Uuid::Parse(config_.cluster().id());
  options.owner_files = {
      quorum::kHardStateName,  quorum::kSnapshotsName,
      quorum::kCommitFileName, quorum::kRecoveredSnapshotName,
      env::kInodeFileName,     env::kRestoredFileName};
  ASSIGN_OR_RETURN(directory_, log::LogDirectory::Open(options));
  RETURN_IF_ERROR(env::SyncTree(directory_->path()));
  restore_ = std::make_unique<env::RestoreCheck>(directory_->path());
  OpenPeers();
  quorum::RaftDeps quorum;
  quorum.loop = loop_.get();
  quorum.workers = &workers_;
  quorum.files = &files_;
  quorum.directory = directory_.get();
  quorum.network = peers_.get();
  quorum.seed = env::RandomSeed();
  if (config_.snapshots().bytes() > 0) {
    quorum.snapshots.bytes = config_.snapshots().bytes();
  }
  quorum.sync_time = registry_.AddHistogram("barnabas_storage_fsync_seconds",
                                            "Duration of syncs of the log.",
                                            env::Scale::Seconds());
  quorum.on_contradicted = [this](const absl::Status& why) {
    LOG(ERROR) << "The quorum has lost metadata: " << why.message()
               << "; to repair it, " << HintOf(why);
    driver_->Suspend(why);
  };
  auto opened = quorum::OpenRaftQuorum(quorum);
  if (const ErrorCode code = CodeOf(opened.status());
      code == ErrorCode::kCorruptLog || code == ErrorCode::kCorruptRecord) {
    return WithHint(
        opened.status(),
        absl::StrCat("move ", directory_->path(),
                     " away, and start this controller with a newly formatted "
                     "directory; then: barnabas quorum replace ",
                     self.value(),
                     ", or barnabas quorum recover if no majority is left"));
  }
  ASSIGN_OR_RETURN(quorum_, std::move(opened));
  driver_ = std::make_unique<ActiveDriver>(ActiveDriver::Deps{
      .loop = loop_.get(),
      .quorum = quorum_.get(),
      .self = self,
      .seed = env::RandomSeed(),
      .on_failed = [this](const absl::Status& status) { ending_->Ask(status); },
      .workers = &workers_});
  front_ = ControllerServices::Make(
      {loop_.get(), &workers_, driver_.get(), quorum_.get(), peers_.get(),
       raft::ReplicaKey{self, directory_->identity().directory_id},
       directory_->identity().cluster_id, clock_.WallMs(),
       ControllerIds(config_.cluster()),
       [this](const quorum::Snapshot& snapshot) {
         return StageRecovery(snapshot);
       },
       &registry_, recorder_.get(),
       security_->ForListener(config_.listeners().peer()).plaintext &&
           !AddressOf(config_.listeners().peer()).IsLoopback(),
       restore_.get()});
  node_admin_ =
      std::make_unique<rpc::NodeAdminService>(levels_, loop_.get(), nullptr);
  return absl::OkStatus();
}

void RunningController::OpenPeers() {
  const log::Identity& identity = directory_->identity();
  QuorumPeers::Deps peers;
  peers.loop = loop_;
  peers.workers = &workers_;
  peers.channels = &channels_;
  peers.connect = env::ProbeConnect;
  peers.self = {identity.cluster_id,
                raft::ReplicaKey{identity.node_id, identity.directory_id}};
  peers.seed = env::RandomSeed();
  peers.certificate_fault = [this] { return security_->Fault(); };
  peers.image = [this] { return driver_->image(); };
  peers.on_ping = [this](const raft::ReplicaKey& peer,
                         const internal::v1::PeerPing& ping) {
    front_->OnPing(peer, ping);
  };
  peers.admits = [this](NodeId peer, const internal::v1::RaftMessage& message) {
    return front_->Admits(peer, message);
  };
  peers.restored = [this] { return restore_->restored(); };
  peers_ = QuorumPeers::Make(peers);
}

absl::Status RunningController::StageRecovery(
    const quorum::Snapshot& snapshot) {
  RETURN_IF_ERROR(quorum::StageRecoveredSnapshot(
      {&files_, directory_->path(), directory_->identity().cluster_id},
      snapshot));
  restore_->Settle();
  LOG(WARNING) << "`barnabas quorum recover` has sent metadata at offset "
               << snapshot.id.index << "; this controller starts again.";
  ending_->AskForRestart();
  return absl::OkStatus();
}

void RunningController::SaveCommit() {
  const quorum::QuorumFacts facts = quorum_->facts();
  const raft::EntryId commit{facts.committed_term,
                             facts.committed_end.Plus(-1)};
  if (commit.index <= saved_commit_.index) return;
  const absl::Status saved = quorum::WriteKnownCommit(
      &files_, directory_->path(), {commit, facts.term});
  if (saved.ok()) saved_commit_ = commit;
  const bool logged = std::exchange(commit_save_failed_, !saved.ok());
  LOG_IF(WARNING, !saved.ok() && !logged)
      << "The committed offset cannot be saved: " << saved.message();
}

absl::Status RunningController::Listen() {
  const config::HostPort peer = AddressOf(config_.listeners().peer());
  rpc::ListenerOptions options;
  options.name = "peer";
  options.host = peer.host;
  options.port = peer.port;
  options.services = front_->services();
  options.services.push_back(
      {v1::NodeAdmin::service_full_name(), node_admin_.get()});
  std::vector<std::string> names;
  for (const rpc::ServedService& served : options.services) {
    names.push_back(served.name);
  }
  calls_ = std::make_unique<rpc::CallMetrics>(names, &registry_, &clock_);
  options.security = security_->ForListener(config_.listeners().peer());
  options.health = &health_;
  options.calls = calls_.get();
  ASSIGN_OR_RETURN(
      guard_, rpc::GuardedServices::Install(
                  {.listener = options.name,
                   .cluster_id = config_.cluster().id(),
                   .common_name = config_.tls().principal() == "common_name",
                   .recorder = recorder_.get(),
                   .rules = [this] { return front_->Rules(); }},
                  std::make_shared<rpc::RequestBudget>(env::MemoryLimitBytes()),
                  &options));
  ASSIGN_OR_RETURN(listener_, rpc::Listener::Start(options));
  security_->RegisterMetrics(&registry_);
  RegisterControllerMetrics({quorum_.get(), driver_.get(), front_.get(),
                             listener_.get(), directory_.get(), &clock_},
                            &registry_);
  return absl::OkStatus();
}

absl::Status RunningController::ListenHttp() {
  const config::HostPort http = AddressOf(config_.listeners().http());
  env::NodeProbes probes;
  probes.live = [this] { return LivenessError(); };
  probes.ready = [this] { return health_.ReadinessError(); };
  probes.synced = [this] {
    return awaits_first_start_ ? "" : health_.ReadinessError();
  };
  probes.started = [this] { return health_.StartupError(); };
  probes.metrics = [this] { return registry_.Render(); };
  env::HttpServer::Options options;
  options.host = http.host;
  options.port = http.port;
  options.routes = env::ProbeRoutes(probes);
  security_->SecureHttp(&options);
  rpc::FilterMetrics([this] { return front_->Rules(); },
                     config_.tls().principal() == "common_name", &options);
  ASSIGN_OR_RETURN(http_, env::HttpServer::Start(options));
  return absl::OkStatus();
}

std::string RunningController::EmptyLogAdvice() const {
  const quorum::QuorumFacts facts = quorum_->facts();
  if (facts.log_end > LogIndex(0) || facts.leader.has_value()) return "";
  const int32_t id = config_.node().id();
  if (const std::optional<Uuid> lost = peers_->OtherDirectoryExpected()) {
    return absl::StrCat(
        "the data directory is empty, and the vote of controller ", id,
        " belongs to directory ", lost->ToString(),
        "; if that directory is lost, run: barnabas quorum replace ", id,
        "; if most controllers have lost theirs: barnabas quorum recover");
  }
  return absl::StrCat(
      "the data directory is empty; for a new cluster, run: barnabas quorum "
      "begin --config FILE; after a lost disk: barnabas quorum replace ",
      id, "; for an additional controller: barnabas quorum add ", id, "@",
      config_.listeners().peer().advertised(),
      "; if most controllers have lost their disks: barnabas quorum recover");
}

void RunningController::ReportAlive() {
  last_alive_ns_ = absl::ToInt64Nanoseconds(clock_.Monotonic());
  const bool ready = driver_->ready();
  if (ready) health_.SetStarted();
  const std::string advice = EmptyLogAdvice();
  if (std::exchange(advice_, advice) != advice && !advice.empty()) {
    LOG(WARNING) << "This controller is not a voter: " << advice;
  }
  // An update of a cluster that has never begun must be able to continue.
  awaits_first_start_ = !advice.empty() &&
                        !peers_->OtherDirectoryExpected().has_value() &&
                        clock_.Monotonic() - started_at_ > kFirstContactTime;
  const absl::Status& suspension = driver_->suspension();
  if (!suspension.ok()) {
    health_.SetReady(
        false, absl::StrCat(suspension.message(), "; ", HintOf(suspension)));
  } else {
    health_.SetReady(
        ready,
        !advice.empty()
            ? advice
            : "no active controller is known: the metadata log is being "
              "replayed or "
              "cannot be written, or too few controllers can be reached");
  }
  if (!saving_commit_.exchange(true)) {
    const bool taken = workers_.Run([this] {
      SaveCommit();
      saving_commit_ = false;
    });
    if (!taken) saving_commit_ = false;
  }
  loop_->After(kWatchdogPeriod, [this] { ReportAlive(); });
}

std::string RunningController::LivenessError() const {
  const absl::Duration silent =
      clock_.Monotonic() - absl::Nanoseconds(last_alive_ns_.load());
  if (last_alive_ns_ != 0 && silent > kStuck) {
    return absl::StrCat("the event loop has not responded for ",
                        absl::ToInt64Seconds(silent), " s");
  }
  return health_.LivenessError();
}

void RunningController::OnLoop(absl::AnyInvocable<void()> work) {
  absl::Notification done;
  loop_->PostAlways([&] {
    work();
    done.Notify();
  });
  done.WaitForNotification();
}

void RunningController::StopStreams(absl::Duration patience) {
  // Shared with the loop, which may use it longer.
  auto drained = std::make_shared<absl::Notification>();
  loop_->PostAlways([this, drained] {
    // So that the others need not detect that this controller has stopped.
    if (driver_->leading()) {
      quorum_->members()->TransferLeadership().IgnoreError();
    }
    driver_->Drain([drained] { drained->Notify(); });
  });
  drained->WaitForNotificationWithTimeout(patience);
  OnLoop([this] { front_->Stop(); });
}

void RunningController::Stop(absl::Duration patience) {
  if (std::exchange(stopped_, true)) return;
  health_.Drain();
  if (listener_ != nullptr) {
    listener_->StopAccepting();
    StopStreams(patience);
    listener_->Shutdown(std::min(patience, kCallsPatience));
  }
  // First, because metrics refer to the listener.
  http_.reset();
  // Reactors end on gRPC's threads and post tasks, for which the loop must
  // still exist.
  listener_.reset();
  loop_->Stop();
  workers_.Stop();
  CloseLog();
}

void RunningController::CloseLog() {
  if (quorum_ == nullptr) return;
  absl::Status closed = quorum_->Close();
  if (closed.ok() && opened_) SaveCommit();
  if (closed.ok()) closed = directory_->MarkCleanStop(BrokerEpoch(0));
  LOG_IF(ERROR, !closed.ok())
      << "The clean-stop marker could not be written: " << closed.message();
  LOG_IF(INFO, closed.ok() && opened_) << "Stopped cleanly.";
}

class RestartingController final : public ControllerProcess {
 public:
  RestartingController(const v1::ControllerNodeConfig& config,
                       env::LogLevels* levels)
      : config_(config), levels_(levels) {}

  absl::Status Open() {
    ASSIGN_OR_RETURN(
        std::unique_ptr<rpc::NodeSecurity> security,
        rpc::NodeSecurity::Open(config_.tls(), config_.listeners(),
                                config_.cluster().id(), config_.node().id()));
    auto running = std::make_unique<RunningController>(
        config_, levels_, &ending_, std::move(security));
    RETURN_IF_ERROR(running->Open());
    Replace(std::move(running));
    if (notifier_.has_value()) return absl::OkStatus();
    notifier_.emplace([this] {
      absl::MutexLock lock(&mutex_);
      return running_ == nullptr ? "" : running_->LivenessError();
    });
    return absl::OkStatus();
  }

  void RequestStop() override { ending_.Ask(absl::OkStatus()); }
  absl::Status Wait() override {
    std::optional<absl::Status> reason;
    while (!(reason = ending_.Wait()).has_value()) {
      Replace(nullptr)->Stop(kDrainPatience);
      RETURN_IF_ERROR(Open());
    }
    notifier_.reset();
    // A controller that cannot write its log has nothing to wait for.
    absl::MutexLock lock(&mutex_);
    running_->Stop(reason->ok() ? kDrainPatience : kNoPatience);
    return *reason;
  }
  int32_t peer_port() const override {
    absl::MutexLock lock(&mutex_);
    return running_->peer_port();
  }
  int32_t http_port() const override {
    absl::MutexLock lock(&mutex_);
    return running_->http_port();
  }

 private:
  // Returns the previous components.
  std::unique_ptr<RunningController> Replace(
      std::unique_ptr<RunningController> next) {
    absl::MutexLock lock(&mutex_);
    return std::exchange(running_, std::move(next));
  }

  const v1::ControllerNodeConfig config_;
  env::LogLevels* const levels_;

  Ending ending_;
  // The thread of the notifier uses `running_` too.
  mutable absl::Mutex mutex_;
  // Null during a restart.
  std::unique_ptr<RunningController> running_ ABSL_GUARDED_BY(mutex_);
  std::optional<env::ServiceNotifier> notifier_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<ControllerProcess>> ControllerProcess::Start(
    const v1::ControllerNodeConfig& config, env::LogLevels* levels) {
  auto process = std::make_unique<RestartingController>(config, levels);
  RETURN_IF_ERROR(process->Open());
  return process;
}

}  // namespace barnabas::controller
