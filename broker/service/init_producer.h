// InitProducer: returns a producer id and epoch for idempotent producing.
//
// The result is a new id with epoch 0, or the next epoch of the given id. After
// epoch 32,767, it is a new id. The response is sent on the loop of the
// ProducerIdBlock. Errors: UNSUPPORTED_FEATURE for a transactional id,
// INVALID_REQUEST, and those of ProducerIdBlock.
#ifndef BARNABAS_BROKER_SERVICE_INIT_PRODUCER_H_
#define BARNABAS_BROKER_SERVICE_INIT_PRODUCER_H_

#include <grpcpp/support/server_callback.h>

#include "barnabas/v1/producer.pb.h"
#include "broker/cluster/producer_id_block.h"
#include "broker/partition/transaction_calls.h"

namespace barnabas::broker {

// Sets `response` and finishes `reactor`.
void StartInitProducer(ProducerIdBlock* ids, TransactionCalls* transactions,
                       absl::Duration timeout,
                       const v1::InitProducerRequest& request,
                       v1::InitProducerResponse* response,
                       grpc::ServerUnaryReactor* reactor);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_INIT_PRODUCER_H_
