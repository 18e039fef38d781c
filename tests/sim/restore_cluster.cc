#include "tests/sim/restore_cluster.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/group/group_records.h"
#include "controller/quorum/recovered_snapshot.h"
#include "metadata/config/effective.h"
#include "metadata/image/features.h"
#include "metadata/image/invariants.h"
#include "metadata/image/snapshot_bytes.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "storage/log/identity.h"

namespace barnabas::sim {
namespace {

constexpr absl::Duration kRestoreStepTimeout = absl::Seconds(90);
// More tasks in one wait are a livelock.
constexpr int64_t kRestoreTasksMax = 200'000;

}  // namespace

RestoreCluster::RestoreCluster(const Backup& backup, uint64_t seed)
    : scheduler_(seed) {
  scheduler_.clock()->JumpWall(backup.time - scheduler_.clock()->Wall() +
                               absl::Hours(Draw(2)));
  store_.objects = backup.objects;
  store_.late_ms_max = 3000;
  inputs_.source = backup.point;
  inputs_.seed = scheduler_.Draw();
  inputs_.first_start_id = Uuid::FromRandom(seed, inputs_.seed);
  inputs_.read_only = Draw(5) == 0;
}

RestoreCluster::~RestoreCluster() {
  // Open proposals end with the controllers, and their callbacks use brokers.
  for (const auto& controller : controllers_) {
    if (controller->up()) controller->Crash();
  }
  brokers_.clear();
  loop_->Stop();
}

void RestoreCluster::RunFor(absl::Duration time) {
  const auto look = [this] {
    for (const auto& controller : controllers_) controller->Look();
    for (const auto& broker : brokers_) broker->Look();
    return !broken().empty();
  };
  if (scheduler_.Wait(look, time, kRestoreTasksMax) ==
      support::Waited::kLivelock)
    Break("O7: the restored cluster has a livelock");
}

void RestoreCluster::Await(absl::FunctionRef<std::string()> missing) {
  const absl::Duration until = links_.Now() + kRestoreStepTimeout;
  while (broken().empty()) {
    const std::string text = missing();
    if (text.empty()) return;
    if (links_.Now() > until) return Break("O7: " + text);
    RunFor(absl::Milliseconds(25));
  }
}

template <typename Result, typename Method, typename Argument>
Result RestoreCluster::Call(Method method, const Argument& argument) {
  std::optional<Result> result;
  loop_->PostAlways([&] {
    (archive_.*method)(argument,
                       [&](Result value) { result = std::move(value); });
  });
  CHECK(scheduler_.RunUntil([&] { return result.has_value(); },
                            kRestoreStepTimeout))
      << "a store without faults answers";
  return *std::move(result);
}

void RestoreCluster::MakeControllers(const Uuid& cluster) {
  ControllerWorld world;
  world.scheduler = &scheduler_;
  world.network = &quorum_;
  world.checker = &violations_;
  world.cluster = cluster;
  world.on_committed = [this](const image::ClusterImage& image) {
    if (image.version() > image_.version()) image_ = image;
  };
  const int32_t count = Draw(4) == 0 ? 3 : 1;
  for (int32_t id = 1; id <= count; ++id) {
    const quorum::Voter self{NodeId(id), Uuid::FromRandom(id, inputs_.seed),
                             absl::StrCat("controller-", id), 9293};
    controllers_.push_back(std::make_unique<ControllerNode>(
        world, self, std::vector<quorum::Voter>()));
    inputs_.voters.push_back({self.id, self.directory, self.host, self.port});
  }
}

void RestoreCluster::MakeBrokers(const Uuid& cluster) {
  BrokerWorld world;
  world.scheduler = &scheduler_;
  world.links = &links_;
  world.streams = &streams_;
  world.store = &store_;
  world.has_sound_files = true;
  world.disk_time_max = absl::Milliseconds(1 + Draw(10));
  world.membership.leader = [this] { return LeaderAmong(controllers_); };
  world.membership.any = [this] {
    return controllers_[scheduler_.Draw() % controllers_.size()].get();
  };
  world.membership.is_cut = [](int32_t, int32_t) { return false; };
  world.membership.checker = &violations_;
  world.membership.cluster = cluster;
  std::map<std::string, ControllerNode*> endpoints;
  for (const auto& each : controllers_) {
    world.controller_endpoints.push_back(
        absl::StrCat(each->self().host, ":", each->self().port));
    endpoints[world.controller_endpoints.back()] = each.get();
  }
  world.controller_at = [endpoints](const std::string& endpoint) {
    return endpoints.at(endpoint);
  };
  // Some ids are those of former brokers, and some are new.
  const int32_t first = 101 + Draw(4);
  world.broker_at = [this, first](BrokerId id) {
    return brokers_.at(id.value() - first).get();
  };
  world.on_marked = [](BrokerNode&, const transaction::Call&) {};
  world.on_proposed = [](const internal::v1::AlterPartitionsRequest&) {};
  const int32_t count = std::min(3, 1 + Draw(4));
  for (int32_t id = first; id < first + count; ++id) {
    brokers_.push_back(std::make_unique<BrokerNode>(world, BrokerId(id)));
    image::BrokerState& state = inputs_.brokers.emplace_back();
    state.id = BrokerId(id);
    state.directory = log::ReadIdentity(&brokers_.back()->files(), "/broker")
                          .value()
                          .directory_id;
    state.features = image::UnderstoodFeatures();
  }
  absl::StrAppend(&story_, "\n  onto ", count, " brokers",
                  inputs_.read_only ? ", read-only" : "");
}

absl::Status RestoreCluster::InstallImage() {
  using archive::Archive;
  ASSIGN_OR_RETURN(const auto catalog, Call<absl::StatusOr<archive::Catalog>>(
                                           &Archive::ReadCatalog, true));
  ASSIGN_OR_RETURN(const auto point,
                   Call<absl::StatusOr<std::shared_ptr<const archive::Point>>>(
                       &Archive::LoadPoint, inputs_.source));
  ASSIGN_OR_RETURN(
      const auto verified,
      Call<absl::StatusOr<archive::Verified>>(
          &Archive::Verify, archive::VerifyScope{.point = inputs_.source,
                                                 .read_bytes = INT64_MAX}));
  if (!verified.missing.empty())
    return MakeError(ErrorCode::kCorruptRecord,
                     "the store lacks " + verified.missing.begin()->first);
  const Uuid cluster = Uuid::Parse(catalog.ClusterId()).value();
  MakeControllers(cluster);
  MakeBrokers(cluster);
  inputs_.version = archive::NextClaim(catalog);
  inputs_.claims = catalog.claims;
  if (!inputs_.read_only)
    RETURN_IF_ERROR(Call<absl::Status>(
        &Archive::Mark,
        archive::ClaimName(inputs_.version, cluster, inputs_.first_start_id)));
  ASSIGN_OR_RETURN(image_, archive::PlanRestoredImage(*point, inputs_));
  RETURN_IF_ERROR(image::CheckInvariants(image_));
  std::vector<raft::Voter> voters;
  voters.reserve(inputs_.voters.size());
  for (const image::VoterState& each : inputs_.voters)
    voters.push_back({{each.id, each.directory}, each.host, each.port});
  const quorum::Snapshot snapshot{{image_.term(), image_.version()},
                                  raft::VoterSet(std::move(voters)),
                                  image::SnapshotBytes(image_)};
  for (const auto& controller : controllers_) {
    RETURN_IF_ERROR(quorum::StageRecoveredSnapshot(
        {&controller->files(), "/controller", cluster}, snapshot));
    controller->Start();
  }
  return absl::OkStatus();
}

void RestoreCluster::KeepOffsets() {
  v1::AlterConfigRequest request;
  v1::AlterConfig* const change = request.add_changes();
  change->mutable_scope()->set_kind(v1::SCOPE_KIND_CLUSTER);
  v1::SettingValue* const setting = change->add_settings();
  setting->set_key("offsets.retention.ms");
  setting->set_value(absl::StrCat(kDayMs));
  Await([&] {
    if (config::ClusterConfigOf(image_).offsets_retention_ms() >= kDayMs)
      return "";
    if (ControllerNode* const leader = LeaderAmong(controllers_))
      leader->driver().Submit(request, [](const auto&) {});
    return "the restored controllers accept no setting";
  });
}

void RestoreCluster::Alter(const v1::AlterMirrorRequest& request) {
  const auto refusal = std::make_shared<std::string>("it has no answer");
  const auto waits = std::make_shared<bool>(false);
  const auto take = [=](const absl::StatusOr<active::AdminResponse>& answer) {
    absl::Status status = answer.status();
    if (answer.ok()) {
      for (const auto& each :
           std::get<v1::AlterMirrorResponse>(*answer).results())
        status.Update(FromProto(each.error()));
    }
    *refusal = std::string(status.message());
    *waits = false;
  };
  Await([&]() -> std::string {
    if (refusal->empty()) return "";
    ControllerNode* const leader = LeaderAmong(controllers_);
    if (leader != nullptr && !std::exchange(*waits, true))
      leader->driver().Submit(request, take);
    return "the change of a mirror fails: " + *refusal;
  });
}

void RestoreCluster::CrashBroker() {
  store_.fault_percent = 10 * Draw(3);
  RunFor(absl::Milliseconds(Draw(500)));
  BrokerNode& victim = *brokers_[scheduler_.Draw() % brokers_.size()];
  // With fewer brokers, flush=os permits a loss after a power cut.
  const bool cuts_power = brokers_.size() == 3 && Draw(2) == 0;
  cuts_power ? victim.CutPower() : victim.Kill();
  absl::StrAppend(&story_, "\n  broker ", victim.id().value(),
                  cuts_power ? " loses power" : " is killed");
  store_.away = Draw(4) == 0;
  RunFor(absl::Milliseconds(Draw(2000)));
  victim.Start();
  store_.away = false;
  store_.fault_percent = 0;
}

std::string RestoreCluster::FindUnfinished(BrokerNode& broker,
                                           const TopicPartition& key) {
  const image::PartitionState& state = *image_.FindPartition(key);
  const auto replica = broker.Find(key);
  if (replica == nullptr) return "it has no log";
  const auto now =
      replica->Serve(state.leader_epoch, broker::ReadFrom::kAnyReplica);
  if (!now.ok()) return now.status().ToString();
  // With flush=os, a power cut may be recorded as a possible loss.
  if (state.loss != image::PartitionState().loss &&
      replica->settings().log.flush == FlushMode::kDisk)
    Break("O6: the restored cluster records a loss of " + replica->topic());
  if (state.isr.size() < state.replicas.size())
    return "a replica is not in sync";
  if (now->stable_end < now->log_end && now->log_start < now->log_end)
    return "it is stable only up to offset " + now->stable_end.ToString();
  for (const auto& other : brokers_) {
    const auto copy = other->Find(key);
    if (copy != nullptr && copy->high_watermark() != now->log_end)
      return "the replicas have different ends";
  }
  if (replica->topic() != kOffsetsTopic) return "";
  if (broker.store().Positions().value()[key.partition].end < now->log_end)
    return "its table lacks records";
  bool staged = false;
  const absl::Status scanned = broker.store().Scan(
      key.partition, group::KeyPrefix(group::RecordType::kStaged), "",
      [&staged](std::string_view, std::string_view) { return staged = true; });
  CHECK(scanned.ok()) << scanned;
  return staged ? "it has offsets of an open transaction" : "";
}

std::string RestoreCluster::FindUnfinished() {
  for (const auto& broker : brokers_) {
    for (const TopicPartition& key : image_.PartitionsOn(broker->id())) {
      const std::string text = FindUnfinished(*broker, key);
      if (!text.empty())
        return absl::StrCat("the restore of ",
                            image_.FindTopic(key.topic)->name, " on broker ",
                            broker->id().value(), " does not end: ", text);
    }
  }
  return inputs_.read_only || image_.remote_store().source().empty()
             ? ""
             : "the restored cluster writes no point";
}

void RestoreCluster::Install() {
  if (const absl::Status installed = InstallImage(); !installed.ok())
    return Break("O6: the point cannot be restored: " + installed.ToString());
  KeepOffsets();
}

void RestoreCluster::StartBrokers() {
  if (!broken().empty()) return;
  const std::map<std::string, std::string> before = store_.objects;
  for (const auto& broker : brokers_) broker->Start();
  if (Draw(2) == 0) {
    const int64_t gets = store_.gets;
    // A point without records needs no download.
    Await([&] { return store_.gets > gets ? "" : FindUnfinished(); });
    CrashBroker();
  }
  Await([this] { return FindUnfinished(); });
  if (inputs_.read_only && store_.objects != before)
    Break("O5: a read-only cluster has changed the store");
}

RestoreCluster::Backup RestoreCluster::NewestBackup() {
  return {store_.objects, image_.remote_store().point(),
          scheduler_.clock()->Wall()};
}

}  // namespace barnabas::sim
