// Makes the image with which `quorum recover` starts a new quorum.
//
// The image has the topics and settings of its source. Offsets, terms, epochs
// and producer ids are above those of all known images by a margin, which
// covers the changes that only absent nodes have seen. All brokers are fenced
// and must register again. No partition has a leader, and each has one in-sync
// replica. At the level of ComparesLogs, replicated partitions are `unproven`,
// so the logs decide the election, and the other in-sync replicas become
// eligible. Below that level the in-sync replica leads.
//
// Errors: LIMIT_EXCEEDED if a margin does not fit.
#ifndef BARNABAS_METADATA_IMAGE_RECOVERY_H_
#define BARNABAS_METADATA_IMAGE_RECOVERY_H_

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/internal/v1/recovery.pb.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/ids.h"

namespace barnabas::image {

inline constexpr int64_t kRecoveryOffsetMargin = 10'000'000;
// For terms, leader epochs and partition epochs.
inline constexpr int32_t kRecoveryEpochMargin = 100'000;
inline constexpr int64_t kRecoveryProducerIdMargin = int64_t{1} << 32;
// Records may have the ids of schemas that the recovered metadata lacks.
inline constexpr int64_t kRecoverySchemaIdMargin = 100'000;
// An image can be larger than a message, so it is sent in such pieces.
inline constexpr size_t kRecoveryPieceBytes = size_t{8} << 20;
// Recovery keeps the producer ids below this number.
inline constexpr int64_t kRecoveredProducerIdEnd = int64_t{1} << 46;

// A restore stops the incomplete copies of mirrors. Their cause ends with this
// text.
inline constexpr char kIncompleteCopyCause[] =
    "this cluster was restored without some records of the copy";

struct RecoveryInputs {
  ClusterImage source;
  // Images with entries that the source lacks.
  std::vector<ClusterImage> others = {};
  // The new voters, ordered by id. There is at least one.
  std::vector<VoterState> voters = {};
  // The brokers that run with the data directory that the source names.
  std::set<BrokerId> present = {};
  // A random number.
  uint64_t span_id = 0;
  // Replaces the history of the source.
  std::optional<internal::v1::MetadataHistory> history = std::nullopt;
  // The number of recoveries that came after the source, and whose images are
  // unknown. Terms, epochs and ids get a further margin for each of them.
  int32_t later_recoveries = 0;
};

absl::StatusOr<ClusterImage> PlanRecoveredImage(const RecoveryInputs& inputs);

// Returns the fields of the response that depend on the image alone.
internal::v1::DescribeMetadataResponse DescribeForRecovery(
    const ClusterImage& image,
    const internal::v1::DescribeMetadataRequest& request);

}  // namespace barnabas::image

#endif  // BARNABAS_METADATA_IMAGE_RECOVERY_H_
