// Consumer.Consume: connects a gRPC stream with a consumer of the relay.
//
// The stream parses requests and queues responses; broker/relay implements the
// protocol. A client that does not read the last responses is cancelled.
#ifndef BARNABAS_BROKER_SERVICE_CONSUME_STREAM_H_
#define BARNABAS_BROKER_SERVICE_CONSUME_STREAM_H_

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/server_callback.h>

#include "broker/relay/relay.h"
#include "broker/service/service_context.h"

namespace barnabas::broker {

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartConsume(
    const ServiceContext* context, Relay* relay,
    grpc::CallbackServerContext* call);

// The same for Transactions.Process. `calls` counts the call.
grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartProcess(
    const ServiceContext* context, Relay* relay, rpc::CallSeries* calls,
    grpc::CallbackServerContext* call, WriteOutputs write);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_CONSUME_STREAM_H_
