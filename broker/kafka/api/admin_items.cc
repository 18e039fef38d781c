#include "broker/kafka/api/admin_items.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "metadata/view/topic_ref.h"
#include "proto/types/error.h"

namespace barnabas::broker {

absl::Duration AdminTimeoutOf(int32_t timeout_ms) {
  if (timeout_ms <= 0) return absl::Seconds(25);
  // The broker continues to work for a client that has disconnected.
  return std::min(absl::Milliseconds(timeout_ms), absl::Minutes(2));
}

absl::Status CheckTopicMayExist(const std::string& name) {
  const absl::Status syntax = view::CheckTopicSyntax(name);
  if (syntax.ok()) return syntax;
  return MakeError(ErrorCode::kUnknownTopic,
                   absl::StrCat("no such topic exists: ", syntax.message()),
                   "barnabas topic list");
}

std::vector<int32_t> NumbersOfBrokers(const std::vector<BrokerId>& brokers) {
  std::vector<int32_t> numbers;
  numbers.reserve(brokers.size());
  for (const BrokerId broker : brokers) numbers.push_back(broker.value());
  return numbers;
}

absl::Status RepeatedItemError() {
  return MakeError(ErrorCode::kInvalidRequest,
                   "the request names it more than once", "name it once");
}

}  // namespace barnabas::broker
