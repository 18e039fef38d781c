#include "broker/transaction/transaction_records.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "proto/kafka/wire.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/text.h"

namespace barnabas::transaction {
namespace {

constexpr int16_t kIdType = 10000;
constexpr int16_t kTransactionType = 10001;
constexpr int16_t kSerialType = 10002;
constexpr int16_t kMarkedEndType = 10003;

std::string KeyOfType(int16_t type) {
  kafka::Writer key;
  key.Int(type);
  return key.Take();
}

}  // namespace

std::string IdKey(std::string_view id) { return KeyOfType(kIdType).append(id); }

std::string TransactionKey(std::string_view id, int32_t slot) {
  return (TransactionKeyPrefix() + static_cast<char>(slot)).append(id);
}

std::string TransactionKeyPrefix() { return KeyOfType(kTransactionType); }

std::string SerialKey() { return KeyOfType(kSerialType); }

std::string MarkedEndKeyPrefix() { return KeyOfType(kMarkedEndType); }

std::string_view IdInKey(std::string_view key) {
  return key.substr(std::min<size_t>(
      key.size(), key.starts_with(TransactionKeyPrefix()) ? 3 : 2));
}

absl::Status CheckTransactionalId(std::string_view id) {
  if (!id.empty() && id.size() <= kTransactionalIdBytesMax && IsUtf8(id))
    return absl::OkStatus();
  return MakeError(ErrorCode::kInvalidRequest,
                   absl::StrCat("the transactional id has ", id.size(),
                                " bytes; it must be UTF-8 text of 1 to ",
                                kTransactionalIdBytesMax, " bytes"),
                   "choose another id");
}

absl::Status CheckNotReserved(std::string_view id) {
  if (!id.starts_with(kRelayIdPrefix)) return absl::OkStatus();
  return MakeError(ErrorCode::kInvalidRequest,
                   absl::StrCat("transactional ids that begin with ",
                                kRelayIdPrefix, " belong to brokers"),
                   "choose another id");
}

Participant Participant::From(const internal::v1::Participant& message) {
  if (!message.group().empty()) return {.group = message.group()};
  return {{Uuid::Parse(message.topic_id()).value_or(Uuid()),
           PartitionIndex(message.partition())}};
}

internal::v1::Participant Participant::ToMessage() const {
  internal::v1::Participant message;
  if (group.empty()) {
    message.set_topic_id(partition.topic.ToString());
    message.set_partition(partition.partition.value());
  }
  message.set_group(group);
  return message;
}

}  // namespace barnabas::transaction
