// ControllerServices: all gRPC services on the peer listener of a controller.
//
// It owns the streams and services around an ActiveDriver: broker sessions,
// metadata streams, topics, settings, discovery, quorum administration and the
// streams of other controllers. ControllerProcess creates it before the
// listener, and it must outlive the listener. Call Start and Stop on the loop,
// and services() before the listener starts. After Stop no stream remains, so
// the listener can shut down in time.
#ifndef BARNABAS_CONTROLLER_SERVICE_CONTROLLER_SERVICES_H_
#define BARNABAS_CONTROLLER_SERVICE_CONTROLLER_SERVICES_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "client/serving/access/admission.h"
#include "client/serving/listener.h"
#include "controller/quorum/metadata_quorum.h"
#include "controller/quorum/snapshot_codec.h"
#include "controller/service/active_driver.h"
#include "controller/service/quorum_peers.h"
#include "proto/types/ids.h"
#include "proto/types/uuid.h"
#include "storage/env/event_loop.h"
#include "storage/env/metrics.h"
#include "storage/env/restore_check.h"

namespace barnabas::controller {

class ControllerServices {
 public:
  // All must outlive this object.
  struct Deps {
    env::EventLoop* loop = nullptr;
    env::WorkerPool* workers = nullptr;
    ActiveDriver* driver = nullptr;
    quorum::MetadataQuorum* quorum = nullptr;
    QuorumPeers* peers = nullptr;
    // Node id and directory id.
    raft::ReplicaKey self;
    Uuid cluster_id;
    int64_t started_ms = 0;
    // The ids in cluster.controllers.
    std::set<NodeId> configured = {};
    // Stores recovered metadata and restarts the controller; see
    // RecoveryService.
    std::function<absl::Status(const quorum::Snapshot&)> install = nullptr;
    // May be null.
    env::Registry* registry = nullptr;
    rpc::AccessRecorder* recorder = nullptr;
    // See rpc::kOpenPeerListener.
    bool open_peer_listener = false;
    env::RestoreCheck* restore = nullptr;
  };

  static std::unique_ptr<ControllerServices> Make(const Deps& deps);
  virtual ~ControllerServices() = default;

  virtual std::vector<rpc::ServedService> services() = 0;
  virtual void Start() = 0;
  // Ends all streams with SHUTTING_DOWN.
  virtual void Stop() = 0;

  // Another controller has sent a ping. Call on the loop.
  virtual void OnPing(const raft::ReplicaKey& peer,
                      const internal::v1::PeerPing& ping) = 0;
  // Whether Raft may receive the message (history_guard.h). Call on the loop.
  virtual bool Admits(NodeId peer,
                      const internal::v1::RaftMessage& message) = 0;

  // Number of open broker sessions. Thread-safe.
  virtual int32_t sessions() const = 0;

  // They are current once this controller has caught up with a leader.
  // Thread-safe.
  virtual rpc::KnownRules Rules() = 0;
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_CONTROLLER_SERVICES_H_
