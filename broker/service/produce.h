// Produce: the unary produce call.
//
// It responds when each batch has a result from the leader of its partition
// (broker/routing/routed_produce.h). The timeout is 1 ms to 10 minutes, 30 s
// by default. A request without batches is INVALID_REQUEST. An error of a batch
// is in its result. After the timeout, the result is REQUEST_TIMED_OUT, and the
// batch may still be stored.
#ifndef BARNABAS_BROKER_SERVICE_PRODUCE_H_
#define BARNABAS_BROKER_SERVICE_PRODUCE_H_

#include <grpcpp/support/server_callback.h>

#include "barnabas/v1/producer.pb.h"
#include "broker/service/service_context.h"

namespace barnabas::broker {

// Request and response must be valid until the call is finished.
grpc::ServerUnaryReactor* StartProduce(const ServiceContext* context,
                                       grpc::CallbackServerContext* call,
                                       const v1::ProduceRequest* request,
                                       v1::ProduceResponse* response);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_PRODUCE_H_
