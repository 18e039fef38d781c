#include "client/producer/transaction_session.h"

#include <algorithm>
#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::client {

TransactionSession::TransactionSession(const ProducerOptions& options)
    : admin_(options.client), timeout_(options.transaction_timeout) {
  transaction_.set_transactional_id(options.transactional_id);
}

absl::Status TransactionSession::Init() {
  v1::InitProducerRequest request;
  request.set_transactional_id(transaction_.transactional_id());
  request.set_transaction_timeout_ms(static_cast<int32_t>(
      std::clamp<int64_t>(absl::ToInt64Milliseconds(timeout_), 1, INT32_MAX)));
  ASSIGN_OR_RETURN(const v1::InitProducerResponse response,
                   admin_.InitProducer(request));
  transaction_.set_producer_id(response.producer_id());
  transaction_.set_producer_epoch(response.producer_epoch());
  return absl::OkStatus();
}

ProducerIdentity TransactionSession::identity() const {
  return {ProducerId(transaction_.producer_id()),
          ProducerEpoch(static_cast<int16_t>(transaction_.producer_epoch()))};
}

absl::Status TransactionSession::CheckSending() const {
  if (!in_doubt_) return absl::OkStatus();
  return MakeError(ErrorCode::kInvalidTransactionState,
                   "the outcome of the last transaction is not known",
                   "repeat the call of Commit or Abort that has failed");
}

absl::Status TransactionSession::AddOffsets(v1::AddOffsetsRequest offsets) {
  RETURN_IF_ERROR(CheckSending());
  if (offsets.offsets().empty()) return absl::OkStatus();
  *offsets.mutable_transaction() = transaction_;
  has_offsets_ = true;
  const absl::Status status = admin_.AddOffsets(offsets).status();
  failure_.Update(status);
  return status;
}

absl::Status TransactionSession::End(bool commit, bool await_visible) {
  v1::EndTransactionRequest request;
  *request.mutable_transaction() = transaction_;
  request.set_commit(commit);
  request.set_await_visible(await_visible);
  const absl::StatusOr<v1::EndTransactionResponse> response =
      admin_.EndTransaction(request);
  if ((!response.ok() && IsRetriable(CodeOf(response.status()))) ||
      (in_doubt_ && IsAccessRefusal(response.status()))) {
    in_doubt_ = true;
    return MakeError(
        ErrorCode::kRequestTimedOut,
        absl::StrCat("the outcome of the transaction is not known: ",
                     response.status().message()),
        "repeat the call");
  }
  RETURN_IF_ERROR(response.status());
  transaction_.set_producer_id(response->producer_id());
  transaction_.set_producer_epoch(response->producer_epoch());
  has_offsets_ = in_doubt_ = false;
  failure_ = absl::OkStatus();
  return absl::OkStatus();
}

absl::Status TransactionSession::Commit(bool await_visible) {
  if (failure_.ok()) {
    const absl::Status status = End(/*commit=*/true, await_visible);
    if (CodeOf(status) != ErrorCode::kTransactionAborted) return status;
    failure_ = status;
  }
  const absl::Status cause = failure_;
  RETURN_IF_ERROR(Abort());
  if (CodeOf(cause) == ErrorCode::kTransactionAborted) return cause;
  return MakeError(
      ErrorCode::kTransactionAborted,
      absl::StrCat("the transaction is aborted: ", cause.message()),
      IsRetriable(CodeOf(cause)) || HintOf(cause).empty()
          ? "send its records again in the next one"
          : HintOf(cause));
}

absl::Status TransactionSession::Abort() {
  return End(/*commit=*/false, /*await_visible=*/false);
}

}  // namespace barnabas::client
