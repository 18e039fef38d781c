// TransactionWriter: carries out Transactions.Write, for a client without a
// library.
//
// A write takes three replicated steps. The first gives the id a new epoch,
// which aborts an earlier attempt, and registers all participants. The second
// stores the batches and the offsets side by side, and the third the decision.
// A wait for a quota comes before these steps (write_charge.h).
// Writes without an id use the ids `__relay-<broker>-<slot>`. Thread-safe.
#ifndef BARNABAS_BROKER_ROUTING_TRANSACTION_WRITER_H_
#define BARNABAS_BROKER_ROUTING_TRANSACTION_WRITER_H_

#include <cstdint>
#include <deque>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/v1/transactions.pb.h"
#include "broker/routing/result_callback.h"
#include "broker/routing/routing_context.h"
#include "broker/routing/write_charge.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

class TransactionWriter {
 public:
  // The timeout of its transactions.
  static constexpr absl::Duration kTimeout = absl::Seconds(10);
  // Writes without an id that run at the same time.
  static constexpr int32_t kSlotsMax = 4096;

  // `done` runs once, on any thread. `request` is encoded within this call, and
  // is not used afterwards. `deadline` includes the wait for a quota.
  void Write(const RoutingContext* context, const access::Caller& caller,
             const v1::WriteRequest& request, absl::Duration deadline,
             KeepWaiting keep_waiting, ResultCallback<v1::WriteResponse> done);

 private:
  class Running;

  // Prefers a slot whose id has a coordinator.
  absl::StatusOr<int32_t> TakeSlot(const RoutingContext& context);
  void ReturnSlot(int32_t slot, bool usable);

  // No other lock is taken while this one is held.
  absl::Mutex mutex_;
  // A slot is used again as late as possible, when its markers are stored.
  std::deque<int32_t> free_slots_ ABSL_GUARDED_BY(mutex_);
  // Their ids could not begin a transaction. They are used if no other is left.
  std::deque<int32_t> failed_slots_ ABSL_GUARDED_BY(mutex_);
  int32_t slots_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_TRANSACTION_WRITER_H_
