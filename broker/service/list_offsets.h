// ListOffsets and OffsetsForTimes: lookups in the partitions of a topic.
//
// The leaders answer; broker/routing/routed_lookup.h finds them. The positions
// of followers are read on the loops of the partitions, and times are looked up
// on a reading loop.
#ifndef BARNABAS_BROKER_SERVICE_LIST_OFFSETS_H_
#define BARNABAS_BROKER_SERVICE_LIST_OFFSETS_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include "barnabas/v1/consumer.pb.h"
#include "broker/service/service_context.h"

namespace barnabas::broker {

grpc::ServerUnaryReactor* StartListOffsets(
    const ServiceContext* context, grpc::CallbackServerContext* call,
    const v1::ListOffsetsRequest* request, v1::ListOffsetsResponse* response);
grpc::ServerUnaryReactor* StartOffsetsForTimes(
    const ServiceContext* context, grpc::CallbackServerContext* call,
    const v1::OffsetsForTimesRequest* request,
    v1::OffsetsForTimesResponse* response);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_LIST_OFFSETS_H_
