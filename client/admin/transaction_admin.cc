#include "client/admin/transaction_admin.h"

#include <memory>

#include "absl/strings/str_cat.h"
#include "barnabas/v1/producer.grpc.pb.h"
#include "barnabas/v1/transactions.grpc.pb.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::client {
namespace {

template <typename Service, typename Request, typename Response>
absl::StatusOr<Response> CallRepeatedly(
    NodeCaller& caller,
    grpc::Status (Service::*method)(grpc::ClientContext*, const Request&,
                                    Response*),
    const Request& request, CallKind kind = CallKind::kRead) {
  Response response;
  bool in_doubt = false;
  // These writes are safe to repeat, so they are retried like reads.
  const absl::Status status = caller.CallAndReport(
      CallKind::kRead, request,
      [&](const std::shared_ptr<grpc::Channel>& channel,
          grpc::ClientContext* context) {
        Service stub(channel);
        grpc::Status result = (stub.*method)(context, request, &response);
        in_doubt = in_doubt || MayHaveTakenEffect(result);
        return result;
      },
      &response);
  if (kind == CallKind::kWrite && in_doubt && IsAccessRefusal(status)) {
    return MakeError(
        ErrorCode::kRequestTimedOut,
        absl::StrCat(
            status.message(),
            "; an earlier attempt got no answer, so it may have taken effect"),
        HintOf(status));
  }
  RETURN_IF_ERROR(status);
  return response;
}

}  // namespace

TransactionAdmin::TransactionAdmin(const ClientOptions& options)
    : caller_(options, BootstrapOf(options)) {}

absl::StatusOr<v1::InitProducerResponse> TransactionAdmin::InitProducer(
    const v1::InitProducerRequest& request) {
  return CallRepeatedly(caller_, &v1::Producer::Stub::InitProducer, request);
}

absl::StatusOr<v1::ListProducersResponse> TransactionAdmin::ListProducers(
    const v1::ListProducersRequest& request) {
  return CallRepeatedly(caller_, &v1::Producer::Stub::ListProducers, request);
}

absl::StatusOr<v1::AddOffsetsResponse> TransactionAdmin::AddOffsets(
    const v1::AddOffsetsRequest& request) {
  return CallRepeatedly(caller_, &v1::Transactions::Stub::AddOffsets, request,
                        CallKind::kWrite);
}

absl::StatusOr<v1::EndTransactionResponse> TransactionAdmin::EndTransaction(
    const v1::EndTransactionRequest& request) {
  return CallRepeatedly(caller_, &v1::Transactions::Stub::EndTransaction,
                        request, CallKind::kWrite);
}

absl::StatusOr<v1::ListTransactionsResponse> TransactionAdmin::ListTransactions(
    const v1::ListTransactionsRequest& request) {
  return CallRepeatedly(caller_, &v1::Transactions::Stub::ListTransactions,
                        request);
}

absl::StatusOr<v1::DescribeTransactionResponse>
TransactionAdmin::DescribeTransaction(
    const v1::DescribeTransactionRequest& request) {
  return CallRepeatedly(caller_, &v1::Transactions::Stub::DescribeTransaction,
                        request);
}

absl::StatusOr<v1::AbortTransactionResponse> TransactionAdmin::AbortTransaction(
    const v1::AbortTransactionRequest& request) {
  return CallRepeatedly(caller_, &v1::Transactions::Stub::AbortTransaction,
                        request, CallKind::kWrite);
}

}  // namespace barnabas::client
