#include "broker/broker_core.h"

#include <glog/logging.h>

#include <utility>

#include "broker/partition/settings_source.h"
#include "metadata/config/effective.h"
#include "proto/types/internal_topics.h"

namespace barnabas::broker {

BrokerCore::BrokerCore(Deps deps, std::unique_ptr<RemoteFactory> remote)
    : deps_(std::move(deps)),
      metrics_(deps_.registry),
      saved_({.files = deps_.disk.files,
              .writer = deps_.threads.saving,
              .directory = deps_.disk.directory->path(),
              .cluster_id = deps_.disk.directory->identity().cluster_id}),
      leaders_(
          {.self = deps_.self,
           .cluster_id = deps_.disk.directory->identity().cluster_id.ToString(),
           .loop = deps_.threads.following,
           .dial = deps_.network.dial,
           .seed = deps_.draw()}),
      reporter_({.broker = deps_.self,
                 .epoch = [this]() -> std::optional<BrokerEpoch> {
                   const int64_t epoch = epoch_;
                   if (epoch < 0) return std::nullopt;
                   return BrokerEpoch(epoch);
                 },
                 .seed = deps_.draw()},
                {.loop = deps_.threads.membership,
                 .controllers = deps_.network.controllers,
                 .call = deps_.network.alter_partitions}),
      clock_watch_(deps_.clock),
      cache_(deps_.limits.cache),
      buffers_(deps_.limits.pooled_bytes_max),
      table_({.self = deps_.self,
              .directory = deps_.disk.directory,
              .loop_of =
                  std::bind_front(&DataLoops::For, deps_.threads.partitions),
              .control = deps_.threads.control,
              .workers = deps_.threads.workers,
              .metrics = &metrics_,
              .disk = &disk_,
              .settings =
                  [self = deps_.self](const image::ClusterImage& image,
                                      const image::TopicState& topic) {
                    return SettingsOf(image, topic, self);
                  },
              .clock = &clock_watch_,
              .network = &leaders_,
              .reporter = &reporter_,
              .files = deps_.disk.files,
              .boot_id = deps_.disk.boot_id,
              .journal_worker = deps_.threads.journal,
              .cache = &cache_}),
      heartbeats_({.self = deps_.self,
                   .table = &table_,
                   .clock = &clock_watch_,
                   .disk = &disk_,
                   .disk_wait = deps_.disk.longest_wait}),
      disk_watch_({.self = deps_.self,
                   .control = deps_.threads.control,
                   .workers = deps_.threads.workers,
                   .directory = deps_.disk.directory,
                   .table = &table_,
                   .on_full = deps_.disk.on_full,
                   .guard = &disk_}),
      compactor_({.partitions = [this] { return table_.All(); },
                  .control = deps_.threads.control,
                  .worker = deps_.threads.cleaner,
                  .registry = deps_.registry,
                  .settings =
                      [this] {
                        CompactorSettings settings =
                            CompactorSettingsOf(table_.image(), deps_.self);
                        settings.keep_tombstones =
                            !clock_watch_.MayDeleteByAge();
                        return settings;
                      },
                  .secret = {deps_.draw(), deps_.draw()}}),
      background_check_({.partitions = [this] { return table_.All(); },
                         .settings =
                             [this] {
                               const v1::BrokerDynamicConfig config =
                                   config::BrokerConfigOf(table_.image(),
                                                          deps_.self);
                               return BackgroundCheck::Settings{
                                   config.log_verify_interval_ms(),
                                   config.log_verify_max_bytes_per_second()};
                             },
                         .control = deps_.threads.control,
                         .worker = deps_.threads.checker,
                         .files = deps_.disk.files,
                         .data_directory = deps_.disk.directory->path(),
                         .registry = deps_.registry}),
      fallback_({.self = deps_.self,
                 .image = [this] { return table_.image(); },
                 .on_damage = std::bind_front(&BackgroundCheck::NoteDamage,
                                              &background_check_)}),
      intake_(&table_, deps_.clock),
      validator_(deps_.threads.validators, deps_.clock),
      context_{.self = deps_.self,
               .clock = deps_.clock,
               .table = &table_,
               .intake = &intake_,
               .validator = &validator_,
               .reading = deps_.threads.reading,
               .buffers = &buffers_,
               .compactor = &compactor_,
               .background_check = &background_check_,
               .checker = deps_.threads.checker,
               .fallback = &fallback_,
               .disk = &disk_,
               .data_dir = deps_.disk.directory->path()} {
  coordinator_.emplace(
      Coordinator::Deps{.self = deps_.self,
                        .loop = deps_.threads.groups,
                        .worker = deps_.threads.offsets,
                        .partitions = &table_,
                        .registry = deps_.registry,
                        .clock = &clock_watch_,
                        .open = deps_.disk.open_offsets,
                        .create_topic = deps_.network.create_topic,
                        .network = deps_.network.peers,
                        .inquiry_interval = deps_.limits.inquiry_interval,
                        .restored = deps_.disk.restored});
  context_.transactions = coordinator_->transactions();
  table_.SetTransactions(context_.transactions);
  dispatcher_.emplace(&context_, coordinator_->peers(), deps_.registry,
                      deps_.limits.queues);
  queues_.emplace(&*dispatcher_);
  remote_.emplace(
      std::move(remote),
      RemoteDeps{.self = deps_.self,
                 .table = &table_,
                 .reporter = &reporter_,
                 .peers = coordinator_->peers(),
                 .pause = std::bind_front(&Coordinator::PauseTransactions,
                                          &*coordinator_),
                 .saved = [this] { return saved_.written(); },
                 .clock = &clock_watch_,
                 .disk = &disk_,
                 .save_with_spare_space = [this] { saved_.PermitSpareSpace(); },
                 .files = deps_.disk.files,
                 .data_dir = deps_.disk.directory->path(),
                 .registry = deps_.registry,
                 .seed = deps_.draw()});
  heartbeats_.AddFindings([this](internal::v1::BrokerFaults& faults) {
    remote_->AddFindings(&faults);
    coordinator_->AddFindings(&faults);
    dispatcher_->context().AddFindings(&faults);
  });
  const absl::Status watched = metadata_.Watch(this).status();
  CHECK(watched.ok()) << "the first watcher is below the limit: " << watched;
}

void BrokerCore::Start() {
  disk_watch_.Start();
  table_.StartRetention();
}

void BrokerCore::StartLogMaintenance() {
  compactor_.Start();
  // The check reports known damage again as soon as the logs are open.
  table_.WhenApplied(LogIndex(0), [this] { background_check_.Start(); });
}

void BrokerCore::OnRegistered(BrokerEpoch epoch) {
  epoch_ = epoch.value();
  leaders_.SetEpoch(epoch);
  heartbeats_.OnRegistered();
}

void BrokerCore::Apply(const image::ClusterImage& image, env::Task done) {
  saved_.Save(image);
  table_.Apply(image, [this, version = image.version(),
                       done = std::move(done)]() mutable {
    metadata_.Applied(version);
    done();
  });
}

void BrokerCore::OnChange(const image::ClusterImage& image,
                          const image::ImageChanges& changes) {
  remote_->OnChange(image, changes);
  if (image.FindTopic(kOffsetsTopic) == nullptr &&
      image.FindTopic(kTransactionsTopic) == nullptr)
    return;
  deps_.threads.groups->PostAlways(
      [this] { coordinator_->OnMetadataChanged(); });
}

void BrokerCore::Finish() {
  queues_.reset();
  dispatcher_.reset();
  coordinator_.reset();
  saved_.Flush();
}

}  // namespace barnabas::broker
