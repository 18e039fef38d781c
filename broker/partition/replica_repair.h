// ReplicaRepair: what happens to replicas whose logs this broker cannot use.
//
// A damaged or missing log is never replaced by an empty one while the replica
// counts as in sync or eligible, because acknowledged records could then be
// lost with an election. So the broker first tells the controller, which takes
// the replica out and, if it led, elects another one. Then the log is copied
// again from the leader.
//
//   Add --> proposed --the metadata no longer counts the replica--> copied
//   again
//              ^                 |
//              +--metadata changed, or the controller refused
//
// A log is replaced only while another broker leads, or after an unclean
// election has chosen it. The last in-sync replica keeps leading with a log
// that can be opened, until another one has caught up, or the damage keeps an
// eligible one from that, or it has repaired the log (leader_repair.h).
//
// A log that only refuses writes is not copied again: after the election, it
// stays as it is until the broker starts with a working disk.
//
// Troubles is thread-safe.
// All other methods are called on the control loop.
#ifndef BARNABAS_BROKER_PARTITION_REPLICA_REPAIR_H_
#define BARNABAS_BROKER_PARTITION_REPLICA_REPAIR_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "broker/partition/partition.h"
#include "broker/partition/replica_network.h"
#include "broker/partition/replication_metrics.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/ids.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"
#include "storage/env/event_loop.h"
#include "storage/env/lifetime_token.h"

namespace barnabas::broker {

class ReplicaRepair {
 public:
  struct Deps {
    BrokerId self;
    env::EventLoop* control = nullptr;
    // Null if brokers do not copy records.
    PartitionReporter* reporter = nullptr;
    ReplicationMetrics* metrics = nullptr;
    // Replaces the log by an empty one, which the leader fills. Returns false
    // if it must be asked again with the next image.
    std::function<bool(const UnusableLog&)> copy_again;
  };

  // A log that is unusable, or that was replaced and is not in sync again yet.
  struct Trouble {
    UnusableLog log;
    bool replaced = false;
  };

  explicit ReplicaRepair(Deps deps) : deps_(std::move(deps)) {}

  void Add(const UnusableLog& log);
  // A newer image was applied.
  void OnImage(const image::ClusterImage& image);

  std::vector<Trouble> Troubles() const;

 private:
  struct Replica : Trouble {
    // The epochs with which the controller was told.
    std::optional<PartitionEpoch> told;
    std::optional<PartitionEpoch> first_told = std::nullopt;
    // The epoch for which it has accepted that.
    std::optional<PartitionEpoch> accepted = std::nullopt;
    // The epoch in which the log has failed to open with its damage.
    LeaderEpoch failed_epoch = kNoLeaderEpoch;

    // Whether the answer for `epoch` concerns this log, and no earlier one.
    bool Awaits(PartitionEpoch epoch) const {
      return first_told.has_value() && *first_told <= epoch;
    }
  };

  // Takes the next step. Returns whether the replica is done.
  bool Continue(const TopicPartition& key, Replica& replica);
  void Tell(const TopicPartition& key, const image::PartitionState& state,
            bool steps_down);
  // Publishes the troubles, and the number of damaged logs that are not being
  // copied again yet.
  void Publish();

  const Deps deps_;
  image::ClusterImage image_;
  std::map<TopicPartition, Replica> replicas_;
  mutable absl::Mutex mutex_;
  std::vector<Trouble> troubles_ ABSL_GUARDED_BY(mutex_);
  env::LifetimeToken lifetime_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_REPLICA_REPAIR_H_
