// Charges the bytes of a Write to its caller's quota before the transaction
// begins, and waits for that quota.
//
// A transaction that waited between its batches would block readers and reach
// its timeout. The write always waits for earlier debt. It waits for its own
// bytes as long as it has time, and leaves the rest as debt. A write of any
// size thus commits, and the rate still holds.
#ifndef BARNABAS_BROKER_ROUTING_WRITE_CHARGE_H_
#define BARNABAS_BROKER_ROUTING_WRITE_CHARGE_H_

#include <cstdint>
#include <functional>
#include <map>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/transaction_state.pb.h"
#include "broker/routing/result_callback.h"
#include "broker/routing/routing_context.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

// The longest wait of a write for its own bytes.
inline constexpr absl::Duration kOwnDebtPatience = absl::Seconds(30);

using BytesByBroker = std::map<BrokerId, int64_t>;
// Called on any thread, several times a second while a write waits for a quota.
// It returns false if the client has gone.
using KeepWaiting = std::function<bool()>;

// Charges each leader. This broker takes the share of one that does not answer,
// such as an earlier version. `done` runs once on a reading loop, and gets what
// was charged. After an error nothing is charged. QUOTA_EXCEEDED if the earlier
// debt lasts longer than `patience`.
void ChargeWrite(const RoutingContext* context, const access::Caller& caller,
                 BytesByBroker bytes, absl::Duration patience,
                 KeepWaiting keep_waiting, ResultCallback<BytesByBroker> done);
// Takes the charge back, as far as the brokers can be reached.
void RefundWrite(const RoutingContext& context, const access::Caller& caller,
                 const BytesByBroker& charged);
// Answers TransactionPeer.Charge.
absl::StatusOr<internal::v1::ChargeResponse> ServeCharge(
    const BrokerContext& context, const internal::v1::ChargeRequest& request);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_WRITE_CHARGE_H_
