// Instant: the time of a round, according to both clocks.
#ifndef BARNABAS_BROKER_GROUP_INSTANT_H_
#define BARNABAS_BROKER_GROUP_INSTANT_H_

#include <cstdint>

#include "absl/time/time.h"

namespace barnabas::group {

struct Instant {
  absl::Duration monotonic;
  int64_t wall_ms = 0;
};

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_INSTANT_H_
