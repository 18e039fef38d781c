#include "broker/partition/restart_permit.h"

#include <utility>

namespace barnabas::broker {

std::optional<RestartPermit::Beginning> RestartPermit::TryUse(
    Offset least, absl::Duration now) {
  const absl::MutexLock lock(&mutex_);
  if (now < granted_until_) {
    if (granted_.offset.value_or(least) >= least) {
      request_ = {};
      return granted_;
    }
    ++request_.overtaken;
  }
  granted_until_ = absl::ZeroDuration();
  request_.least = least;
  requested_until_ = now + kRequestLife;
  return std::nullopt;
}

std::optional<RestartPermit::Request> RestartPermit::FindRequest(
    absl::Duration now) const {
  const absl::MutexLock lock(&mutex_);
  return now < requested_until_ ? std::optional(request_) : std::nullopt;
}

void RestartPermit::Grant(Beginning beginning, absl::Duration until) {
  const absl::MutexLock lock(&mutex_);
  granted_ = std::move(beginning);
  granted_until_ = until;
  requested_until_ = absl::ZeroDuration();
}

}  // namespace barnabas::broker
