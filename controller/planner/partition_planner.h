// Plans new partitions, and changes of leaders and in-sync replicas when a
// broker leaves or returns.
//
// A broker that leaves is removed from every in-sync set that has another
// member (C3). If it is the only member, it remains, and the partition has no
// leader until the broker returns and is elected with the next leader epoch.
// replica_rules.h defines which replicas may lead.
//
// Errors: INVALID_PARTITION_COUNT, INVALID_REPLICATION_FACTOR,
// INVALID_REPLICA_ASSIGNMENT and BROKER_NOT_AVAILABLE, each with the value and
// the limit.
#ifndef BARNABAS_CONTROLLER_PLANNER_PARTITION_PLANNER_H_
#define BARNABAS_CONTROLLER_PLANNER_PARTITION_PLANNER_H_

#include <cstdint>
#include <map>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "barnabas/internal/v1/cluster_record.pb.h"
#include "barnabas/v1/topic_admin.pb.h"
#include "controller/planner/plan_context.h"
#include "controller/planner/replica_rules.h"
#include "google/protobuf/repeated_field.h"
#include "metadata/image/cluster_image.h"
#include "metadata/placement/replica_placer.h"
#include "proto/types/ids.h"
#include "proto/types/uuid.h"

namespace barnabas::planner {

using ManualAssignment =
    google::protobuf::RepeatedPtrField<v1::ReplicaAssignment>;

// Assigns replicas for `partitions` new partitions to the brokers that are not
// draining. A broker that is down gets replicas where the number of replicas or
// the racks need it, and copies them when it returns.
absl::StatusOr<placement::Assignment> PlaceReplicas(
    const image::ClusterImage& image, int32_t partitions, int32_t factor,
    uint64_t seed,
    absl::FunctionRef<placement::Rank(BrokerId)> rank_of = [](BrokerId) {
      return placement::Rank();
    });

// The new partitions of one call.
class NewReplicas {
 public:
  // Calls PlaceReplicas with the ranks after the earlier items of the call.
  // `topic` is null if it is new.
  absl::StatusOr<placement::Assignment> Place(const PlanContext& context,
                                              const image::TopicState* topic,
                                              int32_t partitions,
                                              int32_t factor, uint64_t seed);

 private:
  std::map<BrokerId, int64_t> placed_;
};

// Validates explicitly given lists of replicas.
absl::StatusOr<placement::Assignment> CheckAssignment(
    const image::ClusterImage& image, const ManualAssignment& manual);

// Returns the record of a new partition. Its first live replicas, at most
// `in_sync_max`, are in sync, and the first of these leads. `synced`: its
// batches are synced before they are acknowledged.
internal::v1::ClusterRecord NewPartition(
    const image::ClusterImage& image, const TopicId& topic,
    PartitionIndex partition, const std::vector<BrokerId>& replicas,
    int32_t in_sync_max, bool synced, LeaderEpoch epoch = LeaderEpoch(0),
    const image::Placement& placement = {});

// What is known about the logs of a broker that has left.
enum class LogState {
  // They have everything that the broker acknowledged.
  kComplete,
  // The process did not stop cleanly. The logs may lack records that were not
  // synced.
  kUnproven,
  // The data directory is another one, and its logs are empty.
  kReplaced,
};

// Removes `broker` from in-sync sets and as leader. Where its log may be
// incomplete, it is not eligible either, unless no other replica is complete.
void PlanLeaving(const image::ClusterImage& image, BrokerId broker,
                 LogState logs, Records& records);

// Removes a broker whose disk hangs as leader and from the in-sync sets, where
// a live replica with a working disk remains.
void PlanStalled(const PlanContext& context, BrokerId broker, Records& records);

// Does what PlanStalled does, but only for the partitions whose logs the broker
// cannot open. Without a log, a leader cannot hand its partition over itself.
void PlanOffline(const PlanContext& context, BrokerId broker,
                 const internal::v1::BrokerFaults& faults, Records& records);

// Elects leaders for partitions without one that `broker` may lead, as if it
// was live. From level 6 on, these elections compare logs instead.
void PlanReturning(const image::ClusterImage& image, BrokerId broker,
                   Records& records);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_PARTITION_PLANNER_H_
