#include "proto/types/backoff.h"

#include <algorithm>

#include "proto/types/split_mix.h"

namespace barnabas {
namespace {

// After this many doublings, every range has reached its maximum.
constexpr int kDoublingsMax = 32;

}  // namespace

absl::Duration DoubledDelay(const BackoffRange& range, int attempt) {
  const int doublings = std::clamp(attempt, 0, kDoublingsMax);
  return std::min(range.max, range.first * (int64_t{1} << doublings));
}

absl::Duration BackoffDelay(const BackoffRange& range, int attempt,
                            uint64_t seed) {
  const int doublings = std::clamp(attempt, 0, kDoublingsMax);
  const uint64_t mixed = SplitMix64(seed + static_cast<uint64_t>(doublings));
  const double share = static_cast<double>(mixed >> 11) / (uint64_t{1} << 53);
  return DoubledDelay(range, attempt) * (0.8 + 0.4 * share);
}

}  // namespace barnabas
