// MetadataNotifier: notifies watchers of metadata changes after the broker has
// applied them.
//
// It gets images and changes from the metadata follower, keeps them until the
// partitions have applied the image, and passes them to every watcher in order.
// Each watcher gets every change after its initial image once.
//
// Thread-safe. Watchers are called with the lock held, one call at a time, so
// they must only queue the change. OVERLOADED if there are more than
// kWatchersMax.
#ifndef BARNABAS_BROKER_REQUESTS_METADATA_NOTIFIER_H_
#define BARNABAS_BROKER_REQUESTS_METADATA_NOTIFIER_H_

#include <cstddef>
#include <deque>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "metadata/image/cluster_image.h"
#include "metadata/image/image_changes.h"
#include "proto/types/offsets.h"

namespace barnabas::broker {

class MetadataWatcher {
 public:
  virtual ~MetadataWatcher() = default;
  virtual void OnChange(const image::ClusterImage& image,
                        const image::ImageChanges& changes) = 0;
};

class MetadataNotifier {
 public:
  static constexpr size_t kWatchersMax = 10 * 1000;

  // The follower has replayed `changes`, which led to `image`.
  void Followed(const image::ClusterImage& image,
                const image::ImageChanges& changes);
  // The partitions have applied everything up to `version`.
  void Applied(LogIndex version);

  // Adds `watcher` and returns its initial image. It gets all later changes.
  absl::StatusOr<image::ClusterImage> Watch(MetadataWatcher* watcher);
  void Unwatch(MetadataWatcher* watcher);

 private:
  struct Step {
    image::ClusterImage image;
    image::ImageChanges changes;
  };

  absl::Mutex mutex_;
  image::ClusterImage image_ ABSL_GUARDED_BY(mutex_);
  std::deque<Step> followed_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_set<MetadataWatcher*> watchers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_METADATA_NOTIFIER_H_
