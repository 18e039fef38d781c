#include "controller/service/change_log.h"

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "controller/planner/replica_rules.h"
#include "controller/service/lost_records.h"
#include "metadata/image/features.h"

namespace barnabas::controller {
namespace {

const char* StateOf(const image::BrokerState& broker) {
  if (broker.fenced) return "fenced";
  return broker.stopping ? "stopping" : "running";
}

void AddBroker(const CommittedStep& step, BrokerId id,
               std::vector<std::string>* lines) {
  const image::BrokerState* before = step.before.FindBroker(id);
  const image::BrokerState* after = step.after.FindBroker(id);
  if (after == nullptr) return;
  const std::string who = absl::StrCat("Broker ", id.value());
  if (before == nullptr || before->epoch != after->epoch) {
    lines->push_back(absl::StrCat(who, " registered with epoch ",
                                  after->epoch.value(), ", incarnation ",
                                  after->incarnation.ToString(), "."));
  } else if (std::string(StateOf(*before)) != StateOf(*after)) {
    lines->push_back(absl::StrCat(who, " is now ", StateOf(*after), ", was ",
                                  StateOf(*before), "."));
  }
  if (before != nullptr && before->draining != after->draining) {
    lines->push_back(absl::StrCat(
        who, after->draining ? " is draining." : " is no longer draining."));
  }
  if (before != nullptr && !before->leaving && after->leaving)
    lines->push_back(who + " is leaving.");
}

void AddAutomaticMove(const std::string& name,
                      const image::PartitionState& before,
                      const image::PartitionState& after,
                      std::vector<std::string>* lines) {
  const int32_t goal =
      std::max(before.placement.move_goal, after.placement.move_goal);
  if (goal == 0 || before.replicas == after.replicas) return;
  lines->push_back(absl::StrCat(
      "Partition ", name,
      after.IsMoving() ? " moves to" : " has ended its move on", " brokers ",
      absl::StrJoin(planner::Without(after.replicas, after.removing), ",",
                    absl::StreamFormatter()),
      " (", v1::BalanceGoal_Name(goal), ")."));
}

}  // namespace

std::vector<std::string> DescribeChanges(const CommittedStep& step) {
  std::vector<std::string> lines;
  const image::ImageChanges& changes = step.changes;
  for (const auto& [id, name] : changes.created_topics) {
    const image::TopicState* topic = step.after.FindTopic(id);
    lines.push_back(absl::StrCat(
        "Topic ", name, " (", id.ToString(), ") was created with ",
        topic == nullptr ? 0 : topic->partitions.size(), " partitions."));
  }
  for (const auto& [id, name] : changes.deleted_topics) {
    lines.push_back(
        absl::StrCat("Topic ", name, " (", id.ToString(), ") was deleted."));
  }
  for (const BrokerId id : changes.brokers) AddBroker(step, id, &lines);
  for (const BrokerId id : changes.removed_brokers) {
    lines.push_back(absl::StrCat("Broker ", id.value(), " was removed."));
  }
  for (const TopicPartition& key : changes.partitions) {
    const image::PartitionState* before = step.before.FindPartition(key);
    const image::PartitionState* partition = step.after.FindPartition(key);
    if (before == nullptr) continue;
    const std::string name = absl::StrCat(step.after.FindTopic(key.topic)->name,
                                          ":", key.partition.value());
    AddAutomaticMove(name, *before, *partition, &lines);
    if (!WasUnclean(*before, *partition)) continue;
    lines.push_back(absl::StrCat(
        "Partition ", name, " may have lost acknowledged records: broker ",
        partition->leader.value(), " leads it in epoch ",
        partition->leader_epoch.value(), " and was not in sync."));
  }
  if (changes.features) {
    for (const image::FeatureRange& known : image::UnderstoodFeatures()) {
      lines.push_back(absl::StrCat("The cluster is now at level ",
                                   image::LevelOf(step.after, known.name),
                                   " of feature \"", known.name, "\"."));
    }
  }
  return lines;
}

void LogChanges(ActiveDriver* driver) {
  driver->Subscribe([driver](const CommittedStep& step) {
    if (!driver->leading()) return;
    for (const std::string& line : DescribeChanges(step)) {
      LOG(INFO) << line;
    }
  });
}

}  // namespace barnabas::controller
