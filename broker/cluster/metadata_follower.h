// MetadataFollower: keeps this broker's metadata image up to date.
//
// It receives committed metadata entries from the active controller, replays
// them, and publishes the changes with the new image. After a broken stream it
// continues at the next offset; if the controller's log begins later, it gets a
// snapshot first. It always begins with an empty image, so a starting broker
// needs a controller, and a running one continues with its last image.
//
// Threads: Start, Stop and Subscribe on the loop; subscribers run on the loop;
// image(), committed_end() and WhenApplied are thread-safe. The versions of the
// published images increase. Each subscriber gets every change once, in order.
// image() is at least as new as what subscribers have seen.
//
// on_refused reports errors that end the process: INCONSISTENT_CLUSTER_ID, and
// an entry that cannot be replayed (UNSUPPORTED_FORMAT, written by a newer
// controller). All other errors are retried indefinitely.
#ifndef BARNABAS_BROKER_CLUSTER_METADATA_FOLLOWER_H_
#define BARNABAS_BROKER_CLUSTER_METADATA_FOLLOWER_H_

#include <cstdint>
#include <functional>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "broker/cluster/controller_choice.h"
#include "client/rpc/channel_pool.h"
#include "metadata/image/cluster_image.h"
#include "metadata/image/image_changes.h"
#include "proto/types/ids.h"
#include "proto/types/offsets.h"
#include "proto/types/uuid.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

class MetadataFollower {
 public:
  struct Options {
    Uuid cluster_id;
    NodeId node;
    uint64_t seed = 0;
    // Called once, on the loop. Stop the process with this error.
    std::function<void(const absl::Status&)> on_refused;
  };
  // All must outlive the follower.
  struct Deps {
    std::shared_ptr<env::EventLoop> loop;
    rpc::ChannelPool* channels = nullptr;
    ControllerChoice* controllers = nullptr;
    // Sent with each request. Read on the loop; may be null.
    const internal::v1::DataOrigin* origin = nullptr;
  };
  // The changes and the new image. Both are valid during the call. Copying an
  // image is cheap.
  using Subscriber = std::function<void(const image::ImageChanges& changes,
                                        const image::ClusterImage& image)>;

  static std::unique_ptr<MetadataFollower> Make(const Options& options,
                                                const Deps& deps);

  // Ends the stream. Destroy it on the loop.
  virtual ~MetadataFollower() = default;

  // Call it before Start. Subscribers are called in this order.
  virtual void Subscribe(Subscriber subscriber) = 0;
  virtual void Start() = 0;
  virtual void Stop() = 0;

  virtual image::ClusterImage image() const = 0;
  // One above the last committed offset that the controller has reported.
  virtual LogIndex committed_end() const = 0;

  // Calls `done` on the loop when `version` is applied, with REQUEST_TIMED_OUT
  // after `timeout`, or with SHUTTING_DOWN after Stop.
  virtual void WhenApplied(
      LogIndex version, absl::Duration timeout,
      absl::AnyInvocable<void(const absl::Status&)> done) = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_CLUSTER_METADATA_FOLLOWER_H_
