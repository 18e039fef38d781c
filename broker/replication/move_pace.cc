#include "broker/replication/move_pace.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace barnabas::broker {
namespace {

// An interval is slow above this multiple of the usual latency, plus the
// margin.
constexpr double kSlowFactor = 1.2;
constexpr double kSlowMarginMs = 0.2;
// The pace doubles in seven intervals, or in one without producers.
constexpr double kPaceGrowth = 1.1;
// The weight of one interval in the usual latency, at rest and at the lowest
// pace. The clients may change during a long move.
constexpr double kWeightAtRest = 0.1;
constexpr double kWeightAtLowestPace = 0.005;

}  // namespace

void MovePace::NoteCopy(bool restores, int64_t grown_bytes,
                        absl::Duration now) {
  copying_until_ = now + 2 * kInterval;
  if (restores) restoring_until_ = copying_until_;
  grown_bytes_ += grown_bytes;
}

void MovePace::EndInterval(const Answered& answered, absl::Duration now) {
  growth_per_second_ = static_cast<double>(std::exchange(grown_bytes_, 0)) /
                       absl::ToDoubleSeconds(now - std::exchange(begin_, now));
  const Answered before = std::exchange(answered_, answered);
  if (answered.batches <= before.batches ||
      answered.latency <= before.latency) {
    share_ = std::min(1.0, 2 * share_);
    return;
  }
  const double latency =
      absl::ToDoubleMilliseconds(answered.latency - before.latency) /
      static_cast<double>(answered.batches - before.batches);
  const bool at_rest = now >= copying_until_ || !usual_latency_.has_value();
  const double usual = usual_latency_.value_or(latency);
  if (at_rest || (share_ == kShareMin && now >= restoring_until_)) {
    // A single stall changes a geometric mean only a little.
    usual_latency_ =
        usual * std::pow(latency / usual,
                         at_rest ? kWeightAtRest : kWeightAtLowestPace);
  }
  const bool slow = latency > kSlowFactor * usual + kSlowMarginMs;
  share_ =
      at_rest ? kShareMin
              : std::clamp(share_ * (slow ? 0.5 : kPaceGrowth), kShareMin, 1.0);
}

int64_t MovePace::RateWithin(int64_t limit, absl::Duration now) const {
  if (now < restoring_until_) return limit;
  const auto most = static_cast<double>(limit);
  const double rate =
      std::max(share_ * most, double{kBytesPerSecondMin}) + growth_per_second_;
  return rate < most ? static_cast<int64_t>(rate) : limit;
}

}  // namespace barnabas::broker
