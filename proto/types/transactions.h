// The ids and numbers of transactions, and the isolation of readers.
//
// The id of a transactional producer is 2^52 + 64 n + p, where p is its
// coordinator's partition of __transaction_state. A log alone thus names the
// coordinator, and the id is exact as a JSON number.
#ifndef BARNABAS_PROTO_TYPES_TRANSACTIONS_H_
#define BARNABAS_PROTO_TYPES_TRANSACTIONS_H_

#include <cstdint>

#include "proto/types/ids.h"
#include "proto/types/strong_int.h"

namespace barnabas {

inline constexpr char kTransactionsTopic[] = "__transaction_state";
inline constexpr int32_t kTransactionPartitions = 50;
// The transactional ids that brokers use for Write and Process begin with it.
inline constexpr char kRelayIdPrefix[] = "__relay-";

inline constexpr int64_t kTransactionalProducersBegin = int64_t{1} << 52;
inline constexpr int64_t kProducerSerialsMax =
    kTransactionalProducersBegin / 64;

constexpr bool IsTransactionalProducer(ProducerId id) {
  return id.value() >> 52 == 1;
}

constexpr ProducerId TransactionalProducerId(int64_t serial,
                                             PartitionIndex coordinator) {
  return ProducerId(kTransactionalProducersBegin + serial * 64 +
                    coordinator.value());
}

constexpr PartitionIndex CoordinatorOfProducer(ProducerId id) {
  return PartitionIndex(static_cast<int32_t>(id.value() % 64));
}

// Counts the transactions of a transactional id. 0 follows 2^31 - 1.
using TransactionNumber = StrongInt<struct TransactionNumberTag, int32_t>;
inline constexpr TransactionNumber kNoTransaction{-1};

constexpr TransactionNumber NextNumber(TransactionNumber number) {
  return TransactionNumber(number.value() == INT32_MAX ? 0
                                                       : number.value() + 1);
}

// Half of all numbers count as later ones. All are later than kNoTransaction.
constexpr bool IsLater(TransactionNumber number, TransactionNumber than) {
  if (number == kNoTransaction || than == kNoTransaction)
    return number != kNoTransaction;
  const int32_t ahead = (number.value() - than.value()) & INT32_MAX;
  return ahead > 0 && ahead < 1 << 30;
}

enum class Isolation {
  // Up to the last stable offset, without the records of aborted transactions.
  kCommitted,
  // All records up to the high watermark.
  kUncommitted,
};

}  // namespace barnabas

#endif  // BARNABAS_PROTO_TYPES_TRANSACTIONS_H_
