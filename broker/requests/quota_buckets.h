// QuotaBuckets: the token buckets of a broker's quotas.
//
// All protocols and connections of an entity share one bucket. It holds one
// second of the quota, and may go into debt. Thread-safe.
#ifndef BARNABAS_BROKER_REQUESTS_QUOTA_BUCKETS_H_
#define BARNABAS_BROKER_REQUESTS_QUOTA_BUCKETS_H_

#include <array>
#include <cstdint>
#include <map>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "metadata/access/rules.h"

namespace barnabas::broker {

struct BrokerContext;

struct Allowance {
  // What the caller may use now. At least 1, because a read takes one batch.
  int64_t available = INT64_MAX;
  // The time until the debt is paid.
  absl::Duration wait = absl::ZeroDuration();
  int64_t per_second = INT64_MAX;
};

class QuotaBuckets {
 public:
  // Further entities share one bucket of each kind.
  static constexpr size_t kBucketsMax = 10'000;

  // Returns the allowance before the charge. Charges nothing if its `wait` is
  // above `wait_max`. A negative amount is a refund.
  Allowance Charge(const access::AppliedQuota& quota, int64_t amount,
                   absl::Duration now,
                   absl::Duration wait_max = absl::InfiniteDuration());

  // The sum of the times that the charges have put entities into debt.
  absl::Duration throttled(access::QuotaKind kind) const;

 private:
  struct Bucket {
    double rate = 0;
    double balance = 0;
    absl::Duration at;

    double BalanceAt(absl::Duration now) const;
  };

  mutable absl::Mutex mutex_;
  std::map<access::QuotaKey, Bucket> buckets_ ABSL_GUARDED_BY(mutex_);
  absl::Duration next_sweep_ ABSL_GUARDED_BY(mutex_);
  std::array<absl::Duration, access::kQuotaKeys.size()> throttled_
      ABSL_GUARDED_BY(mutex_);
};

// How long a unary call waits. Streams look again after this time, because the
// quota may change.
inline constexpr absl::Duration kQuotaPatience = absl::Seconds(1);

// These apply the present rules to the buckets of a broker.
Allowance AllowanceOf(const BrokerContext& context,
                      const access::Caller& caller, access::QuotaKind kind);
// Returns the time until the earlier debt is paid. Work that waits for this
// time is served in the order of its charges.
absl::Duration Charge(const BrokerContext& context,
                      const access::Caller& caller, access::QuotaKind kind,
                      int64_t amount);
// The same, but QUOTA_EXCEEDED instead of a time above `wait_max`.
absl::StatusOr<absl::Duration> TryCharge(
    const BrokerContext& context, const access::Caller& caller,
    access::QuotaKind kind, int64_t amount,
    absl::Duration wait_max = kQuotaPatience);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_QUOTA_BUCKETS_H_
