// What the admin handlers share for the items of a request: their names, their
// time limit and their errors.
#ifndef BARNABAS_BROKER_KAFKA_API_ADMIN_ITEMS_H_
#define BARNABAS_BROKER_KAFKA_API_ADMIN_ITEMS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "broker/kafka/call.h"
#include "broker/kafka/errors.h"
#include "proto/kafka/error_code.h"
#include "proto/types/ids.h"
#include "proto/types/limits.h"

namespace barnabas::broker {

// How long an admin request may take. Some clients send 0 by default, and
// AlterConfigs has no timeout. These get a little less than the 30 s after
// which most clients give up a request.
absl::Duration AdminTimeoutOf(int32_t timeout_ms);

// Returns UNKNOWN_TOPIC if no topic can have this name. A name that passes may
// be stored in a protobuf message.
absl::Status CheckTopicMayExist(const std::string& name);

std::vector<int32_t> NumbersOfBrokers(const std::vector<BrokerId>& brokers);

// The error of an item that occurs more than once in its request.
absl::Status RepeatedItemError();

// Keeps only the first of the items with the same key. Returns for each
// remaining item whether it had repetitions.
template <typename Item, typename KeyOf>
std::vector<bool> RemoveRepeatedItems(std::vector<Item>& items, KeyOf key_of) {
  std::map<decltype(key_of(items[0])), size_t> positions;
  std::vector<Item> kept;
  std::vector<bool> repeated;
  for (Item& item : items) {
    const auto [found, is_new] = positions.emplace(key_of(item), kept.size());
    if (is_new) {
      kept.push_back(std::move(item));
      repeated.push_back(false);
    } else {
      repeated[found->second] = true;
    }
  }
  items = std::move(kept);
  return repeated;
}

// Sets error_code and error_message in the entries of one response. Only the
// first kItemsPerCallMax errors get a message, so that a small request cannot
// cause a response of hundreds of megabytes.
class ItemErrors {
 public:
  // `call` outlives this object.
  explicit ItemErrors(const KafkaCall* call) : call_(call) {}

  template <typename Entry>
  void Set(const absl::Status& status, Entry& entry) {
    Set(call_->ErrorOf(status), status, entry);
  }
  // The same with a code that the caller has chosen and counted.
  template <typename Entry>
  void Set(kafka::Error code, const absl::Status& status, Entry& entry) {
    entry.error_code = code;
    entry.error_message.reset();
    if (status.ok() || messages_ == kItemsPerCallMax) return;
    ++messages_;
    entry.error_message = KafkaMessageOf(status);
  }

 private:
  const KafkaCall* const call_;
  int32_t messages_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_API_ADMIN_ITEMS_H_
