#include "controller/controller_metrics.h"

#include "proto/types/version.h"
#include "storage/env/process_metrics.h"

namespace barnabas::controller {
namespace {

void RegisterQuorum(const MetricsSource& source, env::Registry* registry) {
  const quorum::MetadataQuorum* quorum = source.quorum;
  registry->AddGaugeFunction(
      "barnabas_raft_term", "Term of the metadata quorum.", {},
      [quorum] { return static_cast<double>(quorum->facts().term.value()); });
  registry->AddGaugeFunction(
      "barnabas_raft_commit_index",
      "Offset of the last committed metadata entry.", {}, [quorum] {
        return static_cast<double>(quorum->committed_end().value() - 1);
      });
  registry->AddGaugeFunction(
      "barnabas_raft_is_leader", "1 if this controller is the active one.", {},
      [driver = source.driver] { return driver->leading() ? 1.0 : 0.0; });
  registry->AddGaugeFunction(
      "barnabas_raft_voters", "Voters of the metadata quorum.", {},
      [driver = source.driver] {
        return static_cast<double>(driver->image().voters().size());
      });
  registry->AddCounterFunction(
      "barnabas_raft_elections_total", "Elections that this controller won.",
      {}, [quorum] { return static_cast<double>(quorum->facts().elections); });
  registry->AddGaugeFunction(
      "barnabas_raft_uncommitted_bytes",
      "Size of the metadata entries that are not committed yet, in bytes.", {},
      [quorum] {
        return static_cast<double>(quorum->facts().uncommitted_bytes);
      });
}

int CountLeaderlessPartitions(const image::ClusterImage& image) {
  int leaderless = 0;
  image.ForEachTopic([&leaderless](const image::TopicState& topic) {
    for (const image::PartitionState& partition : topic.partitions) {
      if (!partition.HasLeader()) ++leaderless;
    }
  });
  return leaderless;
}

void RegisterCluster(const MetricsSource& source, env::Registry* registry) {
  const ActiveDriver* driver = source.driver;
  registry->AddGaugeFunction(
      "barnabas_topics", "Topics of the cluster.", {}, [driver] {
        return static_cast<double>(driver->image().totals().topics);
      });
  registry->AddGaugeFunction(
      "barnabas_partitions", "Partitions of the cluster.", {}, [driver] {
        return static_cast<double>(driver->image().totals().partitions);
      });
  registry->AddGaugeFunction(
      "barnabas_leaderless_partitions",
      "Partitions of the cluster that have no leader.", {},
      [driver] { return CountLeaderlessPartitions(driver->image()); });
  registry->AddGaugeFunction(
      "barnabas_registered_brokers", "Registered brokers.", {}, [driver] {
        return static_cast<double>(driver->image().totals().brokers);
      });
  registry->AddGaugeFunction(
      "barnabas_fenced_brokers",
      "Registered brokers that are not known to be running and up to date.", {},
      [driver] {
        int fenced = 0;
        driver->image().ForEachBroker(
            [&fenced](const image::BrokerState& broker) {
              if (broker.fenced) ++fenced;
            });
        return static_cast<double>(fenced);
      });
  registry->AddGaugeFunction("barnabas_broker_sessions",
                             "Open streams on which brokers send heartbeats.",
                             {}, [front = source.front] {
                               return static_cast<double>(front->sessions());
                             });
}

void RegisterNode(const MetricsSource& source, env::Registry* registry) {
  registry
      ->AddGauge("barnabas_build_info",
                 "Always 1; the labels describe the build.",
                 {{"version", kVersion},
                  {"revision", Revision()},
                  {"role", "controller"}})
      ->Set(1);
  source.listener->RegisterMetrics(registry);
  env::RegisterProcessMetrics(*source.clock, registry);
  log::LogDirectory* directory = source.directory;
  const env::Labels place = {{"dir", directory->path()}};
  registry->AddGaugeFunction(
      "barnabas_storage_free_bytes", "Free bytes of the data directory's disk.",
      place, [directory] {
        const auto space = directory->Space();
        return space.ok() ? static_cast<double>(space->free_bytes) : 0.0;
      });
  registry->AddGaugeFunction(
      "barnabas_storage_used_bytes", "Used bytes of the data directory's disk.",
      place, [directory] {
        const auto space = directory->Space();
        if (!space.ok()) return 0.0;
        return static_cast<double>(space->total_bytes - space->free_bytes);
      });
}

}  // namespace

void RegisterControllerMetrics(const MetricsSource& source,
                               env::Registry* registry) {
  RegisterQuorum(source, registry);
  RegisterCluster(source, registry);
  RegisterNode(source, registry);
}

}  // namespace barnabas::controller
