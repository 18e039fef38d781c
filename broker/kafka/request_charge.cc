#include "broker/kafka/request_charge.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

#include "absl/time/time.h"
#include "broker/requests/quota_buckets.h"

namespace barnabas::broker {
namespace {

using access::QuotaKind;

// The bytes of a fetch are known only afterwards, so a fetch also waits for
// debt that arises meanwhile. This limit keeps the other fetches of its entity
// from delaying it until its client gives up.
constexpr absl::Duration kFetchOvertakenMax = absl::Seconds(10);

}  // namespace

RequestCharge::RequestCharge(const BrokerContext* context,
                             std::shared_ptr<const access::Caller> caller,
                             QuotaUse use, int64_t bytes)
    : context_(context), caller_(std::move(caller)), use_(use), bytes_(bytes) {
  if (use == QuotaUse::kNone) return;
  absl::Duration wait = Charge(*context, *caller_, QuotaKind::kRequests, 1);
  if (use == QuotaUse::kProducedBytes) {
    wait = std::max(
        wait, Charge(*context, *caller_, QuotaKind::kProducerBytes, bytes));
  } else if (use == QuotaUse::kFetchedBytes) {
    const absl::Duration debt =
        AllowanceOf(*context, *caller_, QuotaKind::kConsumerBytes).wait;
    if (debt > absl::ZeroDuration())
      wait = std::max(wait, debt + kFetchOvertakenMax);
  }
  if (wait > absl::ZeroDuration())
    latest_begin_ = context->clock->Monotonic() + wait;
}

absl::Duration RequestCharge::Wait() const {
  if (latest_begin_ == absl::ZeroDuration()) return absl::ZeroDuration();
  // The debt is paid earlier if the quota is raised or removed.
  return std::clamp(std::min(latest_begin_ - context_->clock->Monotonic(),
                             DebtOf(*context_, *caller_, use_)),
                    absl::ZeroDuration(), kQuotaPatience);
}

void RequestCharge::Refund() const {
  if (use_ != QuotaUse::kNone)
    Charge(*context_, *caller_, QuotaKind::kRequests, -1);
  if (use_ == QuotaUse::kProducedBytes)
    Charge(*context_, *caller_, QuotaKind::kProducerBytes, -bytes_);
}

absl::Duration DebtOf(const BrokerContext& context,
                      const access::Caller& caller, QuotaUse use) {
  if (use == QuotaUse::kNone) return absl::ZeroDuration();
  const absl::Duration requests =
      AllowanceOf(context, caller, QuotaKind::kRequests).wait;
  if (use == QuotaUse::kRequest) return requests;
  const QuotaKind bytes = use == QuotaUse::kProducedBytes
                              ? QuotaKind::kProducerBytes
                              : QuotaKind::kConsumerBytes;
  return std::max(requests, AllowanceOf(context, caller, bytes).wait);
}

}  // namespace barnabas::broker
