// ReplicaPlacer: assigns the replicas of new partitions to brokers.
//
// The first broker of a list is the preferred leader and is always live. A list
// contains no broker twice. Implementations are stateless: the same request
// gives the same lists.
//
// Errors: INVALID_REPLICATION_FACTOR if there are not enough brokers,
// BROKER_NOT_AVAILABLE if none is live.
#ifndef BARNABAS_METADATA_PLACEMENT_REPLICA_PLACER_H_
#define BARNABAS_METADATA_PLACEMENT_REPLICA_PLACER_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "metadata/placement/broker_ranking.h"
#include "proto/types/ids.h"

namespace barnabas::placement {

struct Candidate {
  BrokerId id;
  // Brokers with an empty rack count as one rack.
  std::string rack;
  bool live = true;
  // Its present rank, with the standing of its disk.
  Rank rank = {};
};

struct PlacementRequest {
  // Each broker once, in any order.
  std::vector<Candidate> candidates;
  int32_t partitions = 1;
  int32_t factor = 1;
  // Selects the first broker. Use a new random value for each topic.
  uint64_t seed = 0;
};

// One list of replicas for each partition.
using Assignment = std::vector<std::vector<BrokerId>>;

class ReplicaPlacer {
 public:
  virtual ~ReplicaPlacer() = default;
  virtual absl::StatusOr<Assignment> Place(
      const PlacementRequest& request) const = 0;
};

}  // namespace barnabas::placement

#endif  // BARNABAS_METADATA_PLACEMENT_REPLICA_PLACER_H_
