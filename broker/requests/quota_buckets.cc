#include "broker/requests/quota_buckets.h"

#include <algorithm>
#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "broker/requests/broker_context.h"
#include "proto/types/error.h"

namespace barnabas::broker {

double QuotaBuckets::Bucket::BalanceAt(absl::Duration now) const {
  return std::min(
      rate, balance + rate * std::max(0.0, absl::ToDoubleSeconds(now - at)));
}

Allowance QuotaBuckets::Charge(const access::AppliedQuota& quota,
                               int64_t amount, absl::Duration now,
                               absl::Duration wait_max) {
  const double rate = std::min(quota.per_second, 1e15);
  absl::MutexLock lock(&mutex_);
  if (buckets_.size() >= kBucketsMax && now >= next_sweep_) {
    next_sweep_ = now + absl::Seconds(1);
    std::erase_if(buckets_, [now](const auto& entry) {
      return entry.second.BalanceAt(now) >= entry.second.rate;
    });
  }
  const access::QuotaKey shared{.kind = quota.bucket.kind};
  const bool fits =
      buckets_.size() < kBucketsMax || buckets_.contains(quota.bucket);
  Bucket& bucket =
      buckets_
          .try_emplace(fits ? quota.bucket : shared, Bucket{rate, rate, now})
          .first->second;
  bucket = {rate, std::min(rate, bucket.BalanceAt(now)),
            std::max(now, bucket.at)};
  const auto wait = [&] {
    return absl::Seconds(std::max(0.0, -bucket.balance) / rate);
  };
  const Allowance before{static_cast<int64_t>(std::max(1.0, bucket.balance)),
                         wait(), static_cast<int64_t>(rate)};
  if (before.wait > wait_max) return before;
  bucket.balance -= static_cast<double>(amount);
  if (amount > 0)
    throttled_[static_cast<size_t>(shared.kind)] += wait() - before.wait;
  return before;
}

absl::Duration QuotaBuckets::throttled(access::QuotaKind kind) const {
  absl::MutexLock lock(&mutex_);
  return throttled_[static_cast<size_t>(kind)];
}

Allowance AllowanceOf(const BrokerContext& context,
                      const access::Caller& caller, access::QuotaKind kind) {
  const auto quota =
      access::FindQuota(context.table->image().rules(), caller, kind);
  if (!quota.has_value()) return {};
  return context.quotas->Charge(*quota, 0, context.clock->Monotonic());
}

absl::Duration Charge(const BrokerContext& context,
                      const access::Caller& caller, access::QuotaKind kind,
                      int64_t amount) {
  return *TryCharge(context, caller, kind, amount, absl::InfiniteDuration());
}

absl::StatusOr<absl::Duration> TryCharge(const BrokerContext& context,
                                         const access::Caller& caller,
                                         access::QuotaKind kind, int64_t amount,
                                         absl::Duration wait_max) {
  const auto quota =
      access::FindQuota(context.table->image().rules(), caller, kind);
  if (!quota.has_value()) return absl::ZeroDuration();
  const absl::Duration wait =
      context.quotas
          ->Charge(*quota, amount, context.clock->Monotonic(), wait_max)
          .wait;
  if (wait <= wait_max) return wait;
  const int64_t wait_ms = absl::ToInt64Milliseconds(wait);
  return WithRetryAfter(
      MakeError(ErrorCode::kQuotaExceeded,
                absl::StrCat(caller.principal, " is above the quota ",
                             access::KeyOf(kind), " of ",
                             access::EntityTextOf(quota->bucket), " on broker ",
                             context.self.value()),
                absl::StrCat("try again in ", wait_ms,
                             " ms, or see `barnabas quota list`")),
      wait_ms);
}

}  // namespace barnabas::broker
