// RequestCharge: what one Kafka request uses of its caller's quotas.
//
// A request is charged when it arrives, and begins when the earlier debt of its
// entity is paid. So requests begin in the order of their charges, and a client
// gains nothing from ignoring `throttle_time_ms` or from a new connection.
#ifndef BARNABAS_BROKER_KAFKA_REQUEST_CHARGE_H_
#define BARNABAS_BROKER_KAFKA_REQUEST_CHARGE_H_

#include <cstdint>
#include <memory>

#include "absl/time/time.h"
#include "broker/kafka/call.h"
#include "broker/requests/broker_context.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

class RequestCharge {
 public:
  // Charges the request. `bytes` is its size.
  RequestCharge(const BrokerContext* context,
                std::shared_ptr<const access::Caller> caller, QuotaUse use,
                int64_t bytes);

  // Zero if the request may begin. Otherwise ask again after this time.
  absl::Duration Wait() const;
  // For a request that never begins.
  void Refund() const;

  const std::shared_ptr<const access::Caller>& caller() const {
    return caller_;
  }
  QuotaUse use() const { return use_; }

 private:
  const BrokerContext* const context_;
  const std::shared_ptr<const access::Caller> caller_;
  const QuotaUse use_;
  const int64_t bytes_;

  // In monotonic time. Zero if there was no debt.
  absl::Duration latest_begin_;
};

// The time until the caller has no debt in the quotas of such a request.
absl::Duration DebtOf(const BrokerContext& context,
                      const access::Caller& caller, QuotaUse use);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_REQUEST_CHARGE_H_
