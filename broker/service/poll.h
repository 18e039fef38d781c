// Poll: returns records of one or more partitions of a topic.
//
// If there are no records, it waits for the first one, up to 60 s, and reads
// again. After the timeout, the partitions in the response are empty. Sizes are
// limited to 1 KiB to 32 MiB. It runs on a reading loop.
//
// Errors of the call: UNKNOWN_TOPIC, INVALID_REQUEST, those of GetOffsets for
// `group`. Errors of a partition are in its part of the response.
#ifndef BARNABAS_BROKER_SERVICE_POLL_H_
#define BARNABAS_BROKER_SERVICE_POLL_H_

#include <grpcpp/support/server_callback.h>

#include "barnabas/v1/consumer.pb.h"
#include "broker/service/service_context.h"

namespace barnabas::broker {

// The reactor deletes itself. `request` and `response` must outlive it.
grpc::ServerUnaryReactor* StartPoll(const ServiceContext* context,
                                    grpc::CallbackServerContext* call,
                                    const v1::PollRequest* request,
                                    v1::PollResponse* response);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_POLL_H_
