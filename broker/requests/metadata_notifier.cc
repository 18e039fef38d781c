#include "broker/requests/metadata_notifier.h"

#include "proto/types/error.h"

namespace barnabas::broker {

void MetadataNotifier::Followed(const image::ClusterImage& image,
                                const image::ImageChanges& changes) {
  absl::MutexLock lock(&mutex_);
  followed_.push_back({image, changes});
}

void MetadataNotifier::Applied(LogIndex version) {
  absl::MutexLock lock(&mutex_);
  while (!followed_.empty() && followed_.front().image.version() <= version) {
    const Step& step = followed_.front();
    image_ = step.image;
    for (MetadataWatcher* watcher : watchers_) {
      watcher->OnChange(step.image, step.changes);
    }
    followed_.pop_front();
  }
}

absl::StatusOr<image::ClusterImage> MetadataNotifier::Watch(
    MetadataWatcher* watcher) {
  absl::MutexLock lock(&mutex_);
  if (watchers_.size() >= kWatchersMax) {
    return MakeError(
        ErrorCode::kOverloaded, "too many clients watch the metadata",
        "request the metadata instead, or watch it on another broker");
  }
  watchers_.insert(watcher);
  return image_;
}

void MetadataNotifier::Unwatch(MetadataWatcher* watcher) {
  absl::MutexLock lock(&mutex_);
  watchers_.erase(watcher);
}

}  // namespace barnabas::broker
