// ListOffsets with `include_followers`. It adds the positions of the followers
// to the result of broker/access/partition_offsets.h, and reads them on the
// loops of the partitions.
#ifndef BARNABAS_BROKER_SERVICE_LIST_OFFSETS_H_
#define BARNABAS_BROKER_SERVICE_LIST_OFFSETS_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include "absl/status/status.h"
#include "barnabas/v1/consumer.pb.h"
#include "broker/service/service_context.h"

namespace barnabas::broker {

grpc::ServerUnaryReactor* ListOffsetsWithFollowers(
    const ServiceContext* context, grpc::CallbackServerContext* call,
    const v1::ListOffsetsRequest* request, v1::ListOffsetsResponse* response);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_LIST_OFFSETS_H_
