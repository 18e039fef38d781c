// Tail: streams the records of a topic as they arrive.
//
// It reads the partitions in turn and waits if there are no records. The stream
// ends when every partition has reached its stop position or enough records
// were sent. It runs on a reading loop. Partitions that this broker does not
// lead, or no longer leads, are read by broker/routing/relayed_tail.h.
//
// Before the first record, errors such as UNKNOWN_TOPIC, UNKNOWN_PARTITION and
// OFFSET_OUT_OF_RANGE end the call. Later, an error of a partition is sent as a
// message, and the other partitions continue. A leader that may have been
// replaced ends the call with LEADER_NOT_AVAILABLE.
#ifndef BARNABAS_BROKER_SERVICE_TAIL_H_
#define BARNABAS_BROKER_SERVICE_TAIL_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include "barnabas/v1/consumer.pb.h"
#include "broker/service/service_context.h"

namespace barnabas::broker {

// The reactor deletes itself.
grpc::ServerWriteReactor<v1::TailResponse>* StartTail(
    const ServiceContext* context, const grpc::CallbackServerContext* call,
    const v1::TailRequest* request);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_TAIL_H_
