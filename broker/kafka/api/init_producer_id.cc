// InitProducerId: gives an idempotent producer a new id.
//
// A client raises its epoch by itself, and logs accept a higher epoch.
#include "broker/kafka/api/record_apis.h"
#include "proto/types/error.h"

namespace barnabas::broker {

void ServeInitProducerId(const KafkaCallPtr& call,
                         const kafka::InitProducerIdRequest& request) {
  const auto refuse = [call](kafka::Error error) {
    call->Reply(kafka::InitProducerIdResponse{.error_code = error,
                                              .producer_epoch = -1});
  };
  if ((request.producer_id == -1) != (request.producer_epoch == -1) ||
      request.transactional_id == "")
    return refuse(call->Count(kafka::Error::kInvalidRequest));
  if (request.transactional_id.has_value()) {
    call->Log(MakeError(ErrorCode::kUnsupportedFeature,
                        "transactions are not supported",
                        "configure the producer without transactional.id"));
    return refuse(
        call->Count(kafka::Error::kTransactionalIdAuthorizationFailed));
  }
  call->context().next_producer_id(
      [call, refuse](absl::StatusOr<ProducerId> id) {
        if (!id.ok()) return refuse(call->ErrorOf(id.status()));
        call->Reply(kafka::InitProducerIdResponse{.producer_id = id->value()});
      });
}

}  // namespace barnabas::broker
