#include "tests/sim/broker_node.h"

#include <glog/logging.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <variant>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "broker/cluster/controller_choice.h"
#include "broker/cluster/startup_image_gate.h"
#include "broker/coordinator/coordinator.h"
#include "broker/dispatch/queue_router.h"
#include "broker/partition/clock_watch.h"
#include "broker/partition/compaction_run.h"
#include "broker/partition/heartbeat_exchange.h"
#include "broker/partition/high_watermark_file.h"
#include "broker/partition/replication_metrics.h"
#include "broker/partition/settings_source.h"
#include "broker/remote/remote_agent.h"
#include "broker/replication/catch_up_limit.h"
#include "broker/replication/isr_reporter.h"
#include "broker/replication/leader_links.h"
#include "broker/requests/buffer_pool.h"
#include "broker/requests/partition_trim.h"
#include "proto/types/error.h"
#include "storage/env/metrics.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/file_names.h"
#include "storage/log/identity.h"
#include "storage/log/log_directory.h"
#include "tests/sim/sim_peer_calls.h"
#include "tests/sim/store_connection.h"
#include "tests/support/sim_event_loop.h"

namespace barnabas::sim {
namespace {

using broker::IsrReporter;

constexpr char kDirectory[] = "/broker";
// As in the process.
constexpr absl::Duration kHandOverPatience = absl::Seconds(10);
constexpr absl::Duration kProposalTimeout = absl::Seconds(5);

// A call to a controller, which is answered once.
class Call {
 public:
  explicit Call(IsrReporter::Answer answer) : answer_(std::move(answer)) {}

  void Finish(absl::StatusOr<IsrReporter::Response> response) {
    if (answer_ == nullptr) return;
    std::exchange(answer_, nullptr)(std::move(response));
  }

 private:
  IsrReporter::Answer answer_;
};

absl::Status ConnectionBroke() {
  return MakeError(ErrorCode::kControllerNotAvailable, "the connection broke");
}

}  // namespace

// What GroupPlane has for queues, and the context that they use.
struct BrokerNode::Queues {
  explicit Queues(Life& life);

  broker::DataLoops loops;
  broker::ProduceIntake intake;
  broker::BatchValidator validator;
  broker::ReplicaFallback fallback;
  const broker::BrokerContext context;
  broker::QueueDispatcher dispatcher;
  broker::QueueRouter router{&dispatcher};
};

// What RemotePlane has.
struct BrokerNode::Remote {
  explicit Remote(Life& life);

  env::CorrectedClock clock;
  const std::shared_ptr<support::SimEventLoop> loop;
  StoreConnection store;
  std::optional<broker::RemoteAgent> agent;
};

// One run of the process. It does what Membership, BrokerProcess and DataPlane
// do. Members are destroyed in reverse order.
struct BrokerNode::Life final : SimMembership::Owner {
  Life(BrokerNode* its_node, std::unique_ptr<env::CorrectedClock> its_clock,
       std::unique_ptr<log::LogDirectory> its_directory);
  ~Life() override;

  void FillHeartbeat(internal::v1::BrokerHeartbeat& frame) override;
  void OnRegistered(BrokerEpoch epoch) override;
  void OnReply(const SimMembership::Reply& reply) override;
  void OnImage() override;

  void ApplyNewestImage();
  bool WantsFence() const;
  void CloseLogs();
  // Calls AlterPartitions.
  void Propose(const std::string& endpoint,
               const internal::v1::AlterPartitionsRequest& request,
               IsrReporter::Answer answer);

  BrokerNode* const node;
  const BrokerWorld& world;
  const std::unique_ptr<env::CorrectedClock> clock;
  broker::ClockWatch clock_watch{clock.get()};
  std::optional<absl::Duration> stalled_since;
  std::set<TopicPartition> compacting;
  const std::shared_ptr<support::SimEventLoop> loop;
  support::SimEventLoop partitions;
  support::SimWorkerPool workers;
  support::SimEventLoop groups;
  support::SimWorkerPool table_worker;
  // Null in runs without queues, like `queues`.
  std::unique_ptr<support::SimEventLoop> reading;
  const std::unique_ptr<log::LogDirectory> directory;
  env::Registry registry;
  broker::ReplicationMetrics metrics;
  broker::BufferPool buffers;
  broker::CatchUpLimit limit;
  broker::ControllerChoice controllers;
  IsrReporter reporter;
  broker::LeaderLinks links;
  // So small that followers also meet its limits.
  broker::BatchCache cache{{.bytes_max = 2 * kKiB, .batch_bytes_min = 80}};
  broker::PartitionTable table;
  broker::HeartbeatExchange exchange;
  std::unique_ptr<Remote> remote;
  SimPeerCalls peers;
  broker::Coordinator coordinator;
  std::unique_ptr<Queues> queues;
  broker::StartupImageGate gate;
  std::shared_ptr<SimMembership> membership;

  LogIndex applied{-1};
  bool stopping = false;
  bool closing = false;
  bool closed = false;
  // The clean-stop marker was written.
  bool clean = false;
};

BrokerNode::Queues::Queues(Life& life)
    : loops({life.reading.get()}),
      intake(&life.table, life.clock.get()),
      validator(&life.workers, life.clock.get()),
      fallback({.self = life.node->id_,
                .image = [&life] { return life.table.image(); },
                .on_damage = nullptr}),
      context{.self = life.node->id_,
              .clock = life.clock.get(),
              .table = &life.table,
              .intake = &intake,
              .validator = &validator,
              .reading = &loops,
              .buffers = &life.buffers,
              .fallback = &fallback,
              .data_dir = kDirectory},
      dispatcher(&context, life.coordinator.peers(), &life.registry,
                 *life.world.queue_limits) {}

BrokerNode::Remote::Remote(Life& life)
    : clock(life.clock.get()),
      loop(std::make_shared<support::SimEventLoop>(life.world.scheduler)),
      store(life.world.store) {
  loop->SetClock(&clock);
  agent.emplace(broker::RemoteDeps{
      .self = life.node->id_,
      .loop = loop,
      .workers = &life.workers,
      .chunk_workers = &life.workers,
      .store = &store,
      .url = "simulated",
      .table = &life.table,
      .reporter = &life.reporter,
      .peers = life.coordinator.peers(),
      .pause = std::bind_front(&broker::Coordinator::PauseTransactions,
                               &life.coordinator),
      .saved = [&life] { return life.table.image(); },
      .clock = &life.clock_watch,
      .files = life.node->files_.get(),
      .data_dir = kDirectory,
      .registry = &life.registry,
      .seed = life.world.scheduler->Draw(),
      .sizes = {
          .chunk_bytes = 4 * kKiB, .block_bytes = 512, .page_chunks = 3}});
  life.coordinator.peers()->SetServer(
      broker::SubjectCall::SUBJECT_REMOTE,
      std::bind_front(&broker::RemoteAgent::Serve, &*agent));
}

BrokerNode::Life::Life(BrokerNode* its_node,
                       std::unique_ptr<env::CorrectedClock> its_clock,
                       std::unique_ptr<log::LogDirectory> its_directory)
    : node(its_node),
      world(its_node->world_),
      clock(std::move(its_clock)),
      loop(std::make_shared<support::SimEventLoop>(world.scheduler)),
      partitions(world.scheduler),
      workers(world.scheduler,
              {.workers = 4, .task_time_max = world.disk_time_max}),
      groups(world.scheduler),
      table_worker(world.scheduler, {.task_time_max = world.disk_time_max}),
      directory(std::move(its_directory)),
      metrics(&registry),
      buffers(0),
      controllers(world.controller_endpoints),
      reporter({.broker = node->id_,
                .epoch = [this] { return membership->epoch(); },
                .seed = world.scheduler->Draw()},
               {.loop = loop,
                .controllers = &controllers,
                .call =
                    [this](const std::string& endpoint,
                           const internal::v1::AlterPartitionsRequest& request,
                           IsrReporter::Answer answer) {
                      Propose(endpoint, request, std::move(answer));
                    }}),
      links({.self = node->id_,
             .cluster_id = world.membership.cluster.ToString(),
             .loop = loop,
             .dial =
                 [this](const std::string& endpoint,
                        std::shared_ptr<env::EventLoop> on,
                        rpc::ByteStreamEvents* events,
                        std::shared_ptr<rpc::ByteStreamTap> tap) {
                   return world.streams->Dial(node->id_, endpoint,
                                              std::move(on), events,
                                              std::move(tap));
                 },
             .seed = world.scheduler->Draw()}),
      table({.self = node->id_,
             .directory = directory.get(),
             .loop_of = [this](const TopicPartition&) { return &partitions; },
             .control = loop.get(),
             .workers = &workers,
             .metrics = &metrics,
             .settings =
                 [self = node->id_](const image::ClusterImage& image,
                                    const image::TopicState& topic) {
                   return broker::SettingsOf(image, topic, self);
                 },
             .clock = &clock_watch,
             .network = &links,
             .reporter = &reporter,
             .files = node->files_.get(),
             .boot_id = absl::StrCat(node->boots_),
             .cache = &cache}),
      exchange({.self = node->id_,
                .table = &table,
                .clock = &clock_watch,
                .disk_wait =
                    [this] {
                      const absl::Duration now = clock->Monotonic();
                      return now - stalled_since.value_or(now);
                    }}),
      peers(&world, node->id_, &groups),
      coordinator(
          {.self = node->id_,
           .loop = &groups,
           .worker = &table_worker,
           .partitions = &table,
           .registry = &registry,
           .clock = &clock_watch,
           .open =
               [this](bool discard) -> std::shared_ptr<offsets::OffsetStore> {
             if (discard) node->store() = offsets::MemoryOffsetStore();
             return node->store_;
           },
           // The cluster creates the topic before the first member starts.
           .create_topic = [](const char*,
                              const auto& done) { done(absl::OkStatus()); },
           .network = &peers,
           .inquiry_interval = absl::Milliseconds(300)}) {
  table.SetTransactions(coordinator.transactions());
  loop->SetClock(clock.get());
  partitions.SetClock(clock.get());
  groups.SetClock(clock.get());
  if (world.queue_limits.has_value()) {
    reading = std::make_unique<support::SimEventLoop>(world.scheduler);
    reading->SetClock(clock.get());
    queues = std::make_unique<Queues>(*this);
  }
  if (world.store != nullptr) remote = std::make_unique<Remote>(*this);
  SimMembership::Deps deps = world.membership;
  deps.loop = loop.get();
  membership = std::make_shared<SimMembership>(
      std::move(deps),
      SimMembership::Identity{
          .id = node->id_,
          .incarnation = static_cast<uint64_t>(node->lives_),
          .directory = directory->identity().directory_id,
          .previous_epoch = directory->clean_stop_epoch()},
      this);
  world.streams->Add(
      {.id = node->id_,
       .endpoint = absl::StrCat("broker-", node->id_.value(), ":9292"),
       .cluster_id = world.membership.cluster.ToString(),
       .loop = loop,
       .table = &table,
       .buffers = &buffers,
       .limit = &limit});
  table.StartRetention();
  loop->PostAlways([this] { membership->Start(); });
}

BrokerNode::Life::~Life() {
  reporter.Stop();
  links.Stop();
}

void BrokerNode::Life::OnImage() {
  gate.OnImage(membership->image());
  ApplyNewestImage();
}

void BrokerNode::Life::OnRegistered(BrokerEpoch epoch) {
  links.SetEpoch(epoch);
  exchange.OnRegistered();
  gate.OnRegistered(epoch);
  ApplyNewestImage();
}

void BrokerNode::Life::ApplyNewestImage() {
  const std::optional<image::ClusterImage> image = gate.Take();
  if (!image.has_value()) return;
  table.Apply(*image, [this, version = image->version()] {
    groups.PostAlways([this] { coordinator.OnMetadataChanged(); });
    const bool before = WantsFence();
    applied = std::max(applied, version);
    if (before != WantsFence() || exchange.HasNews())
      membership->HeartbeatNow();
  });
}

bool BrokerNode::Life::WantsFence() const {
  const std::optional<BrokerEpoch> epoch = membership->epoch();
  return !epoch.has_value() || applied.value() < epoch->value();
}

void BrokerNode::Life::FillHeartbeat(internal::v1::BrokerHeartbeat& frame) {
  exchange.Fill(frame);
  for (const internal::v1::LogReport& log : frame.logs()) {
    world.note(absl::StrCat("broker ", node->id_.value(), " reports ",
                            log.ShortDebugString()));
  }
  frame.set_applied_offset(applied.value());
  frame.set_want_fence(WantsFence());
  frame.set_want_stop(stopping);
  frame.set_can_yield(true);
  for (const BrokerId broker : links.Unreachable()) {
    frame.add_unreachable_brokers(broker.value());
  }
}

void BrokerNode::Life::OnReply(const SimMembership::Reply& reply) {
  if (stopping && reply.may_stop()) return CloseLogs();
  exchange.OnReply(reply);
}

void BrokerNode::Life::CloseLogs() {
  if (std::exchange(closing, true)) return;
  table.Close([this](bool complete) {
    const std::optional<BrokerEpoch> epoch = membership->epoch();
    clean =
        complete && epoch.has_value() && directory->MarkCleanStop(*epoch).ok();
    closed = true;
  });
}

void BrokerNode::Life::Propose(
    const std::string& endpoint,
    const internal::v1::AlterPartitionsRequest& request,
    IsrReporter::Answer answer) {
  world.on_proposed(request);
  auto call = std::make_shared<Call>(
      [answer = std::move(answer), node = node,
       text = absl::StrCat(" proposes to ", endpoint, ": ",
                           request.ShortDebugString())](
          absl::StatusOr<IsrReporter::Response> response) mutable {
        node->world_.note(absl::StrCat(
            "broker ", node->id_.value(), text, "; answer: ",
            response.ok() ? response->ShortDebugString()
                          : std::string(response.status().message())));
        answer(std::move(response));
      });
  loop->After(kProposalTimeout, [call] {
    call->Finish(MakeError(ErrorCode::kRequestTimedOut, "no response"));
  });
  ControllerNode* const controller = world.controller_at(endpoint);
  const int32_t self = node->id_.value();
  const int32_t peer = controller->self().id.value();
  if (!controller->up()) {
    loop->PostAlways([call] { call->Finish(ConnectionBroke()); });
    return;
  }
  // If the controller ends, its tasks are destroyed, and the connection breaks.
  const std::shared_ptr<void> connection(
      nullptr, [call, links = world.links, self, peer](void*) {
        if (!links->IsCut(peer, self)) call->Finish(ConnectionBroke());
      });
  auto in = std::make_shared<SimPipe>(world.links, self, peer);
  auto out = std::make_shared<SimPipe>(world.links, peer, self);
  if (in->IsLost()) return;
  in->Send(&controller->loop(), [controller, request, call, connection, out,
                                 on = loop]() mutable {
    controller->driver().Submit(
        request, [call, connection, out,
                  on](const absl::StatusOr<active::AdminResponse>& response) {
          absl::StatusOr<IsrReporter::Response> result = ConnectionBroke();
          if (response.ok()) {
            result = std::get<IsrReporter::Response>(*response);
          } else {
            result = response.status();
          }
          // `connection` must not end the call before the response arrives.
          out->Send(on.get(),
                    [call, connection, result] { call->Finish(result); });
        });
  });
}

BrokerNode::BrokerNode(const BrokerWorld& world, BrokerId id)
    : world_(world), id_(id) {
  ReplaceDisk();
}

BrokerNode::~BrokerNode() {
  if (up()) End(/*silently=*/true);
}

void BrokerNode::ReplaceDisk() {
  CHECK(!up()) << "the disk is in use";
  files_ = std::make_unique<support::FaultFiles>();
  store_ = std::make_shared<offsets::MemoryOffsetStore>();
  copy_ = nullptr;
  last_logs_.clear();
  ++disks_;
  const absl::Status written = log::WriteIdentity(
      files_.get(), kDirectory,
      {log::kDirectoryFormatVersion, world_.membership.cluster,
       NodeId(id_.value()), "broker",
       Uuid::FromRandom(static_cast<uint64_t>(id_.value()),
                        static_cast<uint64_t>(1000 + disks_))});
  CHECK(written.ok()) << written;
  files_->SyncDirectory("/").IgnoreError();
}

log::LogDirectory::Options BrokerNode::OptionsOn(
    env::FileSystem* files, const env::Clock* clock) const {
  return {.files = files,
          .clock = clock,
          .path = kDirectory,
          .node_id = NodeId(id_.value()),
          .role = "broker",
          .cluster_id = world_.membership.cluster,
          .seed = world_.scheduler->Draw(),
          .owner_files = {broker::kHighWatermarksFileName},
          .journal_shape = world_.journal_shape};
}

void BrokerNode::CheckLastLogs() {
  if (!world_.has_sound_files) return;
  const std::unique_ptr<support::FaultFiles> copy = files_->Crash(0);
  const auto directory =
      log::LogDirectory::Open(OptionsOn(copy.get(), &machine_clock_));
  for (const auto& [key, last] : last_logs_) {
    const auto log = directory.ok()
                         ? (*directory)->OpenLog(key, "", last.config)
                         : directory.status();
    const Offset end = log.ok() ? (*log)->facts().log_end : kNoOffset;
    const bool lost = end < last.facts.durable_end;
    // A log may have failed in the middle of a truncation.
    if (!lost && (end <= last.facts.log_end || last.facts.failed)) continue;
    return world_.membership.checker->Break(
        absl::StrCat(lost ? "S1" : "S2", ": the log ", key.ToString(),
                     " of broker ", id_.value(), " ended at offset ",
                     last.facts.log_end.value(), " and was durable up to ",
                     last.facts.durable_end.value(), "; after a power cut: ",
                     log.ok() ? end.ToString() : log.status().ToString()));
  }
}

void BrokerNode::Start() {
  CHECK(!up()) << "one life at a time";
  ++lives_;
  stopped_cleanly_ = false;
  world_.note(absl::StrCat("broker ", id_.value(), " starts"));
  auto clock = std::make_unique<env::CorrectedClock>(&machine_clock_);
  auto directory =
      log::LogDirectory::Open(OptionsOn(files_.get(), clock.get()));
  if (!directory.ok()) {
    return world_.membership.checker->Break(absl::StrCat(
        "S1: broker ", id_.value(),
        " does not start: ", std::string(directory.status().message())));
  }
  life_ = std::make_unique<Life>(this, std::move(clock), *std::move(directory));
}

int64_t BrokerNode::truncated_records() const {
  return truncated_records_ +
         (up() ? life_->metrics.truncated_records()->value() : 0);
}

int64_t BrokerNode::rebuilt_tables() const {
  return rebuilt_tables_ + (up() ? life_->coordinator.applier().rebuilds() : 0);
}

void BrokerNode::End(bool silently) {
  rebuilt_tables_ = rebuilt_tables();
  truncated_records_ = truncated_records();
  last_logs_.clear();
  for (const auto& partition : life_->table.All()) {
    const auto log = partition->Log();
    if (!log.ok()) continue;
    last_logs_[partition->key()] = {(*log)->facts(), partition->settings().log};
  }
  if (!silently) life_->membership->Close();
  life_->loop->Stop();
  life_->partitions.Stop();
  life_->workers.Stop();
  life_->groups.Stop();
  life_->table_worker.Stop();
  if (life_->reading != nullptr) life_->reading->Stop();
  if (life_->remote != nullptr) {
    life_->remote->loop->Stop();
    life_->remote->store.Close();
  }
  world_.streams->Remove(id_, silently);
  life_.reset();
}

void BrokerNode::Kill() {
  world_.note(absl::StrCat("broker ", id_.value(), " is killed"));
  End(/*silently=*/false);
}

void BrokerNode::CutPower() {
  world_.note(absl::StrCat("broker ", id_.value(), " loses power"));
  std::unique_ptr<support::FaultFiles> after =
      files_->Crash(world_.scheduler->Draw());
  if (up()) End(/*silently=*/true);
  files_ = std::move(after);
  ++boots_;
  CheckLastLogs();
}

void BrokerNode::BeginStop() {
  if (std::exchange(life_->stopping, true)) return;
  world_.note(absl::StrCat("broker ", id_.value(), " begins to stop"));
  Life* const life = life_.get();
  life->loop->PostAlways([life] { life->membership->HeartbeatNow(); });
  life->loop->After(kHandOverPatience, [life] { life->CloseLogs(); });
}

bool BrokerNode::stopping() const { return up() && life_->stopping; }

void BrokerNode::Look() {
  if (!up() || !life_->closed) return;
  const bool clean = life_->clean;
  world_.note(absl::StrCat("broker ", id_.value(), " has stopped",
                           clean ? "" : ", but not cleanly"));
  End(/*silently=*/false);
  stopped_cleanly_ = clean;
}

std::string BrokerNode::PathOf(const TopicPartition& key) {
  return absl::StrCat(kDirectory, "/", key.ToString());
}

bool BrokerNode::HasRecords(const TopicPartition& key) {
  const auto names = files_->List(PathOf(key));
  if (!names.ok()) return false;
  return std::any_of(
      names->begin(), names->end(), [&](const std::string& name) {
        if (!name.ends_with(".log")) return false;
        const auto file = files_->Open(absl::StrCat(PathOf(key), "/", name),
                                       env::OpenMode::kReadWrite);
        return !file.ok() || (*file)->Size().value_or(1) > 0;
      });
}

void BrokerNode::RemoveLog(const TopicPartition& key) {
  CHECK(!up()) << "the disk is in use";
  last_logs_.erase(key);
  const std::string folder = PathOf(key);
  const auto names = files_->List(folder);
  if (!names.ok()) return;
  for (const std::string& name : *names) {
    files_->RemoveFile(absl::StrCat(folder, "/", name)).IgnoreError();
  }
  files_->RemoveDirectory(folder).IgnoreError();
  files_->SyncDirectory(kDirectory).IgnoreError();
}

bool BrokerNode::RemoveJournal() {
  CHECK(!up()) << "the disk is in use";
  return files_->RemoveFile(log::JoinPath(kDirectory, log::kJournalFileName))
             .ok() &&
         files_->SyncDirectory(kDirectory).ok();
}

void BrokerNode::TakeCopy() { copy_ = files_->Crash(world_.scheduler->Draw()); }

void BrokerNode::RestoreDisk() {
  CHECK(!up()) << "the disk is in use";
  files_ = copy_->Crash(0);
}

void BrokerNode::RestoreLog(const TopicPartition& key) {
  RemoveLog(key);
  const std::string folder = PathOf(key);
  const auto names = copy_->List(folder);
  if (!names.ok()) return;
  files_->plan()->SetCapacity(std::nullopt);
  CHECK(files_->CreateDirectory(folder).ok());
  for (const std::string& name : *names) {
    const std::string& bytes =
        copy_->disk().Find(absl::StrCat(folder, "/", name))->bytes;
    CHECK(log::ReplaceFile(files_.get(), folder, name, bytes).ok());
  }
  CHECK(files_->SyncDirectory(kDirectory).ok());
}

std::vector<std::string> BrokerNode::FilesOf(const TopicPartition& key,
                                             std::string_view suffix) {
  std::vector<std::string> paths;
  const auto names = files_->List(PathOf(key));
  if (!names.ok()) return paths;
  for (const std::string& name : *names) {
    if (name.ends_with(suffix))
      paths.push_back(absl::StrCat(PathOf(key), "/", name));
  }
  return paths;
}

void BrokerNode::SetClockAhead(absl::Duration ahead) {
  machine_clock_.SetAheadMs(-absl::ToInt64Milliseconds(ahead));
}

void BrokerNode::SetRemoteClockAhead(absl::Duration ahead) {
  life_->remote->clock.SetAheadMs(-absl::ToInt64Milliseconds(ahead));
}

std::string BrokerNode::RemoteProblems() {
  internal::v1::BrokerFaults faults;
  life_->remote->agent->AddFindings(&faults);
  std::string text;
  for (const auto& each : faults.findings())
    absl::StrAppend(&text, "\n  broker ", id_.value(), ": ", each.message());
  return text;
}

void BrokerNode::SetStalled(bool stalled) {
  if (!up() || stalled == life_->stalled_since.has_value()) return;
  life_->workers.SetStalled(stalled);
  life_->stalled_since.reset();
  if (stalled) life_->stalled_since = machine_clock_.Monotonic();
}

bool BrokerNode::stalled() const {
  return up() && life_->stalled_since.has_value();
}

broker::PartitionTable& BrokerNode::table() { return life_->table; }
broker::Coordinator& BrokerNode::coordinator() { return life_->coordinator; }
support::SimEventLoop& BrokerNode::coordinator_loop() { return life_->groups; }
support::SimWorkerPool& BrokerNode::table_worker() {
  return life_->table_worker;
}
broker::QueueRouter& BrokerNode::queues() { return life_->queues->router; }
broker::QueueDispatcher& BrokerNode::dispatcher() {
  return life_->queues->dispatcher;
}

std::shared_ptr<broker::Partition> BrokerNode::Find(const TopicPartition& key) {
  return life_->table.Find(key);
}

const image::ClusterImage& BrokerNode::image() const {
  return life_->membership->image();
}

std::optional<BrokerEpoch> BrokerNode::epoch() const {
  return life_->membership->epoch();
}

void BrokerNode::Produce(const TopicPartition& key,
                         broker::ProducedBatch batch) {
  const std::shared_ptr<broker::Partition> partition = Find(key);
  if (partition == nullptr) {
    batch.sink->Answer(batch.ticket,
                       MakeError(ErrorCode::kNotLeader, "not on this broker"));
    return batch.sink->OnResponsesEnd();
  }
  partition->loop()->PostAlways(
      [partition, batch = std::move(batch)]() mutable {
        partition->Produce(std::move(batch));
      });
}

void BrokerNode::Compact(const TopicPartition& key, bool rolls) {
  const std::shared_ptr<broker::Partition> partition = Find(key);
  // The Compactor, too, never has two runs for one log.
  if (partition == nullptr || !life_->compacting.insert(key).second) return;
  broker::CompactionRun::Options options;
  // Followers compact only their closed segments.
  options.everything = rolls && partition->Serve(std::nullopt).ok();
  options.memory_bytes_max = 1 << 20;
  options.bytes_per_second = 1 << 30;
  options.secret = {1, 2};
  broker::CompactionRun::Start(
      partition, &life_->workers, options,
      [life = life_.get(), key](const broker::CompactionResult&) {
        life->compacting.erase(key);
      });
}

// As TrimTopic does.
void BrokerNode::Trim(const TopicPartition& key, Offset offset,
                      std::function<void(const absl::Status&)> done) {
  const std::shared_ptr<broker::Partition> partition = Find(key);
  if (partition == nullptr) return;
  done = [this, key, offset,
          done = std::move(done)](const absl::Status& result) {
    world_.note(absl::StrCat("broker ", id_.value(), " trims ", key.ToString(),
                             " to ", offset.value(), ": ", result.ToString()));
    done(result);
  };
  if (world_.store != nullptr) {
    const auto call = std::make_shared<
        std::pair<v1::TrimTopicRequest, v1::TrimmedPartition>>();
    call->first.mutable_to()->set_offset(offset.value());
    return broker::TrimPartition(
        partition, call->first, &call->second,
        [call, done](const absl::Status& result) { done(result); });
  }
  partition->loop()->PostAlways([partition, offset, done = std::move(done)] {
    const auto now = partition->Serve(std::nullopt);
    if (!now.ok() || offset > now->high_watermark) return;
    if (offset > now->log_start) {
      const absl::Status trimmed =
          partition->RunOnLog([offset](const broker::PartitionSettings&, Offset,
                                       log::PartitionLog* log) {
            return log->AdvanceStart(offset);
          });
      if (!trimmed.ok()) return done(trimmed);
      partition->leader()->OnLogStartAdvanced();
    }
    partition->leader()->AwaitLogStart(offset, done);
  });
}

}  // namespace barnabas::sim
