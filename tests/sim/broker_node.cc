#include "tests/sim/broker_node.h"

#include <glog/logging.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <variant>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "broker/broker_core.h"
#include "broker/cluster/controller_choice.h"
#include "broker/cluster/startup_image_gate.h"
#include "broker/partition/compaction_run.h"
#include "broker/partition/high_watermark_file.h"
#include "broker/replication/catch_up_limit.h"
#include "broker/requests/partition_trim.h"
#include "metadata/image/image_diff.h"
#include "proto/types/error.h"
#include "storage/env/metrics.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/file_names.h"
#include "storage/log/identity.h"
#include "storage/log/log_directory.h"
#include "storage/log/metadata_file.h"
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

class SimRemoteFactory final : public broker::RemoteFactory {
 public:
  SimRemoteFactory(const BrokerWorld* world, const env::Clock* clock,
                   env::WorkerPool* workers)
      : world_(world), clock_(clock), workers_(workers), store_(world->store) {}

  broker::RemoteDeps Start(broker::RemoteDeps deps) override {
    CHECK(world_->store != nullptr) << "only tiered topics start the agent";
    deps.loop = loop_ =
        std::make_shared<support::SimEventLoop>(world_->scheduler);
    loop_->SetClock(clock_);
    deps.workers = deps.chunk_workers = workers_;
    deps.store = &store_;
    deps.url = "simulated";
    deps.sizes = {.chunk_bytes = BrokerNode::kChunkBytes,
                  .block_bytes = 512,
                  .page_chunks = 3};
    return deps;
  }

  void Stop() override {
    if (loop_ != nullptr) loop_->Stop();
    store_.Close();
  }

 private:
  const BrokerWorld* const world_;
  const env::Clock* const clock_;
  env::WorkerPool* const workers_;

  StoreConnection store_;
  std::shared_ptr<support::SimEventLoop> loop_;
};

}  // namespace

// One run of the process. It does what Membership and BrokerProcess do. Members
// are destroyed in reverse order.
struct BrokerNode::Life final : SimMembership::Owner {
  Life(BrokerNode* its_node, std::unique_ptr<env::CorrectedClock> its_clock,
       std::unique_ptr<log::LogDirectory> its_directory);
  ~Life() override;

  void FillHeartbeat(internal::v1::BrokerHeartbeat& frame) override;
  void OnRegistered(BrokerEpoch epoch) override;
  void OnReply(const SimMembership::Reply& reply) override;
  void OnImage() override;

  std::shared_ptr<support::SimEventLoop> AddLoop();
  std::vector<env::EventLoop*> AddDataLoops();
  broker::BrokerCore::Deps CoreDeps();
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
  env::CorrectedClock remote_clock{clock.get()};
  std::optional<absl::Duration> stalled_since;
  std::set<TopicPartition> compacting;
  std::vector<std::shared_ptr<support::SimEventLoop>> loops;
  // For the metadata, the membership and the streams between brokers.
  const std::shared_ptr<support::SimEventLoop> loop = AddLoop();
  support::SimEventLoop& groups = *AddLoop();
  support::SimEventLoop& saving = *AddLoop();
  const broker::DataLoops partitions{AddDataLoops()};
  const broker::DataLoops reading{AddDataLoops()};
  support::SimWorkerPool workers;
  support::SimWorkerPool table_worker;
  const std::unique_ptr<log::LogDirectory> directory;
  env::Registry registry;
  broker::CatchUpLimit limit;
  broker::ControllerChoice controllers{world.controller_endpoints};
  SimPeerCalls peers{&world, node->id_, &groups};
  broker::BrokerCore core;
  broker::StartupImageGate gate;
  std::shared_ptr<SimMembership> membership;

  // The logs as CheckEvictions has last seen them, after so many tasks.
  std::map<TopicPartition, log::PartitionLog::Facts> seen_logs;
  int64_t seen_tasks = 0;
  image::ClusterImage followed;
  LogIndex applied{-1};
  bool stopping = false;
  bool closing = false;
  bool closed = false;
  // The clean-stop marker was written.
  bool clean = false;
};

std::shared_ptr<support::SimEventLoop> BrokerNode::Life::AddLoop() {
  const auto added = std::make_shared<support::SimEventLoop>(world.scheduler);
  added->SetClock(clock.get());
  if (world.runs_now) added->PermitRunNow();
  return loops.emplace_back(added);
}

std::vector<env::EventLoop*> BrokerNode::Life::AddDataLoops() {
  std::vector<env::EventLoop*> added(world.partition_loops);
  for (env::EventLoop*& each : added) each = AddLoop().get();
  return added;
}

broker::BrokerCore::Deps BrokerNode::Life::CoreDeps() {
  const auto longest_wait = [this] {
    const absl::Duration now = clock->Monotonic();
    return now - stalled_since.value_or(now);
  };
  const auto open_offsets =
      [this](bool discard) -> std::shared_ptr<offsets::OffsetStore> {
    if (discard) node->store() = offsets::MemoryOffsetStore();
    return node->store_;
  };
  const auto on_full = [this](bool full) {
    if (full) ++node->counts_.full_disks;
    world.note(absl::StrCat("broker ", node->id_.value(),
                            full ? " has a full disk" : " has space again"));
  };
  // The cluster creates the internal topics before the first client starts.
  const auto create_topic = [](const char*, const auto& done) {
    done(absl::OkStatus());
  };
  return {
      .self = node->id_,
      .clock = clock.get(),
      .registry = &registry,
      .draw = [this] { return world.scheduler->Draw(); },
      .threads = {.control = loop.get(),
                  .membership = loop,
                  .following = loop,
                  .groups = &groups,
                  .saving = &saving,
                  .partitions = &partitions,
                  .reading = &reading,
                  .workers = &workers,
                  .journal = &workers,
                  .cleaner = &workers,
                  .checker = &workers,
                  .validators = &workers,
                  .offsets = &table_worker},
      .disk = {.files = node->files_.get(),
               .directory = directory.get(),
               .boot_id = absl::StrCat(node->boots_),
               .longest_wait = longest_wait,
               .open_offsets = open_offsets,
               .on_full = on_full},
      .network = {.controllers = &controllers,
                  .alter_partitions = std::bind_front(&Life::Propose, this),
                  .create_topic = create_topic,
                  .dial = std::bind_front(&SimFollowStreams::Dial,
                                          world.streams, node->id_),
                  .peers = &peers},
      // The cache is so small that followers also meet its limits.
      .limits = {.cache = {.bytes_max = 2 * kKiB, .batch_bytes_min = 80},
                 .pooled_bytes_max = 0,
                 .queues = world.queue_limits.value_or(broker::QueueLimits()),
                 .inquiry_interval = absl::Milliseconds(300)}};
}

BrokerNode::Life::Life(BrokerNode* its_node,
                       std::unique_ptr<env::CorrectedClock> its_clock,
                       std::unique_ptr<log::LogDirectory> its_directory)
    : node(its_node),
      world(its_node->world_),
      clock(std::move(its_clock)),
      workers(world.scheduler,
              {.workers = 4, .task_time_max = world.disk_time_max}),
      table_worker(world.scheduler, {.task_time_max = world.disk_time_max}),
      directory(std::move(its_directory)),
      core(CoreDeps(), std::make_unique<SimRemoteFactory>(&world, &remote_clock,
                                                          &workers)) {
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
       .table = &core.table(),
       .buffers = core.context().buffers,
       .limit = &limit});
  core.Start();
  loop->PostAlways([this] { membership->Start(); });
}

BrokerNode::Life::~Life() {
  core.reporter().Stop();
  core.leaders().Stop();
}

void BrokerNode::Life::OnImage() {
  const image::ClusterImage before =
      std::exchange(followed, membership->image());
  core.metadata().Followed(followed, image::ChangesBetween(before, followed));
  gate.OnImage(followed);
  ApplyNewestImage();
}

void BrokerNode::Life::OnRegistered(BrokerEpoch epoch) {
  core.OnRegistered(epoch);
  gate.OnRegistered(epoch);
  ApplyNewestImage();
}

void BrokerNode::Life::ApplyNewestImage() {
  const std::optional<image::ClusterImage> image = gate.Take();
  if (!image.has_value()) return;
  core.Apply(*image, [this, version = image->version()] {
    const bool before = WantsFence();
    applied = std::max(applied, version);
    if (before != WantsFence() || core.heartbeats().HasNews())
      membership->HeartbeatNow();
  });
}

bool BrokerNode::Life::WantsFence() const {
  const std::optional<BrokerEpoch> epoch = membership->epoch();
  return !epoch.has_value() || applied.value() < epoch->value();
}

void BrokerNode::Life::FillHeartbeat(internal::v1::BrokerHeartbeat& frame) {
  core.heartbeats().Fill(frame);
  for (const internal::v1::LogReport& log : frame.logs()) {
    world.note(absl::StrCat("broker ", node->id_.value(), " reports ",
                            log.ShortDebugString()));
  }
  frame.set_applied_offset(applied.value());
  frame.set_want_fence(WantsFence());
  frame.set_want_stop(stopping);
  frame.set_can_yield(true);
  for (const BrokerId broker : core.leaders().Unreachable()) {
    frame.add_unreachable_brokers(broker.value());
  }
}

void BrokerNode::Life::OnReply(const SimMembership::Reply& reply) {
  if (stopping && reply.may_stop()) return CloseLogs();
  core.heartbeats().OnReply(reply);
}

void BrokerNode::Life::CloseLogs() {
  if (std::exchange(closing, true)) return;
  core.table().Close([this](bool complete) {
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
  Mount(std::make_unique<support::FaultFiles>());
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
  return {
      .files = files,
      .clock = clock,
      .path = kDirectory,
      .node_id = NodeId(id_.value()),
      .role = "broker",
      .cluster_id = world_.membership.cluster,
      .seed = world_.scheduler->Draw(),
      .owner_files = {broker::kHighWatermarksFileName, log::kMetadataFileName},
      .journal_shape = world_.journal_shape,
      .spare_bytes = 8 * kKiB};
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
         (up() ? life_->core.metrics().truncated_records()->value() : 0);
}

int64_t BrokerNode::rebuilt_tables() const {
  return rebuilt_tables_ +
         (up() ? life_->core.coordinator().applier().rebuilds() : 0);
}

BrokerNode::Counts BrokerNode::counts() const {
  Counts counts = counts_;
  if (!up()) return counts;
  for (const auto& loop : life_->loops)
    counts.nested_tasks += loop->nested_tasks();
  return counts;
}

void BrokerNode::Mount(std::unique_ptr<support::FaultFiles> files) {
  files_ = std::move(files);
  // The record of operations would count as growth of the heap (L1).
  files_->plan()->StopRecording();
  SetFreeBytes(std::nullopt);
}

void BrokerNode::SetDiskBytes(std::optional<int64_t> bytes) {
  disk_bytes_ = bytes;
  SetFreeBytes(std::nullopt);
}

void BrokerNode::SetFreeBytes(std::optional<int64_t> bytes) {
  if (!bytes.has_value()) return files_->plan()->SetCapacity(disk_bytes_);
  files_->plan()->SetCapacity(
      std::min(used_bytes() + *bytes, disk_bytes_.value_or(INT64_MAX)));
}

bool BrokerNode::disk_full() const {
  return up() && life_->core.context().disk->facts().full;
}

void BrokerNode::End(bool silently) {
  counts_ = counts();
  rebuilt_tables_ = rebuilt_tables();
  truncated_records_ = truncated_records();
  last_logs_.clear();
  for (const auto& partition : table().All()) {
    const auto log = partition->Log();
    if (!log.ok()) continue;
    last_logs_[partition->key()] = {(*log)->facts(), partition->settings().log};
  }
  if (!silently) life_->membership->Close();
  for (const auto& loop : life_->loops) loop->Stop();
  life_->workers.Stop();
  life_->table_worker.Stop();
  life_->core.remote().Stop();
  if (life_->closed) life_->core.Finish();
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
  Mount(std::move(after));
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

int64_t BrokerNode::partition_tasks() const {
  int64_t tasks = 0;
  for (size_t i = 0; i < life_->partitions.size(); ++i)
    tasks +=
        static_cast<support::SimEventLoop*>(life_->partitions.At(i))->tasks();
  return tasks;
}

void BrokerNode::CheckEvictions() {
  const int64_t tasks = partition_tasks();
  if (std::exchange(life_->seen_tasks, tasks) == tasks) return;
  for (const auto& partition : table().All()) {
    const auto log = partition->Log();
    if (!log.ok() || !partition->tier().evicts()) {
      life_->seen_logs.erase(partition->key());
      continue;
    }
    const log::PartitionLog::Facts now = (*log)->facts();
    const log::PartitionLog::Facts before = std::exchange(
        life_->seen_logs.try_emplace(partition->key(), now).first->second, now);
    // A log that begins anew at the remote end also gets another end.
    if (now.log_start <= before.log_start || now.log_end != before.log_end)
      continue;
    // It keeps its end if that was the remote end, but the leader could not
    // compare its last batch.
    const image::ClusterImage image = table().image();
    const image::PartitionState* state = image.FindPartition(partition->key());
    if (now.log_start == now.log_end && state != nullptr &&
        std::count(state->isr.begin(), state->isr.end(), id_) == 0)
      continue;
    // After a trim, the records below the start are not in the store either.
    const broker::RemoteRange remote = partition->remote();
    if (now.log_start <= remote.start || now.log_start > remote.end) continue;
    const broker::DiskGuard::Facts disk = life_->core.context().disk->facts();
    if (disk.free_bytes < disk.total_bytes / 5) ++counts_.early_evictions;
    const broker::SavedMetadata file(
        {files_.get(), &life_->saving, kDirectory, world_.membership.cluster});
    const int64_t saved_end = file.image().RemoteOf(partition->key()).end();
    if (now.log_start.value() <= saved_end) continue;
    return world_.membership.checker->Break(absl::StrCat(
        "O1: broker ", id_.value(), " evicts ", partition->topic(),
        " up to offset ", now.log_start.value(),
        ", but its saved metadata has the remote end ", saved_end));
  }
}

void BrokerNode::Look() {
  if (up() && world_.store != nullptr) CheckEvictions();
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
  Mount(copy_->Crash(0));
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
  SetFreeBytes(std::nullopt);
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

broker::RemoteAdmin& BrokerNode::remote_admin() {
  return *life_->core.remote().agent()->admin();
}

const broker::BrokerContext& BrokerNode::context() const {
  return life_->core.context();
}

void BrokerNode::SetRemoteClockAhead(absl::Duration ahead) {
  life_->remote_clock.SetAheadMs(-absl::ToInt64Milliseconds(ahead));
}

std::string BrokerNode::RemoteProblems() {
  internal::v1::BrokerFaults faults;
  life_->core.remote().AddFindings(&faults);
  std::string text;
  for (const auto& each : faults.findings())
    absl::StrAppend(&text, "\n  broker ", id_.value(), ": ", each.message());
  return text;
}

void BrokerNode::SetStalled(bool stalled) {
  if (!up() || stalled == life_->stalled_since.has_value()) return;
  life_->workers.SetStalled(stalled);
  life_->saving.SetPaused(stalled);
  life_->stalled_since.reset();
  if (stalled) life_->stalled_since = machine_clock_.Monotonic();
}

bool BrokerNode::stalled() const {
  return up() && life_->stalled_since.has_value();
}

broker::PartitionTable& BrokerNode::table() { return life_->core.table(); }
broker::Coordinator& BrokerNode::coordinator() {
  return life_->core.coordinator();
}
support::SimEventLoop& BrokerNode::coordinator_loop() { return life_->groups; }
support::SimWorkerPool& BrokerNode::table_worker() {
  return life_->table_worker;
}
broker::QueueRouter& BrokerNode::queues() { return life_->core.queues(); }
broker::QueueDispatcher& BrokerNode::dispatcher() {
  return life_->core.dispatcher();
}

std::shared_ptr<broker::Partition> BrokerNode::Find(const TopicPartition& key) {
  return table().Find(key);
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
