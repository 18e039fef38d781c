#include "broker/partition/load_report.h"

#include <algorithm>
#include <cstdint>

namespace barnabas::broker {
namespace {

struct ReplicaLoad {
  TopicPartition key;
  int64_t size = 0;
  int64_t produced = 0;
  int64_t fetched = 0;

  int64_t Weight() const { return size + produced + fetched; }
};

}  // namespace

internal::v1::LoadReport TakeLoadReport(
    const std::vector<std::shared_ptr<Partition>>& partitions,
    const DiskGuard::Facts& disk, absl::Duration counted) {
  std::vector<ReplicaLoad> loads;
  for (const std::shared_ptr<Partition>& partition : partitions) {
    const auto log = partition->Log();
    const ReplicaLoad load{partition->key(),
                           log.ok() ? (*log)->facts().size_bytes : 0,
                           partition->traffic().produced.exchange(0),
                           partition->traffic().fetched.exchange(0)};
    if (load.Weight() > 0) loads.push_back(load);
  }
  if (loads.size() > kReportedReplicasMax) {
    std::nth_element(
        loads.begin(), loads.begin() + kReportedReplicasMax, loads.end(),
        [](const auto& a, const auto& b) { return a.Weight() > b.Weight(); });
    loads.resize(kReportedReplicasMax);
    std::sort(loads.begin(), loads.end(),
              [](const auto& a, const auto& b) { return a.key < b.key; });
  }
  internal::v1::LoadReport report;
  report.set_disk_total_bytes(disk.total_bytes);
  report.set_disk_free_bytes(disk.free_bytes);
  report.set_disk_reserve_bytes(disk.reserve_bytes);
  report.set_disk_full(disk.full);
  const int64_t ms = std::max<int64_t>(1, absl::ToInt64Milliseconds(counted));
  for (size_t i = 0; i < loads.size(); ++i) {
    if (i == 0 || loads[i].key.topic != loads[i - 1].key.topic)
      report.add_topics()->set_topic_id(loads[i].key.topic.ToString());
    auto& topic = *report.mutable_topics()->rbegin();
    topic.add_partitions(loads[i].key.partition.value());
    topic.add_size_bytes(loads[i].size);
    topic.add_produced_bytes(loads[i].produced * 1000 / ms);
    topic.add_fetched_bytes(loads[i].fetched * 1000 / ms);
  }
  return report;
}

}  // namespace barnabas::broker
