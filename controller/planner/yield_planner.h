// Plans changes of leaders that lose no record.
//
// From level 3 of the feature "metadata" on, the controller does not replace a
// live leader itself, because the leader may have acknowledged records
// (ACKS_LEADER) that the successor lacks. In the reply to a heartbeat, it asks
// the leader to transfer its leadership. The leader then proposes the successor
// (isr_planner.h). The request is repeated with each heartbeat until that has
// happened. Leaders that do not support this are replaced by a record.
#ifndef BARNABAS_CONTROLLER_PLANNER_YIELD_PLANNER_H_
#define BARNABAS_CONTROLLER_PLANNER_YIELD_PLANNER_H_

#include <cstdint>
#include <set>
#include <vector>

#include "absl/functional/function_ref.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "controller/planner/plan_context.h"
#include "controller/planner/replica_rules.h"
#include "metadata/image/cluster_image.h"
#include "metadata/image/topic_state.h"
#include "proto/types/ids.h"
#include "proto/types/topic_partition.h"

namespace barnabas::planner {

using Yields = std::vector<internal::v1::YieldLeadership>;

// Requests in one reply to a heartbeat.
inline constexpr int kYieldsMax = 500;

// Makes `successor` the leader: by a request to the present leader, or by a
// record if there is none or it does not support requests.
void PlanNextLeader(const PlanContext& context, const TopicPartition& key,
                    BrokerId successor, Records& records, Yields& yields);

// The partitions that a stopping broker leads.
struct Departure {
  // At most kYieldsMax.
  Yields yields;
  // Number of partitions with other live replicas, also those that are not in
  // sync yet.
  int32_t remaining = 0;
};
Departure PlanDeparture(const image::ClusterImage& image, BrokerId broker);

// What a draining broker hands over: partitions with an in-sync replica on a
// broker that is not draining. At most kYieldsMax.
Yields PlanDrainingYields(const image::ClusterImage& image, BrokerId broker);

// If a partition that is being moved waits only for another leader, adds the
// request for it.
void PlanMoveYield(const image::ClusterImage& image, const TopicPartition& key,
                   const image::PartitionState& partition, Yields& yields);
// The same for all partitions.
Yields PlanMoveYields(const image::ClusterImage& image);

// Leaders that are not the preferred replica, although that is in sync.
// `is_steady`: the broker has been running for some time.
Yields PlanBalance(const image::ClusterImage& image,
                   absl::FunctionRef<bool(BrokerId)> is_steady);

// PlanMoveYields, and PlanBalance for the brokers `steady`.
Yields PlanPeriodicYields(const image::ClusterImage& image,
                          const std::set<BrokerId>& steady);

// Whether the request still applies: the leader is the same, and the successor
// is live and in sync.
bool IsCurrent(const image::ClusterImage& image,
               const internal::v1::YieldLeadership& yield);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_YIELD_PLANNER_H_
