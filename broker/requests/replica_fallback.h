// ReplicaFallback: decides what a reader is told about damage in a log.
//
// While another replica may have an intact copy, the reader gets
// LEADER_NOT_AVAILABLE. Every client retries that, and so continues at the next
// leader. Only if no replica can have the records, the reader gets
// CORRUPT_RECORD with their offsets, and its application may skip them.
//
//   another replica                                      may have the records
//   is in sync or eligible                               yes
//   has reported a log end above them to this leader     yes
//   has not reported to this leader                      yes
//   is below them, and its log still grows               yes
//   has stayed at or below them for 3 s                  no
//
// All methods are thread-safe. CheckStart may read from the disk.
#ifndef BARNABAS_BROKER_REQUESTS_REPLICA_FALLBACK_H_
#define BARNABAS_BROKER_REQUESTS_REPLICA_FALLBACK_H_

#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "broker/partition/partition.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/ids.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"

namespace barnabas::broker {

class ReplicaFallback {
 public:
  struct Deps {
    BrokerId self;
    std::function<image::ClusterImage()> image;
    // Called when a reader first meets damage in a log. May be null.
    std::function<void(std::shared_ptr<Partition>, Offset)> on_damage;
  };

  // The loops of the partitions must stop before this object is destroyed.
  explicit ReplicaFallback(Deps deps) : deps_(std::move(deps)) {}

  // Returns the error for a reader of `partition` that has met `error`. Errors
  // other than confirmed damage and CORRUPT_LOG remain unchanged.
  absl::Status ForReader(const std::shared_ptr<Partition>& partition,
                         const absl::Status& error);

  // Returns LEADER_NOT_AVAILABLE if a reader that begins at `from` would get it
  // at once. Clients report a delay only while their sessions are refused.
  absl::Status CheckStart(const std::shared_ptr<Partition>& partition,
                          Offset from);

 private:
  struct FollowerEnd {
    Offset end;
    // When it was first seen.
    absl::Duration since;
    // It has not changed for so long that the follower cannot get further.
    bool last = false;
  };
  // A log in which a reader has met damage.
  struct DamagedLog {
    std::weak_ptr<Partition> partition;
    // The damage that was met last.
    OffsetRange range;
    // The log ends that followers have reported in `epoch`.
    LeaderEpoch epoch = kNoLeaderEpoch;
    std::map<BrokerId, FollowerEnd> follower_ends;
  };

  // Remembers the damage, and returns the ends at which followers have stayed
  // in `epoch`.
  std::map<BrokerId, Offset> Remember(
      const std::shared_ptr<Partition>& partition, OffsetRange range,
      LeaderEpoch epoch);
  // Runs on the partition's loop.
  void CollectFollowerEnds(Partition* partition,
                           const std::vector<BrokerId>& followers,
                           LeaderEpoch epoch);

  const Deps deps_;

  absl::Mutex mutex_;
  // At most one entry for each partition of the broker.
  std::map<TopicPartition, DamagedLog> damaged_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_REPLICA_FALLBACK_H_
