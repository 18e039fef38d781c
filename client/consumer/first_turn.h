// FirstTurn: chooses the partition whose records a consumer returns first.
//
// It is the first one of an order that has records. Records that have arrived
// wait at most kPatience for those of an earlier partition. They also wait for
// held partitions, because a group would count the later commit of such a start
// as a turn. Pure logic.
#ifndef BARNABAS_CLIENT_CONSUMER_FIRST_TURN_H_
#define BARNABAS_CLIENT_CONSUMER_FIRST_TURN_H_

#include <deque>
#include <optional>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "client/consumer/consumer_options.h"

namespace barnabas::client {

class FirstTurn {
 public:
  static constexpr absl::Duration kPatience = absl::Milliseconds(500);

  enum class Records { kNone, kExpected, kHeld, kReady };
  struct Choice {
    // No records may be returned yet.
    bool waits = false;
    // The wait has just begun; call again after kPatience.
    bool needs_timer = false;
    // Set at most once.
    std::optional<ConsumerPartition> partition = std::nullopt;
  };

  explicit FirstTurn(std::deque<ConsumerPartition> order = {})
      : order_(std::move(order)) {}

  Choice Choose(absl::FunctionRef<Records(const ConsumerPartition&)> records_of,
                absl::Duration now);

 private:
  // Empty after the choice.
  std::deque<ConsumerPartition> order_;
  std::optional<absl::Duration> until_;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_CONSUMER_FIRST_TURN_H_
