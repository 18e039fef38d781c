// The handlers of the requests about transactions. call.h describes their
// contract.
#ifndef BARNABAS_BROKER_KAFKA_API_TRANSACTION_APIS_H_
#define BARNABAS_BROKER_KAFKA_API_TRANSACTION_APIS_H_

#include <cstdint>
#include <string>

#include "broker/kafka/call.h"
#include "broker/partition/transaction_calls.h"
#include "proto/kafka/transaction_messages.h"

namespace barnabas::broker {

// Passes `request` to the coordinator on this broker. `done` runs on its loop,
// unless that is overloaded.
void CallTransactionCoordinator(const KafkaCallPtr& call,
                                transaction::Call request,
                                const TransactionDone& done);

// A call of a producer. `old_client` says that it keeps its epoch for many
// transactions.
transaction::Call ProducerCall(const KafkaCall& call, const std::string& id,
                               int64_t producer_id, int16_t epoch,
                               bool old_client);

void ServeAddPartitionsToTxn(const KafkaCallPtr& call,
                             const kafka::AddPartitionsToTxnRequest& request);
void ServeAddOffsetsToTxn(const KafkaCallPtr& call,
                          const kafka::AddOffsetsToTxnRequest& request);
void ServeEndTxn(const KafkaCallPtr& call, const kafka::EndTxnRequest& request);
void ServeTxnOffsetCommit(const KafkaCallPtr& call,
                          const kafka::TxnOffsetCommitRequest& request);
void ServeWriteTxnMarkers(const KafkaCallPtr& call,
                          const kafka::WriteTxnMarkersRequest& request);
void ServeDescribeProducers(const KafkaCallPtr& call,
                            const kafka::DescribeProducersRequest& request);
void ServeDescribeTransactions(
    const KafkaCallPtr& call,
    const kafka::DescribeTransactionsRequest& request);
void ServeListTransactions(const KafkaCallPtr& call,
                           const kafka::ListTransactionsRequest& request);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_API_TRANSACTION_APIS_H_
