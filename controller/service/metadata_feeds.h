// MetadataFeeds: the FollowMetadata streams of this controller.
//
// Each stream sends committed entries from the requested offset on, without
// end, after a snapshot if the log begins later. An idle stream sends the
// committed end four times a second, so silence means a problem. A stream reads
// and writes one chunk at a time, so a slow follower keeps only one chunk in
// memory. Except after a snapshot, offsets have no gaps.
//
// Open is called on gRPC's threads, log reads run on workers, everything else
// runs on the loop.
//
// Errors: PERMISSION_DENIED (another node's certificate);
// INCONSISTENT_CLUSTER_ID (also for another first start); OFFSET_OUT_OF_RANGE
// (the follower is ahead of the log, so it belongs to another cluster or the
// log was restored); OVERLOADED; CONTROLLER_NOT_AVAILABLE (still replaying, or
// disconnected from the quorum for some seconds); SHUTTING_DOWN; those of
// HistoryGuard.
#ifndef BARNABAS_CONTROLLER_SERVICE_METADATA_FEEDS_H_
#define BARNABAS_CONTROLLER_SERVICE_METADATA_FEEDS_H_

#include <grpcpp/support/server_callback.h>

#include <cstdint>
#include <memory>
#include <set>

#include "barnabas/internal/v1/controller.pb.h"
#include "client/serving/gate.h"
#include "controller/service/active_driver.h"
#include "controller/service/history_guard.h"
#include "proto/types/limits.h"
#include "proto/types/units.h"
#include "storage/env/event_loop.h"

namespace barnabas::controller {

class MetadataFeeds {
 public:
  static constexpr int32_t kFeedsMax = 2 * kBrokersMax;
  static constexpr int64_t kChunkBytes = kMiB;
  using Reactor =
      grpc::ServerWriteReactor<internal::v1::FollowMetadataResponse>;

  // All must outlive the streams, which end with the listener.
  struct Deps {
    env::EventLoop* loop = nullptr;
    env::WorkerPool* workers = nullptr;
    ActiveDriver* driver = nullptr;
    quorum::MetadataQuorum* quorum = nullptr;
    HistoryGuard* guard = nullptr;
  };

  explicit MetadataFeeds(const Deps& deps);

  // Subscribes to the driver and starts the timer. Call once, on the loop.
  void Start();
  // Ends all streams with SHUTTING_DOWN.
  void Stop();

  Reactor* Open(const internal::v1::FollowMetadataRequest& request,
                const rpc::CallerIdentity& caller);

  // Number of open streams. Call on the loop.
  size_t open() const { return feeds_.size(); }

 private:
  class Feed;

  absl::Status Check(const internal::v1::FollowMetadataRequest& request) const;
  void WakeAll();
  void EndAll(const absl::Status& status);
  void Tick();

  const Deps deps_;

  // Accessed on the loop only.
  std::set<std::shared_ptr<Feed>> feeds_;
  bool stopped_ = false;
  // Ticks since a leader was last known.
  int leaderless_ = 0;
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_METADATA_FEEDS_H_
