#include "storage/log/producer_budget.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"

namespace barnabas::log {
namespace {

bool TryAdmit(ProducerUse& use, int64_t limit, int64_t window_ms,
              int64_t now_ms) {
  const int64_t slowed = std::max<int64_t>(limit / 10, 1);
  if (use.producers < limit - slowed) return true;
  if (use.producers >= limit) return false;
  // The admissions of this time may come at once.
  constexpr int64_t kBurstUs = 1'000'000;
  const int64_t now_us = now_ms * 1000;
  int64_t used_us = use.used_until_us;
  return used_us <= now_us &&
         use.used_until_us.compare_exchange_strong(
             used_us,
             std::max(used_us, now_us - kBurstUs) + window_ms * 1000 / slowed);
}

}  // namespace

void ProducerBudget::SetProducers(int64_t count) {
  if (count != own_.producers)
    broker_->producers += count - own_.producers.exchange(count);
}

int64_t ProducerBudget::Surplus(const LogConfig& config) const {
  const int64_t of_broker =
      broker_->producers - config.producer_bytes_max / kProducerBytes * 3 / 4;
  // Idle producers leave a part of the reserve free, because the reserves of
  // all logs together may exceed the limit.
  return std::max(own_.producers - kProducersPerPartitionMax * 3 / 4,
                  std::min(of_broker, own_.producers - kReservedProducers / 2));
}

absl::Status ProducerBudget::Admit(const LogConfig& config, int64_t now_ms) {
  if (own_.producers < kReservedProducers) return absl::OkStatus();
  if (!TryAdmit(own_, kProducersPerPartitionMax, config.producer_retry_ms,
                now_ms)) {
    return MakeError(
        ErrorCode::kOverloaded,
        absl::StrCat("new producers must wait, because the partition has ",
                     own_.producers.load(),
                     " that may still retry; the limit is ",
                     kProducersPerPartitionMax),
        "try again; use each producer for longer, or lower "
        "producer.retry.window.ms");
  }
  if (TryAdmit(*broker_, config.producer_bytes_max / kProducerBytes,
               config.producer_retry_ms, now_ms))
    return absl::OkStatus();
  return MakeError(
      ErrorCode::kOverloaded,
      absl::StrCat("new producers must wait, because the others use ",
                   broker_->producers * kProducerBytes,
                   " bytes of this broker; the limit is ",
                   config.producer_bytes_max),
      "try again; use each producer for longer, or raise "
      "producer.state.max.bytes");
}

}  // namespace barnabas::log
