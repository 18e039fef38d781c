// CopyTrimmer: deletes the records of a copy that its source has deleted.
//
// No other code of a runner deletes records. OffsetSync calls it after each
// checkpoint (M7). While a topic gets no checkpoint, only the records beyond
// its retention are deleted. Directly before each trim, the source's leader
// must confirm the topic id, the log start and the history of the copy, in a
// trusted epoch (M8).
//
// Use it on one thread. After a failure, a later call tries again.
#ifndef BARNABAS_TOOLS_MIRROR_COPY_TRIMMER_H_
#define BARNABAS_TOOLS_MIRROR_COPY_TRIMMER_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tools/mirror/link.h"

namespace barnabas::mirror {

struct SizeRetention {
  // A negative value means that there is no limit.
  int64_t bytes_max = -1;
  int64_t segment_bytes = 0;

  // Estimates the first offset that `bytes_max` keeps in a log of `bytes`.
  int64_t StartBySize(int64_t start, int64_t end, int64_t bytes) const;
};

class CopyTrimmer {
 public:
  // Retention applies after this time without a checkpoint, and then this
  // often.
  static constexpr absl::Duration kRetentionInterval = absl::Seconds(20);

  // It trims a topic at most once in `interval`, because each trim is a change
  // of the metadata.
  CopyTrimmer(const Link& link, absl::Duration interval)
      : link_(link), interval_(interval) {}

  // `starts` are the log starts of a complete checkpoint. Returns the first
  // failure.
  absl::Status OnCheckpoint(const CopiedTopics& topics,
                            const TopicEnds& starts);
  // Call it regularly, with all topics that are being copied. It reports
  // failures to the host.
  void ApplyRetention(const CopiedTopics& copying);

 private:
  struct Topic {
    // The copy has at least these log starts.
    std::vector<int64_t> starts;
    absl::Duration trim_due = -absl::InfiniteDuration();
    absl::Duration retention_due = absl::InfiniteDuration();
  };

  // Returns the topics with a log start in `starts` that is due to be copied.
  CopiedTopics Due(CopiedTopics topics, const TopicEnds& starts);
  // Trims to `limits` or to the source's log starts, whichever are lower.
  absl::Status Trim(const CopiedTopics& topics, const TopicEnds& limits);

  const Link link_;
  const absl::Duration interval_;

  // By topic id.
  std::map<std::string, Topic> topics_;
};

}  // namespace barnabas::mirror

#endif  // BARNABAS_TOOLS_MIRROR_COPY_TRIMMER_H_
