#include "broker/service/init_producer.h"

#include <cstdint>

#include "client/rpc/status_bridge.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"

namespace barnabas::broker {
namespace {

absl::Status Check(const v1::InitProducerRequest& request) {
  if (!request.transactional_id().empty()) {
    RETURN_IF_ERROR(
        transaction::CheckTransactionalId(request.transactional_id()));
  } else if (request.transaction_timeout_ms() != 0 ||
             IsTransactionalProducer(ProducerId(request.producer_id()))) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the request is that of a transactional producer, but has "
                     "no transactional id",
                     "set transactional_id");
  }
  const bool sane =
      request.has_producer_id() == request.has_producer_epoch() &&
      (!request.has_producer_id() ||
       (request.producer_id() >= 0 && request.producer_epoch() >= 0 &&
        request.producer_epoch() <= INT16_MAX));
  if (sane) return absl::OkStatus();
  return MakeError(
      ErrorCode::kInvalidRequest,
      "producer id and epoch must both be set and be in range",
      "set both from the last response of InitProducer, or neither");
}

}  // namespace

void StartInitProducer(ProducerIdBlock* ids, TransactionCalls* transactions,
                       absl::Duration timeout,
                       const v1::InitProducerRequest& request,
                       v1::InitProducerResponse* response,
                       grpc::ServerUnaryReactor* reactor) {
  const absl::Status checked = Check(request);
  if (!checked.ok()) {
    reactor->Finish(rpc::ToGrpc(checked));
    return;
  }
  if (!request.transactional_id().empty()) {
    transaction::Call call;
    call.set_transactional_id(request.transactional_id());
    if (request.has_producer_id())
      *call.mutable_producer() = transaction::IncarnationOf(
          request.producer_id(), request.producer_epoch());
    call.mutable_init()->set_timeout_ms(request.transaction_timeout_ms() == 0
                                            ? kMinuteMs
                                            : request.transaction_timeout_ms());
    return transactions->Call(
        std::move(call), timeout, [response, reactor](const auto& answer) {
          if (answer.ok()) {
            response->set_producer_id(answer->producer().producer_id());
            response->set_producer_epoch(answer->producer().epoch());
          }
          reactor->Finish(rpc::ToGrpc(answer.status()));
        });
  }
  if (request.has_producer_id() && request.producer_epoch() < INT16_MAX) {
    response->set_producer_id(request.producer_id());
    response->set_producer_epoch(request.producer_epoch() + 1);
    reactor->Finish(grpc::Status::OK);
    return;
  }
  ids->Next([response, reactor](absl::StatusOr<ProducerId> id) {
    if (id.ok()) response->set_producer_id(id->value());
    reactor->Finish(rpc::ToGrpc(id.status()));
  });
}

}  // namespace barnabas::broker
