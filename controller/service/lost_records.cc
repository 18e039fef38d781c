#include "controller/service/lost_records.h"

#include <algorithm>
#include <iterator>

#include "metadata/image/features.h"
#include "metadata/image/topic_state.h"

namespace barnabas::controller {

bool WasUnclean(const image::PartitionState& before,
                const image::PartitionState& after) {
  if (!after.HasLeader() || after.leader == before.leader) return false;
  for (const auto* complete : {&before.isr, &before.elr}) {
    if (std::find(complete->begin(), complete->end(), after.leader) !=
        complete->end()) {
      return false;
    }
  }
  return true;
}

void LostRecords::Start(ActiveDriver* driver) {
  driver->Subscribe([this](const CommittedStep& step) { OnCommitted(step); });
}

void LostRecords::OnCommitted(const CommittedStep& step) {
  // A snapshot replaces several entries, so the states between are unknown.
  if (step.entry == nullptr) return;
  for (const TopicPartition& key : step.changes.partitions) {
    const image::PartitionState* before = step.before.FindPartition(key);
    const image::PartitionState* after = step.after.FindPartition(key);
    if (before == nullptr || after == nullptr) continue;
    if (!image::ComparesLogs(step.after) && WasUnclean(*before, *after)) {
      leaders_.insert_or_assign(key, after->leader);
    } else if (after->HasLeader() && after->leader != before->leader) {
      leaders_.erase(key);
    }
  }
  for (const auto& [topic, name] : step.changes.deleted_topics) {
    for (auto at = leaders_.begin(); at != leaders_.end();) {
      at = at->first.topic == topic ? leaders_.erase(at) : std::next(at);
    }
  }
}

std::vector<view::LostRecords> LostRecords::Describe() const {
  std::vector<view::LostRecords> losses;
  for (const auto& [key, leader] : leaders_) losses.push_back({key, leader});
  return losses;
}

}  // namespace barnabas::controller
