#include "broker/kafka/deleted_topics.h"

namespace barnabas::broker {

void DeletedTopics::OnChange(const image::ClusterImage&,
                             const image::ImageChanges& changes) {
  absl::MutexLock lock(&mutex_);
  for (const auto& [id, name] : changes.deleted_topics) {
    if (const auto [place, added] = names_.insert(name); added)
      oldest_first_.push_back(place);
  }
  for (; oldest_first_.size() > kNamesMax; oldest_first_.pop_front())
    names_.erase(oldest_first_.front());
}

bool DeletedTopics::Contains(std::string_view name) const {
  absl::MutexLock lock(&mutex_);
  return names_.contains(name);
}

}  // namespace barnabas::broker
