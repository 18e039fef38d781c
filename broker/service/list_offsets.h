// ListOffsets: returns log start, high watermark and log end of partitions.
//
// If the request names no partitions, it returns all of them. It does not
// access the disk. Errors of the call are those of FindTopic; errors of a
// partition are in its entry.
#ifndef BARNABAS_BROKER_SERVICE_LIST_OFFSETS_H_
#define BARNABAS_BROKER_SERVICE_LIST_OFFSETS_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include "absl/status/status.h"
#include "barnabas/v1/consumer.pb.h"
#include "broker/service/service_context.h"

namespace barnabas::broker {

// Ignores `include_followers`.
absl::Status ListOffsets(const ServiceContext& context,
                         const v1::ListOffsetsRequest& request,
                         v1::ListOffsetsResponse* response);

// Also returns the positions of the followers, which it reads on the loops of
// the partitions.
grpc::ServerUnaryReactor* ListOffsetsWithFollowers(
    const ServiceContext* context, grpc::CallbackServerContext* call,
    const v1::ListOffsetsRequest* request, v1::ListOffsetsResponse* response);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_LIST_OFFSETS_H_
