#include "broker/data_plane.h"

#include <glog/logging.h>

#include <memory>
#include <utility>

#include "absl/synchronization/notification.h"
#include "broker/partition/settings_source.h"
#include "metadata/config/effective.h"
#include "proto/types/units.h"
#include "storage/env/allocator.h"
#include "storage/env/random.h"

namespace barnabas::broker {
namespace {

// Unused read buffers that are kept.
constexpr int64_t kPooledBytesMax = 64 * kMiB;

}  // namespace

DataPlane::DataPlane(const Deps& deps)
    : deps_(deps),
      replication_metrics_(deps.registry),
      service_metrics_(deps.services, deps.registry, deps.clock),
      clock_watch_(deps.clock),
      table_({.self = deps.self,
              .directory = deps.directory,
              .loop_of =
                  [loops = &deps.threads->partitions()](
                      const TopicPartition& key) { return loops->For(key); },
              .control = deps.threads->control(),
              .workers = deps.threads->workers(),
              .metrics = &replication_metrics_,
              .disk = &disk_,
              .settings =
                  [self = deps.self](const image::ClusterImage& image,
                                     const image::TopicState& topic) {
                    return SettingsOf(image, topic, self);
                  },
              .clock = &clock_watch_,
              .network = deps.network,
              .reporter = deps.reporter,
              .files = deps.files,
              .boot_id = env::ReadBootId(),
              .journal_worker = deps.threads->journal(),
              .cache = &cache_}),
      heartbeats_(
          {.self = deps.self,
           .table = &table_,
           .clock = &clock_watch_,
           .disk = &disk_,
           .disk_wait = [files = deps.files] { return files->LongestWait(); }}),
      watch_({.self = deps.self,
              .control = deps.threads->control(),
              .workers = deps.threads->workers(),
              .directory = deps.directory,
              .table = &table_,
              .health = deps.health,
              .guard = &disk_}),
      compactor_({.partitions = [table = &table_] { return table->All(); },
                  .control = deps.threads->control(),
                  .worker = deps.threads->cleaner(),
                  .registry = deps.registry,
                  .settings =
                      [this] {
                        CompactorSettings settings =
                            CompactorSettingsOf(table_.image(), deps_.self);
                        settings.keep_tombstones =
                            !clock_watch_.MayDeleteByAge();
                        return settings;
                      },
                  .secret = {env::RandomSeed(), env::RandomSeed()}}),
      background_check_(
          {.partitions = [table = &table_] { return table->All(); },
           .settings =
               [this] {
                 const v1::BrokerDynamicConfig config =
                     config::BrokerConfigOf(table_.image(), deps_.self);
                 return BackgroundCheck::Settings{
                     config.log_verify_interval_ms(),
                     config.log_verify_max_bytes_per_second()};
               },
           .control = deps.threads->control(),
           .worker = deps.threads->checker(),
           .files = deps.files,
           .data_directory = deps.directory->path(),
           .registry = deps.registry}),
      fallback_({.self = deps.self,
                 .image = [table = &table_] { return table->image(); },
                 .on_damage =
                     [this](std::shared_ptr<Partition> partition, Offset at) {
                       background_check_.NoteDamage(std::move(partition), at);
                     }}),
      intake_(&table_, deps.clock),
      validator_(deps.threads->validators(), deps.clock),
      buffers_(kPooledBytesMax),
      streams_(service_metrics_.streams()),
      leaders_(deps.clock, deps.tls),
      context_{{{.self = deps.self,
                 .clock = deps.clock,
                 .table = &table_,
                 .intake = &intake_,
                 .validator = &validator_,
                 .reading = &deps.threads->reading(),
                 .buffers = &buffers_,
                 .compactor = &compactor_,
                 .background_check = &background_check_,
                 .checker = deps.threads->checker(),
                 .fallback = &fallback_,
                 .disk = &disk_,
                 .data_dir = deps.directory->path()},
                &leaders_},
               &streams_,
               &service_metrics_,
               &held_,
               deps.incarnation},
      idle_trim_({.loop = deps.threads->control(),
                  .events = [this] { return Events(); },
                  .trim = [this] { Trim(); }}) {
  deps.registry->AddCounterFunction(
      "barnabas_storage_reopened_files_total",
      "Files that were opened again because the broker had closed them to stay "
      "within its limit of open files.",
      {},
      [files = deps.files] { return static_cast<double>(files->reopened()); });
  watch_.Start();
  table_.StartRetention();
  compactor_.Start();
  // It reports known damage again as soon as the logs are open.
  table_.WhenApplied(LogIndex(0), [this] { background_check_.Start(); });
  idle_trim_.Start();
}

int64_t DataPlane::Events() const {
  return replication_metrics_.stored()->value() +
         service_metrics_.fetch_requests()->value();
}

void DataPlane::Trim() {
  // If the queue is full, the broker is busy, and the memory will be used again
  // soon.
  const bool taken = deps_.threads->workers()->Run([this] {
    cache_.Clear();
    buffers_.Empty();
    env::TrimAllocator();
  });
  VLOG(1) << (taken ? "Returning unused memory to the kernel"
                    : "Unused memory is kept, because all workers are busy");
}

void DataPlane::DrainStreams(absl::Duration patience) {
  LOG(INFO) << "Notifying " << streams_.size()
            << " streams that the broker is stopping";
  streams_.GoAwayAll();
  const bool ended = streams_.Wait(patience);
  leaders_.Stop();
  if (ended) return;
  LOG(WARNING) << streams_.size() << " streams are still open after "
               << patience << "; they will be cancelled";
}

bool DataPlane::CloseLogs(absl::Duration patience) {
  struct Result {
    absl::Notification ended;
    bool complete = false;
  };
  auto result = std::make_shared<Result>();
  table_.Close([result](bool complete) {
    result->complete = complete;
    result->ended.Notify();
  });
  const bool ended = result->ended.WaitForNotificationWithTimeout(patience);
  LOG_IF(ERROR, !ended) << "Not all logs were closed within " << patience;
  return ended && result->complete;
}

}  // namespace barnabas::broker
