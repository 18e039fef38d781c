#include "broker/partition/heartbeat_exchange.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "broker/partition/load_report.h"
#include "glog/logging.h"
#include "metadata/config/balance_settings.h"
#include "metadata/config/effective.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

// They limit the size of heartbeats, because these are frequent.
constexpr int32_t kOfflineTopicsMax = 100;
constexpr size_t kTroublesMax = 20;

// Sets all fields except the subject. `name` is "topic:partition". For
// `awaited`, see LeaderRepair::Awaited.
void DescribeTrouble(const ReplicaRepair::Trouble& trouble,
                     const std::string& name, const image::ClusterImage& image,
                     BrokerId self, const std::vector<BrokerId>& awaited,
                     internal::v1::BrokerFinding* finding) {
  const UnusableLog& log = trouble.log;
  const image::PartitionState& state = *image.FindPartition(log.key);
  const bool affects_clients = state.leader == self || !state.HasLeader();
  finding->set_level(affects_clients ? v1::HEALTH_LEVEL_CRITICAL
                                     : v1::HEALTH_LEVEL_WARNING);
  if (!log.damaged) {
    finding->set_kind(v1::HEALTH_KIND_DISK_FAILED);
    finding->set_message(
        absl::StrCat("its replica of ", name,
                     " accepts no more records: ", log.why.message()));
    finding->set_hint("check the disk, then restart this node");
    return;
  }
  finding->set_kind(v1::HEALTH_KIND_LOG_DAMAGED);
  finding->set_message(absl::StrCat(
      "its replica of ", name,
      trouble.replaced ? " is being replaced: " : " is damaged: ",
      log.repair_ended ? "its repair has failed: " : "", log.why.message()));
  if (!affects_clients) {
    finding->set_hint(
        absl::StrCat("wait until it has replicated the log from broker ",
                     state.leader.value(), ", and check the disk"));
    return;
  }
  if (state.isr.size() > 1) {
    finding->set_hint("wait until another replica leads, and check the disk");
    return;
  }
  const std::string elect = absl::StrCat(
      "barnabas partition elect ", image.FindTopic(log.key.topic)->name, ":",
      log.key.partition.value(), " --unclean");
  if (!awaited.empty()) {
    finding->set_hint(absl::StrCat(
        "wait for broker ", awaited.front().value(),
        ", which may have the damaged records; if this lasts, check the link "
        "and the free space of both brokers, but keep the folder set-aside; to "
        "go on without that broker, stop it and run ",
        elect));
    return;
  }
  finding->set_hint(absl::StrCat(
      state.replicas.size() > 1
          ? "start the other replicas; if none has these records, "
          : "",
      "restore the damaged file from a backup and restart this node, or give "
      "up only the damaged records: ",
      image::LevelOf(image, image::kMetadataFeature) < image::kSafeguardsLevel
          ? "barnabas cluster features upgrade metadata, and then "
          : "",
      elect));
}

}  // namespace

void HeartbeatExchange::OnRegistered() {
  sent_.clear();
  load_sent_ = false;
}

absl::Duration HeartbeatExchange::DiskStall() const {
  const absl::Duration wait = deps_.disk_wait();
  // The lowest value of the setting.
  if (wait < absl::Milliseconds(500)) return absl::ZeroDuration();
  const absl::Duration timeout = absl::Milliseconds(
      config::BrokerConfigOf(deps_.table->image(), deps_.self)
          .disk_stall_timeout_ms());
  return wait > timeout ? wait : absl::ZeroDuration();
}

void HeartbeatExchange::AddOffline(internal::v1::BrokerFaults& faults) {
  offline_ = deps_.table->Offline().size();
  std::map<Uuid, std::vector<OfflinePartition>> by_topic;
  for (OfflinePartition& partition : deps_.table->Offline()) {
    by_topic[partition.key.topic].push_back(std::move(partition));
  }
  for (const auto& [topic, partitions] : by_topic) {
    if (faults.offline_size() == kOfflineTopicsMax) {
      faults.set_unlisted_topics(static_cast<int32_t>(by_topic.size()) -
                                 kOfflineTopicsMax);
      break;
    }
    internal::v1::OfflinePartitions* entry = faults.add_offline();
    entry->set_topic_id(topic.ToString());
    entry->set_cause(std::string(partitions.front().why.message()));
    entry->set_hint(HintOf(partitions.front().why));
    for (const OfflinePartition& partition : partitions) {
      entry->add_partitions(partition.key.partition.value());
    }
    std::sort(entry->mutable_partitions()->begin(),
              entry->mutable_partitions()->end());
  }
}

void HeartbeatExchange::AddTroubles(internal::v1::BrokerFaults& faults) {
  std::vector<ReplicaRepair::Trouble> troubles = deps_.table->Troubles();
  troubles_ = troubles.size();
  if (troubles.empty()) return;
  const image::ClusterImage image = deps_.table->image();
  // Logs that cannot be opened are among the offline partitions.
  std::erase_if(troubles, [&](const ReplicaRepair::Trouble& trouble) {
    return (trouble.log.lost && !trouble.replaced) ||
           image.FindPartition(trouble.log.key) == nullptr;
  });
  std::stable_partition(troubles.begin(), troubles.end(),
                        [](const auto& trouble) { return !trouble.replaced; });
  for (size_t i = 0; i < std::min(troubles.size(), kTroublesMax); ++i) {
    const TopicPartition& key = troubles[i].log.key;
    std::string name = absl::StrCat(image.FindTopic(key.topic)->name, ":",
                                    key.partition.value());
    if (i + 1 == kTroublesMax && troubles.size() > kTroublesMax) {
      absl::StrAppend(&name, " (and ", troubles.size() - kTroublesMax,
                      " more in its log)");
    }
    const std::shared_ptr<Partition> partition = deps_.table->Find(key);
    DescribeTrouble(troubles[i], name, image, deps_.self,
                    partition == nullptr
                        ? std::vector<BrokerId>()
                        : partition->damage().repair()->Awaited(),
                    faults.add_findings());
  }
}

void HeartbeatExchange::AddLogs(internal::v1::BrokerHeartbeat& heartbeat) {
  absl::flat_hash_set<std::string> sent;
  for (internal::v1::LogReport& report : deps_.table->LogReports()) {
    std::string bytes = report.SerializeAsString();
    if (!sent_.contains(bytes)) {
      if (heartbeat.logs_size() == kReportsMax) continue;
      *heartbeat.add_logs() = std::move(report);
    }
    sent.insert(std::move(bytes));
  }
  sent_.swap(sent);
}

void HeartbeatExchange::AddLoad(internal::v1::BrokerHeartbeat& heartbeat) {
  const image::ClusterImage image = deps_.table->image();
  if (deps_.disk == nullptr || !image::Balances(image)) return;
  const DiskGuard::Facts disk = deps_.disk->facts();
  // The disk has not been measured yet.
  if (disk.total_bytes == 0) return;
  const absl::Duration now = deps_.clock->Monotonic();
  const config::BalanceSettings settings(config::ClusterConfigOf(image));
  if (load_sent_ && now - load_taken_ < settings.Period()) return;
  // Otherwise the planner would move further replicas for the same space.
  DiskGuard::Facts freed = disk;
  freed.free_bytes = std::min(
      disk.total_bytes, disk.free_bytes + deps_.table->moved_logs().bytes());
  heartbeat.set_load(
      TakeLoadReport(deps_.table->All(), freed, now - load_taken_)
          .SerializeAsString());
  load_taken_ = now;
  load_sent_ = true;
}

void HeartbeatExchange::Fill(internal::v1::BrokerHeartbeat& heartbeat) {
  internal::v1::BrokerFaults& faults = *heartbeat.mutable_faults();
  AddOffline(faults);
  AddTroubles(faults);
  deps_.table->losses().Fill(
      image::LevelOf(deps_.table->image(), image::kMetadataFeature) >=
          image::kSafeguardsLevel,
      deps_.clock->Monotonic(), heartbeat);
  faults.set_disk_full(deps_.disk != nullptr && deps_.disk->facts().full);
  const absl::Duration stall = DiskStall();
  faults.set_disk_stalled_ms(absl::ToInt64Milliseconds(stall));
  if (stalled_ != (stall > absl::ZeroDuration())) {
    stalled_ = !stalled_;
    LOG_IF(ERROR, stalled_)
        << "A write or sync has not ended for " << stall
        << ". Other in-sync replicas take over the partitions";
    LOG_IF(INFO, !stalled_) << "The disk answers again";
  }
  if (const auto suspension = deps_.clock->Check()) {
    faults.set_clock_step_ms(absl::ToInt64Milliseconds(suspension->step));
    faults.set_suspended_ms(absl::ToInt64Milliseconds(suspension->left));
  }
  for (const FindingSource& source : sources_) source(faults);
  heartbeat.set_wall_ms(deps_.clock->MachineMs());
  AddLogs(heartbeat);
  AddLoad(heartbeat);
}

void HeartbeatExchange::OnReply(
    const internal::v1::BrokerHeartbeatReply& reply) {
  deps_.table->contacts().OnController(deps_.clock->Monotonic());
  deps_.table->losses().OnReply(reply);
  internal::v1::ClockComparison clock = reply.clock();
  // Controllers of earlier versions do not compare clocks.
  if (!reply.has_clock())
    clock.set_result(internal::v1::ClockComparison::RESULT_AGREES);
  const bool differed = deps_.clock->Differs();
  deps_.clock->OnCompared(clock);
  if (differed != deps_.clock->Differs()) deps_.table->OnClockChanged();
  for (const internal::v1::YieldLeadership& yield : reply.yields()) {
    const std::optional<Uuid> topic = Uuid::Parse(yield.topic_id());
    const std::shared_ptr<Partition> partition =
        topic.has_value()
            ? deps_.table->Find({*topic, PartitionIndex(yield.partition())})
            : nullptr;
    if (partition == nullptr) continue;
    partition->loop()->PostAlways([partition, yield] {
      partition->Yield(LeaderEpoch(yield.leader_epoch()),
                       BrokerId(yield.successor()));
    });
  }
}

bool HeartbeatExchange::HasNews() const {
  // A caller that has created a topic may check the health of the cluster next.
  // The result must then include partitions that could not be opened.
  if (deps_.table->Offline().size() != offline_ ||
      deps_.table->Troubles().size() != troubles_ ||
      deps_.table->losses().HasNews() ||
      (DiskStall() > absl::ZeroDuration()) != stalled_) {
    return true;
  }
  const std::vector<internal::v1::LogReport> reports =
      deps_.table->LogReports();
  return std::any_of(reports.begin(), reports.end(), [&](const auto& report) {
    return !sent_.contains(report.SerializeAsString());
  });
}

std::string HeartbeatExchange::ReadinessError() const {
  // This saves the pass over all partitions while heartbeats are answered.
  if (deps_.table->contacts().HeardControllerSince(deps_.clock->Monotonic() -
                                                   2 * kInterval)) {
    return "";
  }
  // Writes that hang may block the threads that send heartbeats.
  if (DiskStall() > absl::ZeroDuration()) {
    return "its disk hangs: a write or sync has not ended within "
           "disk.stall.timeout.ms";
  }
  for (const std::shared_ptr<Partition>& partition : deps_.table->All()) {
    if (!partition->IsCutOff()) continue;
    return absl::StrCat(
        "it reaches neither a controller nor the in-sync replicas of ",
        partition->topic(), ":", partition->key().partition.value());
  }
  return "";
}

}  // namespace barnabas::broker
