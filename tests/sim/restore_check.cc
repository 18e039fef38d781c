#include "tests/sim/restore_check.h"

#include <random>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "storage/log/aborted_index.h"
#include "tests/sim/restore_cluster.h"
#include "tests/sim/restore_model.h"
#include "tests/sim/topic_restore.h"

namespace barnabas::sim {
namespace {

const TieredChecker::CheckedPoint& ChooseRestoredPoint(
    const TieredChecker& history, uint64_t random) {
  std::vector<const TieredChecker::CheckedPoint*> choices;
  for (const auto& [version, checked] : history.points()) {
    const auto cuts = archive::CutsOf(checked.point);
    size_t weight = 1;
    for (const SimPartition& each : *history.deps().partitions) {
      if (cuts.contains(each.key))
        weight +=
            (each.compacted ? 8 : 2) *
            history.OpenAt(each.key, Offset(cuts.at(each.key)->end())).size();
    }
    choices.insert(choices.end(), weight, &checked);
  }
  return *choices[random % choices.size()];
}

// Reads a replica as a consumer of committed records does.
RestoreModel::Records ReadRestored(RestoreCluster& cluster,
                                   const broker::Partition& replica) {
  RestoreModel::Records records;
  std::string buffer;
  const auto allocate = [&buffer](size_t size) {
    buffer.resize(size);
    return buffer.data();
  };
  Offset next(0);
  cluster.Await([&]() -> std::string {
    const auto now = replica.Serve(std::nullopt, broker::ReadFrom::kAnyReplica);
    if (!now.ok()) return now.status().ToString();
    for (next = std::max(next, now->log_start); next < now->high_watermark;) {
      const auto read =
          replica.Read(next, kMiB, nullptr, allocate,
                       broker::ReadFrom::kAnyReplica, Isolation::kCommitted);
      if (!read.ok() || read->bytes.empty())
        return absl::StrCat("offset ", next.value(), " of ", replica.topic(),
                            " cannot be read: ", read.status().ToString());
      const log::AbortedBatches aborted(read->aborted);
      record::BatchReader batches(read->bytes);
      while (const auto batch = batches.Next().value()) {
        if (!batch->header.IsControl() && !aborted.Contains(batch->header))
          records.merge(RestoreModel::RecordsOf(*batch, next));
      }
      next = read->next_offset;
    }
    return "";
  });
  return records;
}

void CompareRestored(RestoreCluster& cluster, const RestoreModel& model) {
  for (const auto& broker : cluster.brokers()) {
    for (const SimPartition& partition : model.partitions()) {
      const auto replica = broker->Find(partition.key);
      if (replica == nullptr) continue;
      const RestoreModel::Records records = ReadRestored(cluster, *replica);
      std::string difference =
          model.CompareLog(partition, records, replica->high_watermark());
      if (difference.empty() && replica->topic() == kOffsetsTopic)
        difference =
            model.CompareTable(partition.key, records, broker->store());
      if (!difference.empty())
        return cluster.Break(absl::StrCat("O6: partition ", partition.name,
                                          " on broker ", broker->id().value(),
                                          " ", difference));
    }
  }
}

void RestoreAndCompare(RestoreCluster& cluster, const RestoreModel& model) {
  cluster.Install();
  cluster.StartBrokers();
  if (!cluster.broken().empty()) return;
  CompareRestored(cluster, model);
  // Pieces of different ages give logs that no compaction has produced.
  for (const auto& broker : cluster.brokers()) {
    for (const SimPartition& each : model.partitions()) {
      if (each.compacted && !each.name.starts_with("__"))
        broker->Compact(each.key);
    }
  }
  cluster.RunFor(absl::Milliseconds(200));
  CompareRestored(cluster, model);
}

void RestoreTopicAndCompare(RestoreCluster& cluster, const RestoreModel& model,
                            int64_t point, const SimPartition& partition) {
  const std::string& topic = model.TopicOf(partition);
  cluster.Install();
  BeginTopicRestore(cluster, point);
  cluster.StartBrokers();
  const v1::DescribeBackupResponse backup = RestoreTopic(cluster, point, topic);
  if (!cluster.broken().empty()) return;
  const TopicPartition key{cluster.image().FindTopic(kRestoredTopic)->id,
                           partition.key.partition};
  std::string difference = model.CompareGroups(topic, backup);
  const v1::BackupPartition& saved = backup.partitions(key.partition.value());
  for (const auto& broker : cluster.brokers()) {
    const auto replica = broker->Find(key);
    if (replica == nullptr || !difference.empty()) continue;
    cluster.Await([&] {
      const auto now =
          replica->Serve(std::nullopt, broker::ReadFrom::kAnyReplica);
      return now.ok() && now->log_start.value() == saved.start() &&
                     now->high_watermark.value() == saved.end()
                 ? ""
                 : "a replica lacks the start or the end of the backup";
    });
    difference = model.CompareLog(partition, ReadRestored(cluster, *replica),
                                  replica->high_watermark());
  }
  if (!difference.empty())
    cluster.Break(
        absl::StrCat("O6: the restored topic ", topic, " ", difference));
}

}  // namespace

std::string CheckRestores(TieredChecker& history, uint64_t seed) {
  if (history.points().empty()) return "";
  std::mt19937_64 random(seed);
  const TieredChecker::CheckedPoint& point =
      ChooseRestoredPoint(history, random());
  const RestoreModel model(history, point);
  if (!model.broken().empty()) return model.broken();
  for (const auto& [event, count] : model.counts())
    history.counts()[event] += count;
  const RestoreCluster::Backup first{
      .objects = history.StoreWith(point),
      .point = point.name.ToString(),
      .time = history.deps().loop->clock().Wall()};
  RestoreCluster::Backup backup = first;
  for (const char* event : {"restores", "restores of restored clusters"}) {
    RestoreCluster cluster(backup, random());
    RestoreAndCompare(cluster, model);
    ++history.counts()[event];
    if (!cluster.broken().empty())
      return absl::StrCat(cluster.broken(), "\n  after the restore of ",
                          backup.point, cluster.story());
    backup = cluster.NewestBackup();
    const auto newest = archive::PointName::Parse(backup.point);
    if (!newest.has_value() || !newest->complete || random() % 3 > 0) break;
  }
  const std::vector<SimPartition> saved = model.RestorablePartitions();
  if (saved.empty()) return "";
  const SimPartition& partition = saved[random() % saved.size()];
  RestoreCluster cluster(first, random());
  RestoreTopicAndCompare(cluster, model, point.name.version, partition);
  ++history.counts()["restores of topics"];
  if (cluster.broken().empty()) return "";
  return absl::StrCat(cluster.broken(), "\n  after the restore of topic ",
                      partition.name, " from ", first.point, cluster.story());
}

}  // namespace barnabas::sim
