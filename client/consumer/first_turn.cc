#include "client/consumer/first_turn.h"

namespace barnabas::client {

FirstTurn::Choice FirstTurn::Choose(
    absl::FunctionRef<Records(const ConsumerPartition&)> records_of,
    absl::Duration now) {
  std::optional<ConsumerPartition> ready;
  bool awaits = false;
  for (const ConsumerPartition& partition : order_) {
    const Records records = records_of(partition);
    awaits |= records == Records::kHeld;
    if (ready.has_value()) continue;
    awaits |= records == Records::kExpected;
    if (records == Records::kReady) ready = partition;
  }
  if (awaits && !ready.has_value()) return {};
  if (awaits && !until_.has_value()) {
    until_ = now + kPatience;
    return {.waits = true, .needs_timer = true};
  }
  if (awaits && now < *until_) return {.waits = true};
  order_.clear();
  return {.partition = std::move(ready)};
}

}  // namespace barnabas::client
