// Creates the frames of Discovery.WatchMetadata.
//
// A client that applies all frames to the snapshot has the snapshot of the
// latest image. Brokers are described without their numbers of leaders and
// replicas, which change with every partition; DescribeCluster returns those.
#ifndef BARNABAS_METADATA_VIEW_WATCH_VIEW_H_
#define BARNABAS_METADATA_VIEW_WATCH_VIEW_H_

#include <optional>
#include <set>
#include <string>

#include "barnabas/v1/discovery.pb.h"
#include "metadata/access/caller.h"
#include "metadata/image/cluster_image.h"
#include "metadata/image/image_changes.h"

namespace barnabas::view {

struct WatchOptions {
  // Name of the listener type, as in cluster_view.h.
  std::string listener;
  // All topics if empty.
  std::set<std::string> topics;
  // It gets only the topics that it may describe.
  access::Identity caller = {};
};

v1::WatchMetadataResponse WatchSnapshot(const image::ClusterImage& image,
                                        const WatchOptions& options);

// Returns the frame for the changes that led to `image`, or nullopt if they do
// not concern the watched topics.
std::optional<v1::WatchMetadataResponse> WatchStep(
    const image::ClusterImage& image, const image::ImageChanges& changes,
    const WatchOptions& options);

// Whether a change of the rules shows or hides a topic. The watcher then needs
// a snapshot instead of a step.
bool ShowsOtherTopics(const image::ClusterImage& before,
                      const image::ClusterImage& after,
                      const WatchOptions& options);

}  // namespace barnabas::view

#endif  // BARNABAS_METADATA_VIEW_WATCH_VIEW_H_
