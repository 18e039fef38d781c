// The records of __transaction_state, and the messages that the coordinator
// uses.
//
// A key begins with its type, a big-endian i16 that Kafka's tools skip. The
// values are messages of transaction_state.proto.
//
//   type   rest of the key                  value
//   10000  the id                           TransactionalIdValue
//   10001  u8 slot, then the id             TransactionValue
//   10002  nothing                          ProducerSerialValue
//   10003  a Participant with a partition   MarkedEnd
//
// The keys of transactions are used again, so that tombstones do not grow with
// the rate of transactions. The slot is the number mod 4. From level 11 on it
// is the next free slot if that one is in use.
#ifndef BARNABAS_BROKER_TRANSACTION_TRANSACTION_RECORDS_H_
#define BARNABAS_BROKER_TRANSACTION_TRANSACTION_RECORDS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "barnabas/internal/v1/transaction_state.pb.h"
#include "proto/types/error.h"
#include "proto/types/topic_partition.h"
#include "proto/types/transactions.h"

namespace barnabas::transaction {

using Call = internal::v1::TransactionCall;
using Answer = internal::v1::TransactionAnswer;
using internal::v1::Incarnation;

std::string IdKey(std::string_view id);
inline constexpr int32_t kTransactionSlots = 256;
std::string TransactionKey(std::string_view id, int32_t slot);
// The bytes with which all keys of transactions begin.
std::string TransactionKeyPrefix();
std::string SerialKey();
std::string MarkedEndKeyPrefix();
std::string_view IdInKey(std::string_view key);

// INVALID_REQUEST unless the id has 1 to 255 bytes of UTF-8.
absl::Status CheckTransactionalId(std::string_view id);
// INVALID_REQUEST if it is one of the ids of brokers.
absl::Status CheckNotReserved(std::string_view id);

inline Incarnation IncarnationOf(int64_t producer_id, int32_t epoch) {
  Incarnation producer;
  producer.set_producer_id(producer_id);
  producer.set_epoch(epoch);
  return producer;
}
inline bool IsSame(const Incarnation& a, const Incarnation& b) {
  return a.producer_id() == b.producer_id() && a.epoch() == b.epoch();
}

// See MarkCall.
inline bool IsProbe(const Call& call) {
  return call.mark().number() == kNoTransaction.value();
}

// CORRUPT_RECORD if the bytes are malformed.
template <typename Value>
absl::StatusOr<Value> Parse(std::string_view bytes) {
  Value value;
  if (value.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return value;
  return MakeError(
      ErrorCode::kCorruptRecord,
      absl::StrCat("a record of ", kTransactionsTopic, " is malformed"),
      "barnabas partition verify");
}

// A group if `group` is not empty, and otherwise a partition.
struct Participant {
  TopicPartition partition = {};
  std::string group = {};

  static Participant From(const internal::v1::Participant& message);
  internal::v1::Participant ToMessage() const;

  bool operator<(const Participant& other) const {
    return partition == other.partition ? group < other.group
                                        : partition < other.partition;
  }
};

}  // namespace barnabas::transaction

#endif  // BARNABAS_BROKER_TRANSACTION_TRANSACTION_RECORDS_H_
