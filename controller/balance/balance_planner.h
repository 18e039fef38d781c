// Plans the moves that a cluster begins by itself.
//
// PlanMoves is a pure function that reads every partition, so it runs on a
// worker. It stores no plan: each call begins again from the image, in which
// running moves count as finished. README.md describes the goals.
#ifndef BARNABAS_CONTROLLER_BALANCE_BALANCE_PLANNER_H_
#define BARNABAS_CONTROLLER_BALANCE_BALANCE_PLANNER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "controller/planner/yield_planner.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/topic_partition.h"

namespace barnabas::balance {

// See observations.h.
struct Observations;

struct BrokerReport {
  BrokerEpoch epoch;
  absl::Duration received;
  // A serialized LoadReport, which may contain anything.
  std::shared_ptr<const std::string> load;
};

// All times are monotonic.
struct BalanceInput {
  image::ClusterImage image;
  absl::Duration now;
  std::map<BrokerId, BrokerReport> reports = {};
  // When a user has last moved replicas.
  absl::Duration manual_move = -absl::InfiniteDuration();
  // From the last plan. Null for the first one of a term.
  std::shared_ptr<const Observations> earlier = nullptr;
  // If set, the plan also has the requests of PlanPeriodicYields for them.
  std::optional<std::set<BrokerId>> steady = std::nullopt;
  // Further brokers that count as leaving. Such a plan is only shown.
  std::set<BrokerId> leaving = {};
};

struct PlannedMove {
  TopicPartition key;
  // The move is valid only in this epoch.
  PartitionEpoch epoch;
  std::vector<BrokerId> replicas;
  v1::BalanceGoal goal = v1::BALANCE_GOAL_UNSPECIFIED;
};

struct BalancePlan {
  // What begins now, ordered by partition. This includes cancellations.
  std::vector<PlannedMove> moves;
  // Leaving brokers that have stopped and have no replicas.
  std::vector<BrokerId> removals;
  planner::Yields yields;
  v1::DescribeBalanceResponse status;
  std::vector<v1::HealthFinding> findings;
  std::vector<v1::HealthFinding> notes;
  std::shared_ptr<const Observations> observations;
};

// A broker copies so many replicas at once, and so many large ones.
inline constexpr int kCopiesMax = 32;
inline constexpr int kLargeCopiesMax = 4;
inline constexpr int64_t kLargeCopyBytes = 64 << 20;

BalancePlan PlanMoves(const BalanceInput& input);

}  // namespace barnabas::balance

#endif  // BARNABAS_CONTROLLER_BALANCE_BALANCE_PLANNER_H_
