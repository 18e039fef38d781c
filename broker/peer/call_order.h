// CallOrder: refuses a call that a later call of the same broker has overtaken.
//
// A router repeats a call on a detour or a new connection while its first
// attempt may still wait in the network. If that attempt ran afterwards, it
// could for example reset a queue again, and discard the newer jobs.
//
// The number of a call shows its order. Its highest 20 bits are the id of the
// sender, and the other bits count from a value that each process chooses.
// Brokers of earlier versions send no id, so their calls are never refused.
#ifndef BARNABAS_BROKER_PEER_CALL_ORDER_H_
#define BARNABAS_BROKER_PEER_CALL_ORDER_H_

#include <cstdint>
#include <map>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "broker/partition/transaction_calls.h"

namespace barnabas::broker {

// Returns the number from which a process that has started at `start` counts.
uint64_t FirstCallNumber(BrokerId sender, absl::Time start);

class CallOrder {
 public:
  // A call that is further behind comes from another process of its broker.
  static constexpr uint64_t kDistanceMax = uint64_t{1} << 24;
  // This limits the stall of a new process whose numbers are just below those
  // of its predecessor. No connection delays a call for so long.
  static constexpr absl::Duration kMemory = absl::Minutes(5);

  // Returns REQUEST_TIMED_OUT for an overtaken call, so that a sender that
  // still waits repeats it. `now` is monotonic.
  absl::Status Admit(const transaction::Call& call, absl::Duration now);

 private:
  struct Latest {
    uint64_t number = 0;
    absl::Duration at;
  };

  // The key is the id of the sender.
  std::map<uint64_t, Latest> latest_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PEER_CALL_ORDER_H_
