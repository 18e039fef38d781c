// Poll: returns records of one or more partitions of a topic.
//
// It determines the positions and passes the request to local_poll.h, or to
// broker/routing/routed_poll.h if it is relayed. The wait is limited to 60 s,
// and the size to 1 KiB to 32 MiB.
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
