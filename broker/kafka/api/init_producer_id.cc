// InitProducerId: gives an idempotent producer a new id, and a transactional
// one a new epoch.
//
// An idempotent client raises its epoch by itself, and logs accept a higher
// epoch.
#include "broker/kafka/api/record_apis.h"
#include "broker/kafka/api/transaction_apis.h"
#include "broker/kafka/rights.h"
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
  const absl::Status allowed =
      request.transactional_id.has_value()
          ? AuthorizeTransaction(*call, *request.transactional_id)
          : access::CheckMayProduce(call->context().table->image().rules(),
                                    call->caller());
  if (!allowed.ok()) return refuse(call->ErrorOf(allowed));
  if (request.transactional_id.has_value()) {
    const absl::Status valid =
        transaction::CheckTransactionalId(*request.transactional_id);
    if (!valid.ok()) {
      call->Log(valid);
      return refuse(call->ErrorOf(valid));
    }
    transaction::Call init =
        ProducerCall(*call, *request.transactional_id, request.producer_id,
                     request.producer_epoch, /*old_client=*/false);
    if (request.producer_id == -1) init.clear_producer();
    init.mutable_init()->set_timeout_ms(request.transaction_timeout_ms);
    return CallTransactionCoordinator(
        call, std::move(init), [call, refuse](const auto& answer) {
          if (!answer.ok()) return refuse(call->ErrorOf(answer.status()));
          call->Reply(kafka::InitProducerIdResponse{
              .producer_id = answer->producer().producer_id(),
              .producer_epoch =
                  static_cast<int16_t>(answer->producer().epoch())});
        });
  }
  call->context().next_producer_id(
      [call, refuse](absl::StatusOr<ProducerId> id) {
        if (!id.ok()) return refuse(call->ErrorOf(id.status()));
        call->Reply(kafka::InitProducerIdResponse{.producer_id = id->value()});
      });
}

}  // namespace barnabas::broker
