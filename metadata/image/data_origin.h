// Checks that the data of a broker belongs to the present metadata.
//
// If all controllers lose their disks and `quorum begin` runs again, the
// cluster has the same id and no topics. A broker that accepted this metadata
// would set all its partitions aside. Therefore each first start has a random
// id, which brokers store and send to the controller.
//
// Either side may lack the id: `storage format --voter` writes none, and
// earlier versions neither store it nor keep it in snapshots.
//
//   broker   metadata   the data belongs to the metadata
//   id       id         if the ids are equal
//   id       none       if it has no partitions or its directory is registered
//   none     id         the same
//   none     none       always
//
// The error is INCONSISTENT_CLUSTER_ID, with both ids.
#ifndef BARNABAS_METADATA_IMAGE_DATA_ORIGIN_H_
#define BARNABAS_METADATA_IMAGE_DATA_ORIGIN_H_

#include "absl/status/status.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::image {

// Checks the first row only. An error is certain also with an outdated image.
absl::Status CheckFirstStartId(const ClusterImage& image,
                               const internal::v1::DataOrigin& origin);

// Checks all rows. An outdated image may lack the registration of `broker`.
absl::Status CheckDataOrigin(const ClusterImage& image, BrokerId broker,
                             const internal::v1::DataOrigin& origin);

}  // namespace barnabas::image

#endif  // BARNABAS_METADATA_IMAGE_DATA_ORIGIN_H_
