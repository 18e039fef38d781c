// Makes the image with which `cluster restore` starts a cluster from a point.
//
// It has the margins of PlanRecoveredImage, and only the given brokers. A
// partition gets fewer replicas if there are too few brokers. A copy of a
// mirror that lacks records is stopped. The functions are pure.
#ifndef BARNABAS_BROKER_ARCHIVE_RESTORE_PLAN_H_
#define BARNABAS_BROKER_ARCHIVE_RESTORE_PLAN_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/archive/catalog.h"
#include "broker/archive/cuts.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::archive {

struct RestoreInputs {
  // The name of the point.
  std::string source;
  // That of NextClaim.
  int64_t version = 0;
  Uuid first_start_id;
  bool read_only = false;
  // Neither list is empty, and the voters are ordered by id.
  std::vector<image::VoterState> voters;
  std::vector<image::BrokerState> brokers;
  uint64_t seed = 0;
  // A partition whose manifest is among them begins after its chunks.
  Objects missing = {};
  // The versions of the earlier claims. Each restore after the point has used
  // epochs and ids that this one must not use again.
  std::vector<int64_t> claims = {};
  // The ids of the topics whose records depend on `missing`.
  std::set<std::string> damaged_topics = {};
};

// A version above all that the former owners of the store can have used.
int64_t NextClaim(const Catalog& catalog);

absl::StatusOr<image::ClusterImage> PlanRestoredImage(
    const Point& point, const RestoreInputs& inputs);

}  // namespace barnabas::archive

#endif  // BARNABAS_BROKER_ARCHIVE_RESTORE_PLAN_H_
