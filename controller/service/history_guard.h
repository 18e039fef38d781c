// HistoryGuard: detects that the quorum has lost committed metadata.
//
// Brokers and other controllers send the position of their metadata
// (metadata/image/history.h). The active controller must have every such
// position. If it seems to lack one, it confirms its leadership and compares
// again, because it may have been replaced without knowing it. If it still
// lacks the position, the controllers were restored from copies or replaced by
// a recovery. The guard then suspends the driver. The suspension lasts until
// the process ends or receives recovered metadata, also if that node stops.
//
// If most brokers already run with this metadata, the fault is that of the
// node that has other metadata, and only that node is refused. Running
// brokers get kSecondBrokerWait to show this to a new active controller. If
// they show it later, the suspension ends.
//
// The position of one broker may be missing or too old. Therefore a broker with
// partitions registers only after a second broker has called this controller,
// or after kSecondBrokerWait.
//
// After a restore of all nodes, any of them may have the newest copy. Brokers
// that began without it would write records that cannot be merged with it. A
// controller that knows of its restore therefore admits no broker until all
// brokers and voters have shown their positions. The wait has no limit. It also
// ends with a recovery, with a broker that has kept running, or when this
// controller has caught up with a leader that does not wait.
//
// Everything runs on the loop.
//
// Errors: VERSION_MISMATCH (the metadata is outdated); NOT_FORMATTED (the log
// is empty, and the broker has metadata); CONTROLLER_NOT_AVAILABLE (not known
// yet).
#ifndef BARNABAS_CONTROLLER_SERVICE_HISTORY_GUARD_H_
#define BARNABAS_CONTROLLER_SERVICE_HISTORY_GUARD_H_

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "barnabas/internal/v1/raft.pb.h"
#include "controller/quorum/metadata_quorum.h"
#include "controller/service/active_driver.h"
#include "metadata/image/cluster_image.h"
#include "metadata/raft/voter_set.h"
#include "storage/env/event_loop.h"
#include "storage/env/restore_check.h"

namespace barnabas::controller {

class HistoryGuard {
 public:
  static constexpr absl::Duration kSecondBrokerWait = absl::Seconds(2);

  // All must outlive the guard.
  struct Deps {
    env::EventLoop* loop = nullptr;
    ActiveDriver* driver = nullptr;
    quorum::MetadataQuorum* quorum = nullptr;
    NodeId self;
    Uuid cluster_id;
    env::WorkerPool* workers = nullptr;
    env::RestoreCheck* restore = nullptr;
  };

  explicit HistoryGuard(const Deps& deps) : deps_(deps) {}

  void Start();

  // Returns OK also if the driver will refuse the registration.
  absl::Status CheckRegistration(const internal::v1::RegisterBroker& broker);
  // Returns OK if the broker may get metadata or producer ids.
  absl::Status CheckBroker(BrokerId id, const internal::v1::DataOrigin& origin);
  void OnPeerPosition(const raft::ReplicaKey& peer,
                      const internal::v1::MetadataHistory& position);
  void OnPingAfterRestore(NodeId peer, const internal::v1::PeerPing& ping);
  // Returns VERSION_MISMATCH with the nodes for which this controller waits, if
  // it is active and was restored.
  absl::Status CheckNoNodeIsAwaited() const;
  // Whether Raft may receive the message. This controller withdraws from a
  // leader with another history. After a recovery it ignores the requests of
  // the replaced controllers; their replies pass, so they can be added again.
  bool Admits(NodeId peer, const internal::v1::RaftMessage& message);

  // The client endpoints of the brokers that have tried to register.
  const std::map<BrokerId, std::string>& callers() const { return callers_; }

 private:
  using Condition = std::function<bool(const image::ClusterImage&)>;
  // The value is true for brokers.
  using Nodes = std::map<NodeId, bool>;

  // Returns OK if the image meets the condition. Otherwise the active
  // controller finds out whether `node` has shown that it is outdated.
  absl::Status Require(NodeId node, bool broker, Condition condition);
  // Decides whether the doubted nodes or the controllers are wrong, if that
  // is known by now.
  void SettleDoubts();
  bool MostBrokersRunWithout(const Nodes& doubted) const;
  void Refuse(Nodes nodes);
  absl::Status AwaitSecondBroker(BrokerId id);
  absl::Status AwaitAllNodes();
  void SettleRestore();

  const Deps deps_;

  std::map<BrokerId, std::string> callers_;
  // Up to two brokers whose positions this controller has.
  std::set<BrokerId> agreeing_;
  std::optional<absl::Duration> waiting_since_;
  // The data directory is a copy that may lack metadata, and the nodes that
  // have no more than it.
  bool restored_ = deps_.restore->restored();
  std::set<NodeId> compared_;
  // From when on each admitted broker counts as running with this metadata.
  std::map<BrokerId, absl::Duration> running_from_;
  // Nodes with metadata that this controller lacks: while the cause is unknown,
  // after they have caused a suspension, and if they are the wrong ones.
  Nodes doubted_;
  Nodes witnesses_;
  Nodes refused_;
  absl::Duration doubted_since_;
  bool confirming_ = false;
  int64_t logged_recovery_ = 0;
  // The image has reached the entry that was known as committed at the start.
  bool replayed_ = false;
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_HISTORY_GUARD_H_
