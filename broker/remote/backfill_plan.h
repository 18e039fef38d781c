// The rule for the evicted records that a replica copies back to its disk.
//
// It wants the chunks that eviction would keep, so the two do not alternate.
// The functions are pure.
#ifndef BARNABAS_BROKER_REMOTE_BACKFILL_PLAN_H_
#define BARNABAS_BROKER_REMOTE_BACKFILL_PLAN_H_

#include <cstdint>

#include "storage/remote/manifest.h"

namespace barnabas::broker {

struct BackfillScope {
  // The offsets that may be copied. They end at the start of the log.
  OffsetRange absent;
  int64_t log_bytes = 0;
  // The lower one of the topic's retention and its local retention.
  log::KeptRange kept = {};
  // It is set with a local retention by time, which evicts parts of chunks and
  // records with later timestamps all the time. Neither is a reason to copy.
  std::optional<int64_t> now_ms = std::nullopt;
  int64_t step_bytes = 0;
};

struct BackfillPlan {
  // The log should begin here, and lacks about so many bytes for that.
  Offset wanted;
  int64_t bytes = 0;
  // The next step begins here, and copies about so many bytes.
  Offset step;
  int64_t step_bytes = 0;
};

// Returns the page that has `offset`, or null.
const remote::ManifestEntry* FindPage(const remote::Manifest& manifest,
                                      Offset offset);

// `page` has the chunks of the page with the last absent offset. It may be
// empty, and that page then counts as one chunk.
BackfillPlan PlanBackfill(const remote::Manifest& manifest,
                          const remote::ManifestEntries& page,
                          const BackfillScope& scope);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_BACKFILL_PLAN_H_
