// Backoff: the wait before the next attempt.
//
// It doubles from a first delay up to a limit and then varies by 20 %, so that
// many clients do not return at the same moment. The result is in [0.8 first,
// 1.2 max].
#ifndef BARNABAS_PROTO_TYPES_BACKOFF_H_
#define BARNABAS_PROTO_TYPES_BACKOFF_H_

#include <cstdint>

#include "absl/time/time.h"

namespace barnabas {

struct BackoffRange {
  absl::Duration first = absl::Milliseconds(50);
  absl::Duration max = absl::Seconds(1);
};

// Returns the wait after `attempt` failures, counted from 0, without variation.
absl::Duration DoubledDelay(const BackoffRange& range, int attempt);

// Returns DoubledDelay, varied. The same arguments give the same result.
absl::Duration BackoffDelay(const BackoffRange& range, int attempt,
                            uint64_t seed);

}  // namespace barnabas

#endif  // BARNABAS_PROTO_TYPES_BACKOFF_H_
