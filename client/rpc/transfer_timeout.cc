#include "client/rpc/transfer_timeout.h"

#include <algorithm>

#include "client/rpc/transfer_time.h"
#include "proto/types/backoff.h"
#include "proto/types/limits.h"

namespace barnabas::rpc {
namespace {

// After this many doublings, even one millisecond has reached the bound.
constexpr int kTransferDoublingsMax = 20;

}  // namespace

absl::Duration TransferTimeout::Extend(absl::Duration normal) const {
  const absl::Duration bound =
      std::max(normal, TransferTimeMax(kMessageBytesMax));
  return DoubledDelay({normal, bound}, doublings_);
}

void TransferTimeout::OnExpired() {
  doublings_ = std::min(doublings_ + 1, kTransferDoublingsMax);
  quick_since_ = absl::InfiniteDuration();
}

void TransferTimeout::OnTransferred(bool quick, absl::Duration now) {
  if (doublings_ == 0) return;
  quick_since_ = quick ? std::min(quick_since_, now) : absl::InfiniteDuration();
  if (now - quick_since_ >= recovery_) doublings_ = 0;
}

}  // namespace barnabas::rpc
