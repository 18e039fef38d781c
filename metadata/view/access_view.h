// The responses of the reading calls of the service Security. None contains a
// verifier.
#ifndef BARNABAS_METADATA_VIEW_ACCESS_VIEW_H_
#define BARNABAS_METADATA_VIEW_ACCESS_VIEW_H_

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/security.pb.h"
#include "metadata/access/rules.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::view {

// Visits the ACLs after `after` that match, in order, until `visit` returns
// false. Error: INVALID_REQUEST for an unknown number in the filter.
absl::Status ForEachMatching(const access::Rules& rules,
                             const v1::AclFilter& filter,
                             const access::Acl& after,
                             absl::FunctionRef<bool(const access::Acl&)> visit);

absl::StatusOr<v1::DescribeAccessResponse> DescribeAccess(
    const image::ClusterImage& image, const v1::DescribeAccessRequest& request);

v1::DescribeQuotasResponse DescribeQuotas(const image::ClusterImage& image);

}  // namespace barnabas::view

#endif  // BARNABAS_METADATA_VIEW_ACCESS_VIEW_H_
