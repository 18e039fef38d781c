// ResetOffsets: moves the committed offsets of a group.
//
// The called broker reads the committed offsets, asks the leaders of the
// partitions, and commits the results as absolute offsets. So it can repeat the
// commit during a failover without shifting twice. It runs on the loop of the
// coordinator.
#ifndef BARNABAS_BROKER_ROUTING_RESET_OFFSETS_H_
#define BARNABAS_BROKER_ROUTING_RESET_OFFSETS_H_

#include "absl/time/time.h"
#include "barnabas/v1/groups.pb.h"
#include "broker/routing/group_router.h"
#include "broker/routing/routing_context.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

// `request` must exist until `done` is called.
void ResetOffsets(const RoutingContext* context, const access::Caller& caller,
                  const v1::ResetOffsetsRequest* request,
                  absl::Duration deadline,
                  ResultCallback<v1::ResetOffsetsResponse> done);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_RESET_OFFSETS_H_
