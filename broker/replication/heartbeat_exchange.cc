#include "broker/replication/heartbeat_exchange.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

// Limits the size of heartbeats, because they are frequent.
constexpr int32_t kOfflineTopicsMax = 100;

}  // namespace

void HeartbeatExchange::OnRegistered() {}

void HeartbeatExchange::Fill(internal::v1::BrokerHeartbeat& heartbeat) {
  internal::v1::BrokerFaults& faults = *heartbeat.mutable_faults();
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
  faults.set_disk_full(deps_.disk->facts().full);
  if (const auto suspension = deps_.clock->Check()) {
    faults.set_clock_step_ms(absl::ToInt64Milliseconds(suspension->step));
    faults.set_suspended_ms(absl::ToInt64Milliseconds(suspension->left));
  }
  for (const FindingSource& source : sources_) source(faults);
  heartbeat.set_wall_ms(deps_.clock->MachineMs());
}

void HeartbeatExchange::OnReply(
    const internal::v1::BrokerHeartbeatReply& reply) {
  internal::v1::ClockComparison clock = reply.clock();
  // Controllers of earlier versions do not compare clocks.
  if (!reply.has_clock())
    clock.set_result(internal::v1::ClockComparison::RESULT_AGREES);
  deps_.clock->OnCompared(clock);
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
  return deps_.table->Offline().size() != offline_;
}

std::string HeartbeatExchange::ReadinessError() const { return ""; }

}  // namespace barnabas::broker
