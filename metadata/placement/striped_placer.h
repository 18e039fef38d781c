// StripedPlacer: distributes leaders round robin and replicas over racks.
//
// Live brokers are ordered by their rank (broker_ranking.h), and equal ones so
// that racks alternate, beginning where the seed says. They lead the partitions
// in turn, so the numbers of leaders differ by at most one. A broker with a
// full disk leads only if all have one, and a broker with little space only if
// the others are too few for the replicas. Each further replica goes to the
// broker with the lowest rank. A rack therefore gets a second replica of a
// partition only if every usable rack has one.
//
// The cost is proportional to partitions · factor · brokers.
#ifndef BARNABAS_METADATA_PLACEMENT_STRIPED_PLACER_H_
#define BARNABAS_METADATA_PLACEMENT_STRIPED_PLACER_H_

#include "absl/status/statusor.h"
#include "metadata/placement/replica_placer.h"

namespace barnabas::placement {

class StripedPlacer final : public ReplicaPlacer {
 public:
  absl::StatusOr<Assignment> Place(
      const PlacementRequest& request) const override;
};

}  // namespace barnabas::placement

#endif  // BARNABAS_METADATA_PLACEMENT_STRIPED_PLACER_H_
