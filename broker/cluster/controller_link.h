// ControllerLink: the session of this broker with the active controller.
//
// It registers the broker and then sends a heartbeat every half second, on one
// bidirectional stream. When the stream breaks or the controller returns
// STALE_BROKER_EPOCH, it reconnects with backoff and registers again with the
// same incarnation. Epochs reported with OnRegistered strictly increase, and
// heartbeats contain the epoch of their stream.
//
// All methods and events are on the given loop; epoch() is thread-safe.
// OnRefused reports errors that a retry cannot resolve:
// INCONSISTENT_CLUSTER_ID, INVALID_REGISTRATION, and
// DUPLICATE_BROKER_REGISTRATION after two session timeouts. All other errors
// are retried indefinitely.
#ifndef BARNABAS_BROKER_CLUSTER_CONTROLLER_LINK_H_
#define BARNABAS_BROKER_CLUSTER_CONTROLLER_LINK_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "broker/cluster/controller_choice.h"
#include "client/rpc/channel_pool.h"
#include "metadata/image/broker_state.h"
#include "proto/types/ids.h"
#include "proto/types/offsets.h"
#include "proto/types/uuid.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

// The contents of a heartbeat.
struct HeartbeatContent {
  // The highest applied metadata offset.
  LogIndex applied{-1};
  // Whether the broker is not ready to serve.
  bool want_fence = false;
  bool want_stop = false;
  int64_t disk_used_bytes = 0;
  int64_t disk_free_bytes = 0;
  // The fields of the heartbeat that have no member here.
  internal::v1::BrokerHeartbeat frame;
  // Leaders from which this broker should copy, but that it cannot reach.
  std::vector<BrokerId> unreachable;
};

// The controller's response to a heartbeat.
struct HeartbeatReply {
  bool fenced = true;
  bool caught_up = false;
  // The broker leads no partition and may stop.
  bool may_stop = false;
  // Number of partitions that it leads and that other replicas may lead soon.
  int32_t remaining = 0;
  // The complete response.
  internal::v1::BrokerHeartbeatReply frame;
};

// The owner of a link. Called on its loop.
class ControllerLinkEvents {
 public:
  virtual ~ControllerLinkEvents() = default;

  // Returns the contents of the next heartbeat.
  virtual HeartbeatContent NextHeartbeat() = 0;
  virtual void OnRegistered(BrokerEpoch epoch) = 0;
  virtual void OnReply(const HeartbeatReply& reply) = 0;
  // The stream broke or could not be opened. The link reconnects by itself and
  // reports this once per outage.
  virtual void OnDisconnected(const absl::Status& status) = 0;
  // Called for each stream that ends with an error that is retried.
  virtual void OnSessionFailed(const absl::Status& status) {}
  // The broker cannot join. Stop the process with this error.
  virtual void OnRefused(const absl::Status& status) = 0;
};

class ControllerLink {
 public:
  struct Options {
    Uuid cluster_id;
    BrokerId broker;
    // A new random id for each start of the process.
    Uuid incarnation;
    Uuid directory;
    std::string rack;
    std::vector<image::BrokerEndpoint> endpoints;
    std::string version;
    // The broker epoch in the clean-stop marker, or nullopt after an unclean
    // stop (C3).
    std::optional<BrokerEpoch> previous_epoch;
    uint64_t seed = 0;
  };
  // All must outlive the link.
  struct Deps {
    std::shared_ptr<env::EventLoop> loop;
    rpc::ChannelPool* channels = nullptr;
    ControllerChoice* controllers = nullptr;
    ControllerLinkEvents* events = nullptr;
    // Sent with each registration. Read on the loop; may be null.
    const internal::v1::DataOrigin* origin = nullptr;
  };

  static std::unique_ptr<ControllerLink> Make(const Options& options,
                                              const Deps& deps);

  // Ends the stream. Destroy it on the loop.
  virtual ~ControllerLink() = default;

  virtual void Start() = 0;
  // Sends a heartbeat now, because readiness or stopping has changed.
  virtual void HeartbeatNow() = 0;
  virtual void Stop() = 0;

  virtual std::optional<BrokerEpoch> epoch() const = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_CLUSTER_CONTROLLER_LINK_H_
