#include "broker/partition/retention_timer.h"

#include <glog/logging.h>

#include "absl/time/time.h"
#include "broker/partition/retention.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kRetentionInterval = absl::Seconds(5);

}  // namespace

void RetentionTimer::Start() {
  deps_.control->After(kRetentionInterval, [this] {
    std::optional<int64_t> now_ms = deps_.control->clock().WallMs();
    if (deps_.clock != nullptr && !deps_.clock->MayDeleteByAge()) {
      now_ms.reset();
    }
    for (const std::shared_ptr<Partition>& partition : deps_.partitions()) {
      partition->loop()->PostAlways(
          [this, partition, now_ms] { Retain(partition.get(), now_ms); });
    }
    deps_.on_pass();
    Start();
  });
}

void RetentionTimer::Retain(Partition* partition,
                            std::optional<int64_t> now_ms) {
  partition->ExpireProducers();
  const bool leads = partition->Serve(std::nullopt).ok();
  if (!leads && !partition->follows()) return;
  partition->FollowLogStart();
  // Until they have expired, broker/remote applies retention.
  const bool keeps_remote = partition->KeepsRemoteRecords();
  env::Task remove;
  const absl::Status result = partition->RunOnReplica(
      [&](const PartitionSettings& settings, Offset high_watermark,
          log::PartitionLog* log) -> absl::Status {
        remove = log->cleaning().TakeDeleted();
        if (!leads || keeps_remote) {
          // Followers delete what the leader has deleted. Only closed segments
          // can be deleted or compacted.
          return log->cleaning().RollActive(log::RollWhen::kIfAged).status();
        }
        const absl::StatusOr<log::RetentionOutcome> outcome =
            ApplyRetention(settings, now_ms, high_watermark, log);
        if (outcome.ok() && outcome->end > outcome->begin) {
          partition->leader()->OnLogStartAdvanced();
        }
        if (!outcome.ok() && log->facts().failed) {
          deps_.on_failed(partition->key(), outcome.status());
        }
        LOG_IF(INFO, outcome.ok() && outcome->end > outcome->begin)
            << "Retention deleted from partition " << partition->key() << " ("
            << partition->topic() << ") " << Explain(*outcome, settings);
        return outcome.status();
      });
  // If no worker accepts the task, the files are removed at the next start.
  if (remove != nullptr && !deps_.workers->Run(std::move(remove))) {
    LOG(WARNING) << "Deleted segments of partition " << partition->key()
                 << " stay until the next start: the workers are busy";
  }
  LOG_IF(WARNING, !result.ok())
      << "Retention of partition " << partition->key() << " ("
      << partition->topic()
      << ") failed, it will be tried again: " << result.message();
}

}  // namespace barnabas::broker
