// TransactionAdmin: blocking calls about transactions.
//
// Any broker answers them; transactions.proto describes each call. All methods
// are thread-safe. They repeat the call on other brokers, and end within
// ClientOptions::request_timeout.
#ifndef BARNABAS_CLIENT_ADMIN_TRANSACTION_ADMIN_H_
#define BARNABAS_CLIENT_ADMIN_TRANSACTION_ADMIN_H_

#include "absl/status/statusor.h"
#include "barnabas/v1/transactions.pb.h"
#include "client/admin/node_caller.h"
#include "client/client_options.h"

namespace barnabas::client {

class TransactionAdmin {
 public:
  // Makes no connection yet.
  explicit TransactionAdmin(const ClientOptions& options);

  absl::StatusOr<v1::InitProducerResponse> InitProducer(
      const v1::InitProducerRequest& request);
  absl::StatusOr<v1::ListProducersResponse> ListProducers(
      const v1::ListProducersRequest& request);
  absl::StatusOr<v1::AddOffsetsResponse> AddOffsets(
      const v1::AddOffsetsRequest& request);
  absl::StatusOr<v1::EndTransactionResponse> EndTransaction(
      const v1::EndTransactionRequest& request);
  absl::StatusOr<v1::ListTransactionsResponse> ListTransactions(
      const v1::ListTransactionsRequest& request);
  absl::StatusOr<v1::DescribeTransactionResponse> DescribeTransaction(
      const v1::DescribeTransactionRequest& request);
  absl::StatusOr<v1::AbortTransactionResponse> AbortTransaction(
      const v1::AbortTransactionRequest& request);

 private:
  NodeCaller caller_;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_ADMIN_TRANSACTION_ADMIN_H_
