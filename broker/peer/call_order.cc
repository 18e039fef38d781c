#include "broker/peer/call_order.h"

#include "proto/types/error.h"
#include "proto/types/split_mix.h"

namespace barnabas::broker {
namespace {

constexpr int kCallCounterBits = 44;

}  // namespace

uint64_t FirstCallNumber(BrokerId sender, absl::Time start) {
  // The counter begins in the lower half of its range, so it never overflows.
  return (static_cast<uint64_t>(sender.value()) << kCallCounterBits) |
         (SplitMix64(absl::ToUnixNanos(start)) >> (64 - kCallCounterBits + 1));
}

absl::Status CallOrder::Admit(const transaction::Call& call,
                              absl::Duration now) {
  const uint64_t sender = call.number() >> kCallCounterBits;
  // A call that is sent only once has no other attempt.
  if (sender == 0 || call.subject().once()) return absl::OkStatus();
  Latest& latest = latest_[sender];
  if (call.number() < latest.number &&
      latest.number - call.number() <= kDistanceMax &&
      now - latest.at < kMemory)
    return MakeError(ErrorCode::kRequestTimedOut,
                     "a call between two brokers has arrived too late",
                     "check the network between their peer listeners");
  latest = {call.number(), now};
  return absl::OkStatus();
}

}  // namespace barnabas::broker
