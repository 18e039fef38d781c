// TransactionCalls: takes a call to the coordinator of its transaction, or to a
// participant, on this broker or another one. broker/coordinator implements it.
#ifndef BARNABAS_BROKER_PARTITION_TRANSACTION_CALLS_H_
#define BARNABAS_BROKER_PARTITION_TRANSACTION_CALLS_H_

#include <functional>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/transaction/transaction_records.h"

namespace barnabas::broker {

using TransactionDone =
    std::function<void(absl::StatusOr<transaction::Answer>)>;

class TransactionCalls {
 public:
  virtual ~TransactionCalls() = default;

  // Repeats the call while its receiver moves or is busy, for up to `timeout`.
  // REQUEST_TIMED_OUT if it may have taken effect. Thread-safe. `done` runs
  // once on the coordinator's loop, unless that has stopped.
  // Probes and `compare` end with their first error.
  virtual void Call(transaction::Call call, absl::Duration timeout,
                    TransactionDone done) = 0;
  // How often a participant asks the coordinator about an open transaction.
  virtual absl::Duration inquiry_interval() const = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_TRANSACTION_CALLS_H_
