// The methods of PartitionTable that report unusable logs and replace them.
// ReplicaRepair decides when a log is replaced.
#include <glog/logging.h>

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/partition/partition_table.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "proto/types/text.h"

namespace barnabas::broker {
namespace {

// Tells the controller whether an unclean election has damage to give up.
internal::v1::LogReport LeaderReport(const Partition& partition,
                                     LeaderEpoch epoch) {
  using internal::v1::LogReport;
  LogReport report;
  report.set_topic_id(partition.key().topic.ToString());
  report.set_partition(partition.key().partition.value());
  report.set_leader_epoch(epoch.value());
  report.set_condition(partition.damage().IsDamaged()
                           ? LogReport::CONDITION_DAMAGED
                           : LogReport::CONDITION_INTACT);
  return report;
}

}  // namespace

std::vector<OfflinePartition> PartitionTable::Offline() const {
  absl::ReaderMutexLock lock(&mutex_);
  std::vector<OfflinePartition> offline;
  offline.reserve(offline_.size());
  for (const auto& [key, why] : offline_) offline.push_back({key, why});
  return offline;
}

std::vector<internal::v1::LogReport> PartitionTable::LogReports() const {
  std::set<TopicPartition> keys;
  std::set<TopicPartition> once_damaged;
  {
    absl::ReaderMutexLock lock(&mutex_);
    if (!image::ComparesLogs(image_)) return {};
    keys = leaderless_;
    if (image::LevelOf(image_, image::kMetadataFeature) >=
        image::kSafeguardsLevel) {
      once_damaged = once_damaged_;
    }
    for (const auto& [key, why] : offline_) keys.insert(key);
  }
  std::vector<internal::v1::LogReport> reports;
  for (const TopicPartition& key : keys) {
    const std::shared_ptr<Partition> partition = Find(key);
    if (partition == nullptr) continue;
    std::optional<internal::v1::LogReport> report =
        partition->Report(last_stop_.history());
    if (report.has_value()) reports.push_back(*std::move(report));
  }
  for (const TopicPartition& key : once_damaged) {
    const std::shared_ptr<Partition> partition = Find(key);
    if (partition == nullptr) continue;
    const auto led = partition->Serve(std::nullopt);
    if (led.ok()) reports.push_back(LeaderReport(*partition, led->epoch));
  }
  return reports;
}

void PartitionTable::OnUnusable(const UnusableLog& log) {
  deps_.control->PostAlways([this, log] {
    if (log.damaged) {
      absl::MutexLock lock(&mutex_);
      if (partitions_.contains(log.key)) once_damaged_.insert(log.key);
    }
    if (log.damaged && !log.lost && !log.repair_ended) {
      // A reader of a replaced log must not have its successor emptied, which
      // may be joining the in-sync replicas.
      const std::shared_ptr<Partition> partition = Find(log.key);
      if (partition == nullptr || copying_again_.contains(log.key) ||
          !partition->damage().IsDamaged()) {
        return;
      }
    }
    repair_.Add(log);
  });
}

void PartitionTable::SetOffline(const TopicPartition& key,
                                const absl::Status& why) {
  absl::MutexLock lock(&mutex_);
  // The partition may have been deleted in the meantime.
  if (partitions_.contains(key)) offline_.insert_or_assign(key, why);
}

bool PartitionTable::CopyAgain(const UnusableLog& log) {
  const TopicPartition key = log.key;
  const std::shared_ptr<Partition> partition = Find(key);
  if (partition == nullptr || copying_again_.contains(key)) return true;
  {
    // The present round may have removed the leader, and the controller may
    // elect this log.
    absl::ReaderMutexLock lock(&mutex_);
    if (leaderless_.contains(key)) return false;
  }
  // A leader first tries to keep its intact batches. If the log still does not
  // open, it is reported again.
  const image::ClusterImage now = image();
  if (log.lost && now.FindPartition(key)->leader == deps_.self &&
      !missing_.contains(key) && !partition->damage().gives_up() &&
      image::LevelOf(now, image::kMetadataFeature) >= image::kSafeguardsLevel) {
    partition->loop()->PostAlways([this, partition] {
      if (!partition->BeginReopeningDamaged()) return;
      opener_.Open(partition, partition->CommittedMark().end, nullptr,
                   /*failures=*/1);
    });
    return true;
  }
  copying_again_.insert(key);
  earlier_marks_[key] = partition->CommittedMark();
  if (!log.outdated) deps_.metrics->replaced_logs()->Increment();
  LogSyncer::Done emptied = [this, key, why = log.why](const absl::Status&) {
    const absl::StatusOr<std::string> path =
        deps_.directory->Retire(key, AsStd(why.message()));
    set_aside_limit_.NoteGrowth();
    LOG_IF(WARNING, path.ok())
        << "Partition " << key << " is copied again from its leader; the old "
        << "log was set aside as " << *path << ": " << why.message();
    if (!path.ok() && CodeOf(path.status()) != ErrorCode::kUnknownPartition) {
      // The partition stays offline until the broker starts again.
      SetOffline(key, path.status());
      return;
    }
    deps_.control->PostAlways([this, key] {
      if (applying_) {
        emptied_.push_back(key);
      } else {
        OpenEmptied(key);
      }
    });
  };
  partition->loop()->PostAlways([partition,
                                 emptied = std::move(emptied)]() mutable {
    partition->Close(
        MakeError(ErrorCode::kBrokerNotAvailable,
                  absl::StrCat("partition ", partition->key().partition.value(),
                               " of ", partition->topic(),
                               " is being copied again to this broker"),
                  "refresh metadata and go to the leader"),
        std::move(emptied));
  });
  return true;
}

void PartitionTable::OpenEmptied(const TopicPartition& key) {
  copying_again_.erase(key);
  missing_.erase(key);
  {
    absl::MutexLock lock(&mutex_);
    partitions_.erase(key);
    offline_.erase(key);
  }
  TopicSettings known;
  Update(image(), key, /*round=*/nullptr, &known);
}

}  // namespace barnabas::broker
