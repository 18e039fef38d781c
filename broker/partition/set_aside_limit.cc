#include "broker/partition/set_aside_limit.h"

#include <glog/logging.h>

#include <algorithm>
#include <set>

#include "metadata/config/effective.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// Whether only an election or an operator can settle what the partition has.
bool IsUnsettled(const image::PartitionState& state) {
  return !state.HasLeader() ||
         state.loss.report == internal::v1::RecordLoss::REPORT_OPEN;
}

// Returns the partitions whose entries may have the last copy of some records.
std::set<TopicPartition> NeededEntries(const image::ClusterImage& image,
                                       BrokerId self, bool lacks_space) {
  std::set<TopicPartition> needed;
  image.ForEachTopic([&](const image::TopicState& topic) {
    int32_t index = 0;
    for (const image::PartitionState& state : topic.partitions) {
      const bool copies = std::ranges::count(state.replicas, self) >
                          std::ranges::count(state.isr, self);
      // Two replicas can repair each other without this one.
      const bool dispensable = lacks_space && state.isr.size() >= 2;
      if ((copies && !dispensable) || IsUnsettled(state))
        needed.insert({topic.id, PartitionIndex(index)});
      ++index;
    }
  });
  return needed;
}

}  // namespace

absl::StatusOr<bool> SetAsideLimit::Limit(const image::ClusterImage& image,
                                          BrokerId self,
                                          int64_t bytes_max) const {
  ASSIGN_OR_RETURN(const env::FileSystem::Space space, directory_->Space());
  const bool lacks_space = space.free_bytes < space.total_bytes / 5;
  const std::set<TopicPartition> needed =
      NeededEntries(image, self, lacks_space);
  const int64_t limit = std::min(bytes_max, space.total_bytes / 10);
  ASSIGN_OR_RETURN(const int64_t needed_bytes,
                   directory_->LimitSetAside(limit, needed));
  if (lacks_space && needed_bytes > limit) {
    RETURN_IF_ERROR(directory_->ShortenSetAside([&](const TopicPartition& key) {
      // After a loss, the new log may have empty batches in place of records.
      return needed.contains(key) && !IsUnsettled(*image.FindPartition(key))
                 ? find_log_(key)
                 : nullptr;
    }));
  }
  return needed_bytes > 0;
}

void SetAsideLimit::Apply(const image::ClusterImage& image, BrokerId self) {
  // The setting is not known before the first image.
  if (image.version() < LogIndex(0)) return;
  const int64_t bytes_max =
      config::BrokerConfigOf(image, self).set_aside_max_bytes();
  if (bytes_max_.exchange(bytes_max) != bytes_max) due_ = true;
  if (!due_.exchange(false)) return;
  const bool taken = workers_->Run([this, image, self, bytes_max] {
    // The image is too old to judge an entry that was added meanwhile.
    if (due_) return;
    const absl::StatusOr<bool> postponed = Limit(image, self, bytes_max);
    LOG_IF(WARNING, !postponed.ok())
        << "The folder set-aside could not be limited, it will be tried again: "
        << postponed.status().message();
    if (postponed.value_or(true)) due_ = true;
  });
  if (!taken) due_ = true;
}

}  // namespace barnabas::broker
