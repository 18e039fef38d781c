#include "broker/node_metrics.h"

#include <memory>

#include "metadata/config/effective.h"
#include "metadata/view/topic_view.h"
#include "proto/types/version.h"
#include "storage/env/process_metrics.h"

namespace barnabas::broker {
namespace {

struct PartitionCounts {
  double led = 0;
  double offline = 0;
  double segments = 0;
  double unstable = 0;
};

PartitionCounts Count(const PartitionTable& table) {
  PartitionCounts counts;
  for (const std::shared_ptr<Partition>& partition : table.All()) {
    const auto log = partition->Log();
    if (!log.ok()) {
      ++counts.offline;
      continue;
    }
    counts.segments += (*log)->facts().segments;
    if ((*log)->facts().failed) ++counts.offline;
    const auto positions = partition->Serve(std::nullopt);
    if (!positions.ok()) continue;
    ++counts.led;
    counts.unstable += static_cast<double>(
        Distance(positions->stable_end, positions->high_watermark));
  }
  return counts;
}

// The partitions with a replica here, according to the metadata. Without
// replication between brokers, most replicas that do not lead have no open log.
struct ReplicaCounts {
  double all = 0;
  // Only partitions that this broker leads.
  double under_replicated = 0;
  double under_min_isr = 0;
};

ReplicaCounts CountReplicas(const PartitionTable& table, BrokerId self) {
  ReplicaCounts counts;
  const image::ClusterImage image = table.image();
  for (const TopicPartition& key : image.PartitionsOn(self)) {
    ++counts.all;
    const image::PartitionState& state = *image.FindPartition(key);
    if (state.leader != self) continue;
    if (view::IsUnderReplicated(state)) ++counts.under_replicated;
    const std::shared_ptr<Partition> partition = table.Find(key);
    if (partition == nullptr) continue;
    if (static_cast<int64_t>(state.isr.size()) <
        config::MinInSync(partition->settings().min_insync_replicas, state)) {
      ++counts.under_min_isr;
    }
  }
  return counts;
}

void RegisterReplicas(const PartitionTable* table, BrokerId self,
                      env::Registry* registry) {
  registry->AddGaugeFunction(
      "barnabas_partitions", "Partitions with a replica on this broker.", {},
      [table, self] { return CountReplicas(*table, self).all; });
  registry->AddGaugeFunction(
      "barnabas_under_replicated_partitions",
      "Partitions that this broker leads and that have out-of-sync replicas.",
      {},
      [table, self] { return CountReplicas(*table, self).under_replicated; });
  registry->AddGaugeFunction(
      "barnabas_under_min_isr_partitions",
      "Partitions that this broker leads with fewer in-sync replicas than "
      "min.insync.replicas.",
      {}, [table, self] { return CountReplicas(*table, self).under_min_isr; });
}

void RegisterPartitions(const PartitionTable* table, env::Registry* registry) {
  registry->AddGaugeFunction("barnabas_leader_partitions",
                             "Partitions that this broker leads.", {},
                             [table] { return Count(*table).led; });
  registry->AddGaugeFunction("barnabas_offline_partitions",
                             "Partitions of this broker that cannot be served.",
                             {}, [table] { return Count(*table).offline; });
  registry->AddGaugeFunction(
      "barnabas_unstable_offsets",
      "Offsets from the last stable offset to the high watermark, in all "
      "partitions that this broker leads.",
      {}, [table] { return Count(*table).unstable; });
  registry->AddGaugeFunction("barnabas_storage_segments",
                             "Segments of the logs of this broker.", {},
                             [table] { return Count(*table).segments; });
}

}  // namespace

void RegisterNodeMetrics(const NodeMetricsSource& source,
                         env::Registry* registry) {
  registry
      ->AddGauge(
          "barnabas_build_info", "Always 1; the labels describe the build.",
          {{"version", kVersion}, {"revision", Revision()}, {"role", "broker"}})
      ->Set(1);
  const rpc::HealthRegistry* health = source.health;
  registry->AddGaugeFunction(
      "barnabas_broker_ready", "1 when the broker serves clients.", {},
      [health] { return health->IsServing("readiness") ? 1 : 0; });
  registry->AddGaugeFunction(
      "barnabas_broker_state",
      "1 for the present state of the broker, otherwise 0.",
      {{"state", "running"}},
      [health] { return health->IsServing("readiness") ? 1 : 0; });
  registry->AddGaugeFunction(
      "barnabas_broker_state",
      "1 for the present state of the broker, otherwise 0.",
      {{"state", "fenced"}},
      [health] { return health->IsServing("readiness") ? 0 : 1; });
  RegisterReplicas(source.table, source.self, registry);
  RegisterPartitions(source.table, registry);
  log::LogDirectory* directory = source.directory;
  const env::Labels dir = {{"dir", directory->path()}};
  registry->AddGaugeFunction(
      "barnabas_storage_free_bytes", "Free bytes of the file system.", dir,
      [directory] {
        const auto space = directory->Space();
        return space.ok() ? static_cast<double>(space->free_bytes) : 0;
      });
  registry->AddGaugeFunction(
      "barnabas_storage_used_bytes", "Used bytes of the file system.", dir,
      [directory] {
        const auto space = directory->Space();
        if (!space.ok()) return 0.0;
        return static_cast<double>(space->total_bytes - space->free_bytes);
      });
  registry->AddGaugeFunction(
      "barnabas_storage_journal_running",
      "1 while the journal runs; 0 while each log syncs its own files.", dir,
      [directory] { return directory->journal().running() ? 1 : 0; });
  const DiskGuard* disk = source.disk;
  registry->AddGaugeFunction(
      "barnabas_storage_reserve_bytes",
      "Produce requests are refused while fewer bytes are free.", dir,
      [disk] { return static_cast<double>(disk->facts().reserve_bytes); });
  registry->AddGaugeFunction(
      "barnabas_storage_full",
      "1 while produce requests are refused because the disk is nearly full.",
      dir, [disk] { return disk->facts().full ? 1 : 0; });
  const BufferPool* buffers = source.buffers;
  registry->AddGaugeFunction(
      "barnabas_memory_used_bytes", "Memory that a pool uses, in bytes.",
      {{"pool", "read_buffers"}},
      [buffers] { return static_cast<double>(buffers->pooled_bytes()); });
  registry->AddGaugeFunction(
      "barnabas_memory_used_bytes", "Memory that a pool uses, in bytes.",
      {{"pool", "recent_batches"}}, [cache = source.cache] {
        return static_cast<double>(cache->held_bytes());
      });
  source.listener->RegisterMetrics(registry);
  env::RegisterProcessMetrics(*source.clock, registry);
}

}  // namespace barnabas::broker
