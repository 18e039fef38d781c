// MetadataWatches: the WatchMetadata streams of this controller.
//
// Each stream sends a snapshot and then a frame for each committed entry that
// concerns the watched topics. A client that has the present version gets no
// snapshot. If a client does not read, up to kFramesMax frames are kept; then
// they are dropped, and the client gets a new snapshot when it reads again.
// Versions increase, and the frames applied to the snapshot give the latest
// state. A client that wants heartbeats gets a frame without changes after each
// interval without another frame.
//
// Open is called on gRPC's threads; everything else runs on the loop.
//
// Errors: LIMIT_EXCEEDED (too many topics), OVERLOADED beyond kWatchesMax,
// CONTROLLER_NOT_AVAILABLE (still replaying), SHUTTING_DOWN.
#ifndef BARNABAS_CONTROLLER_SERVICE_METADATA_WATCHES_H_
#define BARNABAS_CONTROLLER_SERVICE_METADATA_WATCHES_H_

#include <grpcpp/support/server_callback.h>

#include <cstddef>
#include <memory>
#include <set>

#include "barnabas/v1/discovery.pb.h"
#include "controller/service/active_driver.h"
#include "storage/env/event_loop.h"

namespace barnabas::controller {

class MetadataWatches {
 public:
  static constexpr size_t kWatchesMax = 10 * 1000;
  static constexpr size_t kFramesMax = 64;
  using Reactor = grpc::ServerWriteReactor<v1::WatchMetadataResponse>;

  // Both must outlive the streams, which end with the listener.
  MetadataWatches(env::EventLoop* loop, ActiveDriver* driver);

  // Call once, on the loop.
  void Start();
  // Ends all streams with SHUTTING_DOWN.
  void Stop();

  Reactor* Open(const v1::WatchMetadataRequest& request,
                const access::Identity& caller);

 private:
  class Watch;

  absl::Status Check(const v1::WatchMetadataRequest& request) const;
  void OnCommitted(const CommittedStep& step);

  env::EventLoop* const loop_;
  ActiveDriver* const driver_;

  // Accessed on the loop only.
  std::set<std::shared_ptr<Watch>> watches_;
  bool stopped_ = false;
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_METADATA_WATCHES_H_
