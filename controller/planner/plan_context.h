// PlanContext: the input that all planners share, and FinishPlan.
//
// A planner is a pure function of the context and a request: the same input
// gives the same plan.
#ifndef BARNABAS_CONTROLLER_PLANNER_PLAN_CONTEXT_H_
#define BARNABAS_CONTROLLER_PLANNER_PLAN_CONTEXT_H_

#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "barnabas/internal/v1/cluster_record.pb.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "metadata/access/caller.h"
#include "metadata/command/planned.h"
#include "metadata/image/cluster_image.h"
#include "metadata/placement/broker_ranking.h"
#include "proto/types/ids.h"
#include "proto/types/limits.h"
#include "proto/types/offsets.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/topic_partition.h"

namespace barnabas::planner {

// What a broker has reported about its log of a partition.
struct ReplicaLog {
  BrokerId broker;
  // The run of the broker that has sent the report may lead now.
  bool live = false;
  const internal::v1::LogReport* report = nullptr;
};

struct PlanContext {
  const image::ClusterImage& image;
  // Offset of the entry that the plan's records would become.
  LogIndex offset;
  int64_t now_ms = 0;
  uint64_t seed = 0;
  // Replicas of a new partition that begin in sync. Below level 3 of the
  // feature "metadata" it is 1, the leader alone, because brokers do not copy
  // records.
  int32_t in_sync_max = kReplicationFactorMax;
  // Whether a broker hands its leaderships over when it is asked to. If absent,
  // none does.
  std::function<bool(BrokerId)> can_yield = nullptr;
  // Whether `follower` may replace `leader`, because it cannot connect to it.
  // If absent, none may.
  std::function<bool(const TopicPartition&, BrokerId follower, BrokerId leader)>
      may_depose = nullptr;
  // Partitions of __consumer_offsets. Only simulations change it.
  int32_t offsets_partitions = kOffsetsPartitions;
  // Whether the disk of a broker hangs. If absent, none does.
  std::function<bool(BrokerId)> is_stalled = nullptr;
  // Returns the reports for the present leader epoch of a partition. If absent,
  // there are none.
  std::function<std::vector<ReplicaLog>(const TopicPartition&)> logs_of =
      nullptr;
  // The active controller has given out no producer ids in its term.
  bool first_producer_ids = false;
  // Returns the leader epoch of new partitions of the topic with this name.
  std::function<LeaderEpoch(std::string_view)> first_epoch_of =
      [](std::string_view) { return LeaderEpoch(0); };
  // Who has sent the request.
  access::Caller caller = {};
  // Returns the standing of a broker's disk, as of its last heartbeat.
  std::function<placement::Standing(BrokerId)> disk_of = [](BrokerId) {
    return placement::Standing::kReady;
  };
};

// Combines the records of a plan with the response that is valid once they are
// committed. With `validate_only` the records are dropped. Sets the metadata
// version in the response.
template <typename Response>
command::Planned<Response> FinishPlan(
    const PlanContext& context, bool validate_only,
    std::vector<internal::v1::ClusterRecord> records, Response response) {
  if (validate_only) records.clear();
  response.set_metadata_version(records.empty()
                                    ? context.image.version().value()
                                    : context.offset.value());
  return {std::move(records), std::move(response)};
}

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_PLAN_CONTEXT_H_
